// Package entropy supplies random bytes for keys, tokens and identifiers. Pure packages take the
// function as an argument, so that tests can replace it.
package entropy

import "crypto/rand"

// Bytes returns n cryptographically secure random bytes.
func Bytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // documented never to fail
	return b
}
