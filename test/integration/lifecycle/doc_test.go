// Package lifecycle_test tests the basic life cycle of a resource on an in-process cluster, and checks that
// its properties and DRBD options either take effect or are reported as ignored.
package lifecycle_test
