// Package drbd is what controller and satellite both have to know of DRBD 9: the size of its
// metadata, generation identifiers and how the data of two replicas compares, versions with
// what they lack, the names of states, and the arithmetic of quorum and tiebreakers.
//
// Everything is a function of its arguments. Driving DRBD on a node is the work of
// internal/satellite/layer/drbd.
package drbd
