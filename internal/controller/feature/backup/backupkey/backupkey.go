// Package backupkey encrypts the manifests of backups with the keys of their remote. A manifest contains the keys and
// the checksums of the data, so it protects and authenticates the entire backup.
//
// A sealed manifest is an age file (https://age-encryption.org/v1). Anyone who knows the public key can create such a
// file, so its first line is an HMAC of the object's key and the manifest, keyed with the secret key.
package backupkey

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"
)

const (
	formatLine = "age-encryption.org/v1\n"
	maxKeys    = 100
	idLength   = 48
)

// Errors of Open.
var (
	ErrNoKey    = errors.New("it is encrypted, and the remote does not have its key")
	ErrModified = errors.New("its manifest was truncated, modified or renamed")
)

// Ring holds the keys of a remote. The first key encrypts.
type Ring []*age.HybridIdentity

// Parse parses a file of age identities or of their seeds in hexadecimal, and drops repeated keys. Its errors do not
// quote the text.
func Parse(text string) (keys Ring, err error) {
	for i, line := range strings.Split(text, "\n") {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if seed, err := hex.DecodeString(line); err == nil && len(seed) == seedBytes {
			line = identityOf(seed)
		}
		key, err := age.ParseHybridIdentity(line)
		if err != nil {
			return nil, fmt.Errorf("line %d is not a valid key that starts with AGE-SECRET-KEY-PQ-1, "+
				"or has 64 hexadecimal digits", i+1)
		}
		if !slices.Contains(keys.IDs(), idOf(key)) {
			keys = append(keys, key)
		}
		if len(keys) > maxKeys {
			return nil, fmt.Errorf("a remote can have at most %d keys", maxKeys)
		}
	}
	return keys, nil
}

// Text returns the secret text that Parse reads.
func (r Ring) Text() string {
	var b strings.Builder
	for _, key := range r {
		b.WriteString(key.String() + "\n")
	}
	return b.String()
}

// IDs returns the IDs of the keys.
func (r Ring) IDs() (ids []string) {
	for _, key := range r {
		ids = append(ids, idOf(key))
	}
	return ids
}

// idOf returns the beginning of the public key, which has about 2,000 characters.
func idOf(key *age.HybridIdentity) string { return key.Recipient().String()[:idLength] }

// Seal encrypts the manifest with the given object key. An empty Ring returns it unchanged.
func (r Ring) Seal(object string, manifest []byte) ([]byte, error) {
	if len(r) == 0 {
		return manifest, nil
	}
	var out bytes.Buffer
	w, err := age.Encrypt(&out, r[0].Recipient())
	if err != nil {
		return nil, fmt.Errorf("cannot encrypt %s: %w", object, err)
	}
	_, err = fmt.Fprintf(w, "%s\n%s", authenticate(r[0], object, manifest), manifest)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

// IsSealed reports whether an object is an age file.
func IsSealed(data []byte) bool { return bytes.HasPrefix(data, []byte(formatLine)) }

// Open returns a sealed manifest and the ID of its key. It fails with ErrNoKey or ErrModified.
func (r Ring) Open(object string, sealed []byte) (manifest []byte, keyID string, err error) {
	for _, key := range r {
		in, err := age.Decrypt(bytes.NewReader(sealed), key)
		if _, isOtherKey := errors.AsType[*age.NoIdentityMatchError](err); isOtherKey {
			continue
		}
		var plain []byte
		if err == nil {
			plain, err = io.ReadAll(in)
		}
		code, manifest, _ := bytes.Cut(plain, []byte("\n"))
		if err != nil || !hmac.Equal(code, authenticate(key, object, manifest)) {
			return nil, "", ErrModified
		}
		return manifest, idOf(key), nil
	}
	return nil, "", ErrNoKey
}

func authenticate(key *age.HybridIdentity, object string, manifest []byte) []byte {
	mac := hmac.New(sha256.New, []byte(key.String()))
	fmt.Fprintf(mac, "holdfast manifest %q\n%s", object, manifest)
	return hex.AppendEncode(nil, mac.Sum(nil))
}
