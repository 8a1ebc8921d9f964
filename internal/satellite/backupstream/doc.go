// Package backupstream transfers volume contents directly between nodes, without an object store. The sending
// node offers its streams over HTTPS, and the receiving node reads them.
//
// Invariants: an offer can be read only with its token, and the receiver reads only from a node whose certificate
// has the fingerprint that is stated in the offer. The token and the certificate are generated for each transfer.
package backupstream
