package handshake

import (
	"crypto/hkdf"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"slices"
)

// ivBytes is the size of the initialization vector of all cipher suites of TLS 1.3.
const ivBytes = 12

// cipherSuite describes a cipher suite of TLS 1.3.
type cipherSuite struct {
	// kernelID is its TLS_CIPHER_* constant in linux/tls.h.
	kernelID uint16
	keyBytes int
	// saltBytes is the size of the start of the initialization vector, for which the kernel has a field of its own.
	saltBytes int
	newHash   func() hash.Hash
}

func suiteOf(id uint16) (cipherSuite, error) {
	switch id {
	case tls.TLS_AES_128_GCM_SHA256:
		return cipherSuite{kernelID: 51, keyBytes: 16, saltBytes: 4, newHash: sha256.New}, nil
	case tls.TLS_AES_256_GCM_SHA384:
		return cipherSuite{kernelID: 52, keyBytes: 32, saltBytes: 4, newHash: sha512.New384}, nil
	case tls.TLS_CHACHA20_POLY1305_SHA256:
		return cipherSuite{kernelID: 54, keyBytes: 32, newHash: sha256.New}, nil
	}
	return cipherSuite{}, fmt.Errorf("the kernel does not have the cipher suite %s", tls.CipherSuiteName(id))
}

// sessionKeys are the keys of both directions of a connection, before their first record.
type sessionKeys struct{ transmit, receive trafficKey }

type trafficKey struct {
	suite   cipherSuite
	key, iv []byte
}

// cryptoInfo returns the key as the tls12_crypto_info_* structure of linux/tls.h.
func (k trafficKey) cryptoInfo() []byte {
	header := binary.NativeEndian.AppendUint16(nil, tls.VersionTLS13)
	header = binary.NativeEndian.AppendUint16(header, k.suite.kernelID)
	sequenceNumber := make([]byte, 8)
	return slices.Concat(header, k.iv[k.suite.saltBytes:], k.key, k.iv[:k.suite.saltBytes], sequenceNumber)
}

// trafficSecrets collects the key log of one handshake in memory, by label. crypto/tls has no other way to export them.
type trafficSecrets map[string][]byte

// Write receives one line in the format of RFC 9850.
func (s trafficSecrets) Write(line []byte) (int, error) {
	var label string
	var clientRandom, secret []byte
	if _, err := fmt.Sscanf(string(line), "%s %x %x", &label, &clientRandom, &secret); err != nil {
		return 0, errors.New("the key log has an unknown format")
	}
	s[label] = secret
	return len(line), nil
}

func (s trafficSecrets) keys(suiteID uint16, isServer bool) (sessionKeys, error) {
	suite, err := suiteOf(suiteID)
	if err != nil {
		return sessionKeys{}, err
	}
	client, clientErr := suite.derive(s["CLIENT_TRAFFIC_SECRET_0"])
	server, serverErr := suite.derive(s["SERVER_TRAFFIC_SECRET_0"])
	if err := errors.Join(clientErr, serverErr); err != nil {
		return sessionKeys{}, err
	}
	if isServer {
		return sessionKeys{transmit: server, receive: client}, nil
	}
	return sessionKeys{transmit: client, receive: server}, nil
}

// derive calculates the key of a traffic secret (RFC 8446, 7.3).
func (c cipherSuite) derive(secret []byte) (trafficKey, error) {
	if len(secret) != c.newHash().Size() {
		return trafficKey{}, errors.New("the handshake has left no traffic secret")
	}
	key, keyErr := c.expandLabel(secret, "tls13 key", c.keyBytes)
	iv, ivErr := c.expandLabel(secret, "tls13 iv", ivBytes)
	return trafficKey{suite: c, key: key, iv: iv}, errors.Join(keyErr, ivErr)
}

// expandLabel is HKDF-Expand-Label with an empty context (RFC 8446, 7.1).
func (c cipherSuite) expandLabel(secret []byte, label string, size int) ([]byte, error) {
	info := slices.Concat([]byte{0, byte(size), byte(len(label))}, []byte(label), []byte{0})
	return hkdf.Expand(c.newHash, secret, string(info), size)
}
