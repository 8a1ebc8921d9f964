// Package sim_test stress-tests a complete cluster. It runs the real controller and the real satellites on
// simulated hosts, with random operations and random faults. Each run is one synctest bubble and is derived
// from one seed.
//
// With -replicated, every second seed uses DRBD, and every sixth also uses LUKS below it. These runs add
// partitions between nodes, slow resyncs, disk failures and host outages. Writes to the volumes are tracked:
// the latest write must be on every UpToDate replica at the end, and no node with quorum may serve older data.
//
// Every fifth seed, or with -operations every seed, adds snapshots, rollbacks, clones, backups and their
// cancellation. Each must end, and its result must be true.
//
// To run more seeds, use
//
//	go test ./test/sim -run TestSim -count=1 -args -runs=10000
//
// To reproduce a failure, use the command that it prints. The seed determines the operations and faults of a
// run, but not how goroutines interleave at the same instant of simulated time, so a rare failure may need
// -repeat.
//
// Two seeds have shown cases that docs/known-limits.md lists:
//
//   - 101334: 'node lost' removes the last diskful replica while another replica is becoming diskless, and the
//     controller and a satellite are killed. That disk is kept, and the lost peer stays in its metadata.
//   - 1518, with -replicated: the last up-to-date disk fails while the other is outdated, and a replica is added.
//     The older data becomes usable.
package sim_test
