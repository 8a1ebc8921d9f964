// Package drbd contains the knowledge about DRBD 9 that the controller and the satellite share: metadata
// sizes, generation identifiers and their comparison, versions and their limitations, state names, and the
// rules for quorum and tiebreakers.
//
// All functions are pure. Package internal/satellite/layer/drbd operates DRBD on a node.
package drbd
