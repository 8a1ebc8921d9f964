// Package backupstream moves the content of volumes from one node to another, without a store
// between: the sending node offers its streams over HTTPS, and the receiving one reads them.
//
// Invariant: only who has the token of an offer reads it, and only a node whose certificate has
// the fingerprint of the offer is read from. Both are made for one transfer.
package backupstream
