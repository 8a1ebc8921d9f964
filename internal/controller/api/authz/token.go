package authz

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"strings"
)

// TokenBytes is the number of random bytes in a token.
const TokenBytes = 32

// tokenPrefix makes a token recognizable, for example when it has leaked.
const tokenPrefix = "hft_"

// EncodeToken encodes random bytes as a token.
func EncodeToken(random []byte) string {
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(random)
}

// IsToken reports whether text looks like a Holdfast token.
func IsToken(text string) bool { return strings.HasPrefix(text, tokenPrefix) }

// HashToken returns the hash that is stored in place of a token. A plain hash is sufficient because tokens
// cannot be guessed.
func HashToken(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}
