package authz

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"strings"
)

// TokenBytes is how many random bytes a token is made of.
const TokenBytes = 32

// tokenPrefix makes tokens recognisable where they lie about.
const tokenPrefix = "hft_"

// Token is the text of a token that is made of random bytes.
func Token(random []byte) string { return tokenPrefix + base64.RawURLEncoding.EncodeToString(random) }

// IsToken tells whether a text looks like a token of ours.
func IsToken(text string) bool { return strings.HasPrefix(text, tokenPrefix) }

// HashToken is what is kept of a token. A plain hash is enough: what is hashed cannot be
// guessed.
func HashToken(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}
