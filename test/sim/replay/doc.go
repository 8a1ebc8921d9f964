// Package replay runs the simulation deterministically, so that a failure can always be reproduced from its
// seed. It compiles test/sim to single-threaded WebAssembly, where the seed also determines goroutine
// scheduling and map iteration order. The package is excluded under the race detector, which cannot find
// anything in a single thread; test/sim itself runs there.
package replay
