// Package model represents the cluster state as plain values and provides the only way to change it. World is
// an immutable snapshot that can be read without locks. Tx is a private copy of a World in which one change
// is prepared before it is committed.
//
// The state has two parts, each with a single writer. The specification (the desired state) is durable and is
// changed only by API requests and rules. The status (the observed state) is volatile and comes only from
// satellite reports.
//
// Durable objects are stored as JSON. Their JSON keys and the values of their string constants are part of
// the database format and must never change. A field that is renamed keeps its key through a struct tag.
//
// An object that is reachable from a World is never modified; a change replaces it with a new value. The
// package performs no I/O, reads no clock and generates no random values. The caller supplies time and
// randomness through Tx.
package model
