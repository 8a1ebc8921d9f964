// Package doctor finds out what is wrong with a replicated resource: which nodes cannot be
// reached, whose data has diverged, whose disks DRBD does not use and why. It names what mends
// that without losing data, and leaves to the user what would give up data.
//
// Invariants:
//   - Nothing is assumed of the data of a node that does not answer.
//   - A safe action discards no write, whatever the nodes do meanwhile: DRBD compares the
//     generation identifiers anew.
package doctor
