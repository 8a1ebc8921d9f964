// Package sim_test stress-tests a complete cluster. It runs the real controller and the real satellites on
// simulated hosts, with random operations and random faults. Each run is one synctest bubble and is derived
// from one seed.
//
// With -replicated, every second seed uses DRBD, and every sixth also uses LUKS below it. These runs add
// partitions between nodes, slow resyncs, disk failures and host outages. Writes to the volumes are tracked:
// the latest write must be on every UpToDate replica at the end, and no node with quorum may serve older data.
//
// To run more seeds, use
//
//	go test ./test/sim -run TestSim -count=1 -args -runs=10000
//
// To reproduce a failure, use the command that it prints. The seed determines the operations and faults of a
// run, but not how goroutines interleave at the same instant of simulated time, so a rare failure may need
// -repeat.
package sim_test
