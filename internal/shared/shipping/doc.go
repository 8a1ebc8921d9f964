// Package shipping moves the content of volumes between a node and a place outside the cluster:
// as a stream that LINSTOR's tools read and write as well, compressed, in parts with a checksum
// each. It works on readers, writers and a Store, and knows neither networks nor devices.
//
// Invariant: an object is complete or not there at all; what was read back is written to a
// volume only after its checksum was found right, but for the beginning of a very large part; a wrong
// checksum and a stream without its end are errors.
package shipping
