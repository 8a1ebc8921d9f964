package model

import (
	"fmt"
	"time"
)

// Token is what a client of the API shows to be known. The token itself is not kept.
type Token struct {
	ID          int64
	Description string
	// Hash is the SHA-256 of the token, in hexadecimal digits.
	Hash    string
	Created time.Time
	// Expires ends it; nil is never.
	Expires *time.Time `json:",omitempty"`
	// Address is the only one it may be used from; empty is any.
	Address string `json:",omitempty"`
	// Inactive ones are refused until they are switched on again.
	Inactive bool `json:",omitempty"`
	// Revoked ones stay to be seen, and are refused for good.
	Revoked *time.Time `json:",omitempty"`
	// Role is reader, pool-creator, operator, provisioner or administrator; Groups are the resource groups that an
	// operator is limited to.
	Role   string
	Groups []string `json:",omitempty"`
	// Host is set for the token that the controller has made for root of a host.
	Host string `json:",omitempty"`
}

// Valid tells whether a token may be used at a time.
func (t *Token) Valid(now time.Time) bool {
	return !t.Inactive && t.Revoked == nil && (t.Expires == nil || now.Before(*t.Expires))
}

// tokenKey sorts tokens by their number.
func tokenKey(id int64) string { return fmt.Sprintf("%012d", id) }

// Key is what the token is found by in its table.
func (t *Token) Key() string { return tokenKey(t.ID) }

func (w *World) putToken(t *Token) { w.Tokens.m.Set(t.Key(), t) }

// Token finds a token by its number.
func (w *World) Token(id int64) (*Token, bool) { return w.Tokens.Get(tokenKey(id)) }

// TokenOf finds a token by the hash of its text.
func (w *World) TokenOf(hash string) (*Token, bool) {
	for t := range w.Tokens.All {
		if t.Hash == hash {
			return t, true
		}
	}
	return nil, false
}

// AddToken stores a new token and gives it its number.
func (tx *Tx) AddToken(t *Token) {
	t.ID = 1
	for old := range tx.Tokens.All {
		t.ID = max(t.ID, old.ID+1)
	}
	tx.PutToken(t)
}

// PutToken stores a token; they are never deleted, so that no number comes again.
func (tx *Tx) PutToken(t *Token) {
	tx.putToken(t)
	tx.record(kindToken, t.Key(), t)
}
