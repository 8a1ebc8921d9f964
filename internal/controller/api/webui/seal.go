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

// sealedPrefix marks a cookie that contains a user name and password, encrypted with a key that only this
// process has.
const sealedPrefix = "sealed."

// sessionLifetime is how long a password login remains valid.
const sessionLifetime = 12 * time.Hour

// cookieSealer encrypts passwords for storage in a browser cookie, so that the controller stores no sessions.
// The cookie cannot be decrypted by any other process, or after a restart.
type cookieSealer struct{ cipher cipher.AEAD }

func newCookieSealer() cookieSealer {
	key := make([]byte, 32)
	// crypto/rand never fails on Linux, and AES always accepts keys of this length.
	_, _ = rand.Read(key)
	block, _ := aes.NewCipher(key)
	c, _ := cipher.NewGCMWithRandomNonce(block)
	return cookieSealer{c}
}

// seal encrypts the value of an Authorization header together with an expiry time.
func (v cookieSealer) seal(authorization string, now time.Time) string {
	text := binary.BigEndian.AppendUint64(nil, uint64(now.Add(sessionLifetime).Unix()))
	return sealedPrefix +
		base64.RawURLEncoding.EncodeToString(v.cipher.Seal(nil, nil, append(text, authorization...), nil))
}

// open decrypts a cookie. It returns false if the cookie was not sealed by this process or has expired.
func (v cookieSealer) open(cookie string, now time.Time) (authorization string, ok bool) {
	data, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(cookie, sealedPrefix))
	if err != nil {
		return "", false
	}
	text, err := v.cipher.Open(nil, nil, data, nil)
	if err != nil || len(text) < 8 || now.Unix() > int64(binary.BigEndian.Uint64(text)) {
		return "", false
	}
	return string(text[8:]), true
}
