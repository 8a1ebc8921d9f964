// Package deletion_test tests the deletion of replicas and resources on an in-process cluster. A deletion
// must keep the last UpToDate replica and the last quorum vote, report what it is waiting for, and resume
// after an outage.
package deletion_test
