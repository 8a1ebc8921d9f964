package pki

import (
	"crypto/ecdsa"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base32"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Token is a join token: it allows one host to become a specific node of a cluster. It identifies the
// cluster, so that the host accepts no other cluster, and contains a secret, so that the cluster accepts no
// other host. Tokens are not stored, because the secret is derived from the CA key.
type Token struct {
	// Cluster is the fingerprint of the cluster's CA.
	Cluster      string
	expiryMinute uint32
	secret       []byte
}

const tokenPrefix = "hfjoin1-"

var tokenEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// NewJoinToken returns a join token for the node with the given UUID that is valid until the given time.
func (a Authority) NewJoinToken(node string, until time.Time) (string, error) {
	cluster, err := hex.DecodeString(a.ClusterFingerprint())
	if err != nil {
		return "", fmt.Errorf("cannot encode the fingerprint: %w", err)
	}
	minute := uint32(until.Unix() / 60)
	secret, err := a.secret(node, minute)
	if err != nil {
		return "", err
	}
	data := binary.BigEndian.AppendUint32(cluster, minute)
	return tokenPrefix + tokenEncoding.EncodeToString(append(data, secret...)), nil
}

func (a Authority) secret(node string, minute uint32) ([]byte, error) {
	_, key, err := a.Encode()
	if err != nil {
		return nil, err
	}
	return mac(key, "join "+node+" "+strconv.FormatUint(uint64(minute), 10)), nil
}

func mac(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)[:16]
}

// ReadToken parses a token that NewJoinToken returned.
func ReadToken(text string) (Token, error) {
	encoded, ok := strings.CutPrefix(strings.ToLower(strings.TrimSpace(text)), tokenPrefix)
	data, err := tokenEncoding.DecodeString(encoded)
	if !ok || err != nil || len(data) != 36 {
		return Token{}, errors.New("the join token is incomplete; copy all of it, including the " +
			tokenPrefix + " prefix")
	}
	return Token{
		Cluster:      hex.EncodeToString(data[:16]),
		expiryMinute: binary.BigEndian.Uint32(data[16:20]),
		secret:       data[20:],
	}, nil
}

// CandidateCertificate creates the self-signed certificate (DER) that a satellite presents while it belongs
// to no cluster. If t is not nil, the certificate proves possession of the token without revealing it.
func CandidateCertificate(key *ecdsa.PrivateKey, t *Token, now time.Time) ([]byte, error) {
	name := roleName(roleCandidate)
	if t != nil {
		identity, err := keyFingerprint(key)
		if err != nil {
			return nil, err
		}
		name = roleName(roleCandidate, strconv.FormatUint(uint64(t.expiryMinute), 10),
			hex.EncodeToString(mac(t.secret, identity)))
	}
	tmpl := &x509.Certificate{URIs: []*url.URL{name}, NotBefore: now.Add(-backdate), NotAfter: now.Add(lifetime),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("cannot create a certificate for this host: %w", err)
	}
	return der, nil
}

func keyFingerprint(key *ecdsa.PrivateKey) (string, error) {
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return "", fmt.Errorf("cannot encode the public key: %w", err)
	}
	return Fingerprint(&x509.Certificate{RawSubjectPublicKeyInfo: der}), nil
}

// VerifyJoinToken returns an error unless the satellite has proved that it has a valid join token for the
// node.
func (a Authority) VerifyJoinToken(info SatelliteInfo, node string, now time.Time) error {
	certRole, rest := parseRole(info.Certificate)
	if certRole != roleCandidate || len(rest) != 2 {
		return errors.New("the host has no join token")
	}
	minute, err := strconv.ParseUint(rest[0], 10, 32)
	if err != nil {
		return errors.New("the host's join token is malformed")
	}
	if now.Unix()/60 > int64(minute) {
		return errors.New("the host's join token has expired")
	}
	secret, err := a.secret(node, uint32(minute))
	if err != nil {
		return err
	}
	proof, err := hex.DecodeString(rest[1])
	if err != nil || !hmac.Equal(proof, mac(secret, info.Identity)) {
		return errors.New("the host's join token is for another node")
	}
	return nil
}
