package webui

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"strings"
	"time"
)

// sealed marks a cookie with a name and password that only this process can read.
const sealed = "sealed."

// session is how long somebody who has logged in with a password stays so.
const session = 12 * time.Hour

// vault keeps passwords in the browser without telling it: nothing is kept here, and what the
// browser has is of no use to anybody else, nor after a restart.
type vault struct{ cipher cipher.AEAD }

func newVault() vault {
	key := make([]byte, 32)
	// crypto/rand never fails on Linux, and keys of this length are always taken.
	_, _ = rand.Read(key)
	block, _ := aes.NewCipher(key)
	c, _ := cipher.NewGCMWithRandomNonce(block)
	return vault{c}
}

// seal wraps the credentials of a header.
func (v vault) seal(authorization string, now time.Time) string {
	text := binary.BigEndian.AppendUint64(nil, uint64(now.Add(session).Unix()))
	return sealed + base64.RawURLEncoding.EncodeToString(v.cipher.Seal(nil, nil, append(text, authorization...), nil))
}

// open gives the credentials back; false where they are not ours or too old.
func (v vault) open(cookie string, now time.Time) (authorization string, ok bool) {
	data, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(cookie, sealed))
	if err != nil {
		return "", false
	}
	text, err := v.cipher.Open(nil, nil, data, nil)
	if err != nil || len(text) < 8 || now.Unix() > int64(binary.BigEndian.Uint64(text)) {
		return "", false
	}
	return string(text[8:]), true
}
