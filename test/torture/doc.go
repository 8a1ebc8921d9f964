// Package torture is a black-box test of data integrity. It runs a seeded mix of operations on a
// real cluster, concurrently and under one fault at a time, and compares the bytes of every
// volume, snapshot and backup with its own model. It checks that:
//
//   - an operation that is reported as successful has exactly the modelled bytes, also later;
//   - an accepted operation takes effect or is shown as failed;
//   - an operation that a fault made fail succeeds when it is retried;
//   - the status has an alert during a fault, and none once the cluster has settled;
//   - nothing is left on the nodes or in the bucket after everything was deleted.
//
// The package uses only the public API and the CLI, and must not import the product's internal
// packages. The cluster is provided by a Testbed: this package's tests run one on file pools
// (make torture), and test/lab runs one on DRBD with LVM thin pools.
//
// The seed determines each worker's sequence of operations and the sequence of faults, but not
// their interleaving.
package torture
