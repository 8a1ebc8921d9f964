// Package masterkey encrypts the cluster's secrets. A passphrase wraps the master key, and the master key
// wraps the passphrases of volumes. The format is LINSTOR's, except that the wrapping key is derived from the
// passphrase with Argon2id. Records in LINSTOR's format can also be read.
//
// All functions are pure; randomness is passed as an argument.
//
// Neither a Key nor a passphrase ever appears in text, whether through fmt, JSON, a log or an error.
package masterkey

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"

	"golang.org/x/crypto/argon2"
)

// Parameters of the format.
const (
	// iterations is the PBKDF2 iteration count of LINSTOR's records.
	iterations = 5000
	keyBytes   = 16
	saltBytes  = 16
	// Secrets are padded to a multiple of paddingBytes to hide their length.
	paddingBytes = 32
	lengthBytes  = 2
)

// argon names the key derivation of new records, including its cost: two passes over 19 MiB make guessing
// slow and still fit on a small controller. A different cost needs a different name.
const (
	argonDerivation = "argon2id-19MiB-2"
	argonKiB        = 19 << 10
	argonPasses     = 2
)

var (
	// ErrWrongPassphrase is returned if the passphrase does not match the record.
	ErrWrongPassphrase = errors.New("wrong passphrase")
	// ErrCorrupt is returned if stored data is not a valid encrypted secret.
	ErrCorrupt = errors.New("the stored secret is damaged")
)

// Random returns n cryptographically random bytes.
type Random func(n int) []byte

// Record is the stored form of a master key, wrapped with a passphrase. Hash, Key and Salt are
// base64-encoded. The field names are part of the database format.
type Record struct {
	// Hash verifies that the passphrase is correct.
	Hash string
	// Key is the wrapped master key, and Salt is the salt for the passphrase.
	Key  string
	Salt string
	// Derivation names the key derivation function; empty for LINSTOR's PBKDF2.
	Derivation string `json:",omitempty"`
}

// NeedsRewrap reports whether the record should be wrapped again because it uses a weaker key derivation.
func (r Record) NeedsRewrap() bool { return r.Derivation != argonDerivation }

// Key is an unlocked master key. It can be copied, and it is redacted in all text output.
type Key struct{ bytes *[keyBytes]byte }

// redacted is printed in place of a Key.
const redacted = "…"

// String implements fmt.Stringer.
func (Key) String() string { return redacted }

// GoString implements fmt.GoStringer.
func (Key) GoString() string { return redacted }

// Format implements fmt.Formatter, for every verb.
func (Key) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(redacted)) }

// MarshalText implements encoding.TextMarshaler, for JSON and structured logs.
func (Key) MarshalText() ([]byte, error) { return []byte(redacted), nil }

// New generates a master key and wraps it with a passphrase.
func New(passphrase string, random Random) (Key, Record, error) {
	k := Generate(random)
	r, err := k.Wrap(passphrase, random)
	return k, r, err
}

// Generate returns a random key.
func Generate(random Random) Key {
	k := Key{bytes: new([keyBytes]byte)}
	copy(k.bytes[:], random(keyBytes))
	return k
}

// Derive returns n secret bytes that depend only on the key and the label.
func (k Key) Derive(label string, n int) ([]byte, error) {
	return hkdf.Key(sha256.New, k.bytes[:], nil, label, n)
}

// Wrap returns the record of the key wrapped with a passphrase.
func (k Key) Wrap(passphrase string, random Random) (Record, error) {
	return k.wrap(argonDerivation, passphrase, random)
}

// WrapForLinstor returns a record that LINSTOR can also read. Use it only for data that is exported to
// LINSTOR, because it makes the passphrase easier to guess.
func (k Key) WrapForLinstor(passphrase string, random Random) (Record, error) {
	return k.wrap("", passphrase, random)
}

func (k Key) wrap(derivation, passphrase string, random Random) (Record, error) {
	salt := random(saltBytes)
	padded, err := pad(k.bytes[:], random)
	if err != nil {
		return Record{}, err
	}
	derived, err := derive(derivation, passphrase, salt)
	if err != nil {
		return Record{}, err
	}
	wrapped, err := seal(derived, padded, random)
	if err != nil {
		return Record{}, err
	}
	sum := sha512.Sum512(padded)
	return Record{Hash: encode(sum[:]), Key: encode(wrapped), Salt: encode(salt), Derivation: derivation}, nil
}

// Unlock unwraps the master key of a record. It fails with ErrWrongPassphrase or ErrCorrupt.
func Unlock(r Record, passphrase string) (Key, error) {
	var raw [3][]byte
	for i, s := range []string{r.Hash, r.Key, r.Salt} {
		var err error
		if raw[i], err = base64.StdEncoding.DecodeString(s); err != nil {
			return Key{}, fmt.Errorf("cannot decode the master key's record: %w", ErrCorrupt)
		}
	}
	derived, err := derive(r.Derivation, passphrase, raw[2])
	if err != nil {
		return Key{}, err
	}
	padded, err := open(derived, raw[1])
	if err != nil {
		return Key{}, err
	}
	sum := sha512.Sum512(padded)
	if subtle.ConstantTimeCompare(sum[:], raw[0]) != 1 {
		return Key{}, ErrWrongPassphrase
	}
	data, err := unpad(padded)
	if err != nil || len(data) != keyBytes {
		return Key{}, fmt.Errorf("cannot read the master key: %w", ErrCorrupt)
	}
	k := Key{bytes: new([keyBytes]byte)}
	copy(k.bytes[:], data)
	return k, nil
}

// Encrypt encrypts a secret and returns it base64-encoded.
func (k Key) Encrypt(secret string, random Random) (string, error) {
	padded, err := pad([]byte(secret), random)
	if err != nil {
		return "", err
	}
	sealed, err := seal(k.bytes[:], padded, random)
	if err != nil {
		return "", err
	}
	return encode(sealed), nil
}

// Decrypt reverses Encrypt. The format is not authenticated: with the wrong key, the result is ErrCorrupt or,
// rarely, garbage.
func (k Key) Decrypt(sealed string) (string, error) {
	raw, err := base64.StdEncoding.DecodeString(sealed)
	if err != nil {
		return "", fmt.Errorf("cannot decode a secret: %w", ErrCorrupt)
	}
	padded, err := open(k.bytes[:], raw)
	if err != nil {
		return "", err
	}
	data, err := unpad(padded)
	return string(data), err
}

// Seal encrypts and authenticates data with AES-GCM. The label is authenticated but not stored.
func (k Key) Seal(data []byte, label string, random Random) ([]byte, error) {
	salt := random(saltBytes)
	aead, err := k.aead(salt, label)
	if err != nil {
		return nil, err
	}
	return aead.Seal(salt, make([]byte, aead.NonceSize()), data, nil), nil
}

// Open reverses Seal. It fails with ErrCorrupt if the key, the label or any byte differs.
func (k Key) Open(sealed []byte, label string) ([]byte, error) {
	if len(sealed) < saltBytes {
		return nil, ErrCorrupt
	}
	aead, err := k.aead(sealed[:saltBytes], label)
	if err != nil {
		return nil, err
	}
	data, err := aead.Open(nil, make([]byte, aead.NonceSize()), sealed[saltBytes:], nil)
	if err != nil {
		return nil, ErrCorrupt
	}
	return data, nil
}

// aead derives a cipher for a single message, whose nonce can therefore be constant.
func (k Key) aead(salt []byte, label string) (cipher.AEAD, error) {
	derived, err := hkdf.Key(sha256.New, k.bytes[:], salt, label, sha256.Size)
	if err != nil {
		return nil, fmt.Errorf("cannot derive a key: %w", err)
	}
	block, err := aes.NewCipher(derived)
	if err != nil {
		return nil, fmt.Errorf("cannot create the cipher: %w", err)
	}
	return cipher.NewGCM(block)
}

func encode(b []byte) string { return base64.StdEncoding.EncodeToString(b) }

// derive derives the wrapping key from a passphrase.
func derive(derivation, passphrase string, salt []byte) ([]byte, error) {
	switch derivation {
	case argonDerivation:
		return argon2.IDKey([]byte(passphrase), salt, argonPasses, argonKiB, 1, keyBytes), nil
	case "":
		return deriveLinstor(passphrase, salt)
	}
	return nil, fmt.Errorf("%w: this version does not support the key derivation %q", ErrCorrupt, derivation)
}

// deriveLinstor implements LINSTOR's key derivation, which treats each byte of the passphrase as one
// character and encodes these characters in UTF-8.
func deriveLinstor(passphrase string, salt []byte) ([]byte, error) {
	chars := make([]rune, len(passphrase))
	for i := range len(passphrase) {
		chars[i] = rune(passphrase[i])
	}
	key, err := pbkdf2.Key(sha1.New, string(chars), salt, iterations, keyBytes)
	if err != nil {
		return nil, fmt.Errorf("cannot derive a key from the passphrase: %w", err)
	}
	return key, nil
}

// pad prefixes data with its length and appends random bytes to hide that length.
func pad(data []byte, random Random) ([]byte, error) {
	if len(data) > 1<<16-1 {
		return nil, fmt.Errorf("a secret of %d bytes is too long", len(data))
	}
	out := binary.BigEndian.AppendUint16(nil, uint16(len(data)))
	out = append(out, data...)
	if rest := len(out) % paddingBytes; rest > 0 {
		out = append(out, random(paddingBytes-rest)...)
	}
	return out, nil
}

func unpad(padded []byte) ([]byte, error) {
	if len(padded) < lengthBytes || len(padded)%paddingBytes != 0 {
		return nil, fmt.Errorf("cannot read a secret: %w", ErrCorrupt)
	}
	n := int(binary.BigEndian.Uint16(padded))
	if n > len(padded)-lengthBytes {
		return nil, fmt.Errorf("cannot read a secret: %w", ErrCorrupt)
	}
	return padded[lengthBytes : lengthBytes+n], nil
}

// seal encrypts with AES in full-block CFB mode and prepends the random IV.
func seal(key, plain []byte, random Random) ([]byte, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("cannot encrypt a secret: %w", err)
	}
	out := append([]byte(nil), random(aes.BlockSize)...)
	feedback, stream := out, make([]byte, aes.BlockSize)
	for len(plain) > 0 {
		block.Encrypt(stream, feedback)
		n := min(len(plain), aes.BlockSize)
		for i := range n {
			out = append(out, plain[i]^stream[i])
		}
		plain, feedback = plain[n:], out[len(out)-n:]
	}
	return out, nil
}

func open(key, sealed []byte) ([]byte, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("cannot decrypt a secret: %w", err)
	}
	if len(sealed) < aes.BlockSize {
		return nil, fmt.Errorf("cannot decrypt a secret: %w", ErrCorrupt)
	}
	stream := make([]byte, aes.BlockSize)
	out := make([]byte, 0, len(sealed)-aes.BlockSize)
	for offset := aes.BlockSize; offset < len(sealed); offset += aes.BlockSize {
		block.Encrypt(stream, sealed[offset-aes.BlockSize:offset])
		for i, b := range sealed[offset:min(len(sealed), offset+aes.BlockSize)] {
			out = append(out, b^stream[i])
		}
	}
	return out, nil
}
