package model

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strings"
	"time"
)

// Token is an API access token. Only the hash of the token is stored.
type Token struct {
	ID          int64
	Description string
	// Hash is the hex-encoded SHA-256 hash of the token. It is empty if Address alone identifies the client.
	Hash    string
	Created time.Time
	// Expires is when the token expires; nil if it never does.
	Expires *time.Time `json:",omitempty"`
	// Address is the only client address from which the token may be used; empty allows any address.
	Address string `json:",omitempty"`
	// Inactive is set while the token is disabled. It is rejected until it is enabled again.
	Inactive bool `json:",omitempty"`
	// Revoked is when the token was revoked; nil if it was not. A revoked token remains listed but is
	// rejected permanently.
	Revoked *time.Time `json:",omitempty"`
	// Role is the name of a role. Groups lists the resource groups to which the token is restricted.
	Role   string
	Groups []string `json:",omitempty"`
	// Host is the controller host for which a root token was created. It is empty for other tokens.
	Host string `json:",omitempty"`
	// Member is the name of that controller in the embedded database, if it is a member.
	Member string `json:",omitempty"`
	// NodeUUID identifies the node of a node token. It is empty for other tokens.
	NodeUUID string `json:",omitempty"`
}

// Valid reports whether the token may be used at the given time.
func (t *Token) Valid(now time.Time) bool {
	expired := t.Expires != nil && !now.Before(*t.Expires)
	return !t.Inactive && t.Revoked == nil && !expired
}

// tokenKey returns a key that sorts tokens by ID.
func tokenKey(id int64) string { return fmt.Sprintf("%012d", id) }

// Key returns the token's key in its table.
func (t *Token) Key() string { return tokenKey(t.ID) }

func (w *World) putToken(t *Token) { w.Tokens.m.set(t.Key(), t) }

// Token returns the token with the given ID.
func (w *World) Token(id int64) (*Token, bool) { return w.Tokens.Get(tokenKey(id)) }

// TokenByHash returns the token with the given hash.
func (w *World) TokenByHash(hash string) (*Token, bool) {
	for t := range w.Tokens.All {
		if t.Hash == hash {
			return t, true
		}
	}
	return nil, false
}

// AddToken assigns an ID to a new token and stores it.
func (tx *Tx) AddToken(t *Token) {
	t.ID = 1
	for old := range tx.Tokens.All {
		t.ID = max(t.ID, old.ID+1)
	}
	tx.PutToken(t)
}

// PutToken stores a token. Tokens are never deleted, so IDs are never reused.
func (tx *Tx) PutToken(t *Token) {
	tx.putToken(t)
	tx.record(kindToken, t.Key(), t)
	tx.touched.Credentials = true
	tx.touched.Files = tx.touched.Files || t.NodeUUID != ""
}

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
