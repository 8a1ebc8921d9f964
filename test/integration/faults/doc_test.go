// Package faults_test tests how the controller and the satellites together handle faults: database outages,
// restarts, slow connections, failed disks and unexpected output of commands. The tests run on an in-process
// cluster.
package faults_test
