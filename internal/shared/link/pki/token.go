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

// Token invites one machine to be one node of a cluster. It names the cluster, so that
// the machine lets no other one in, and has a secret, so that the cluster takes no other
// machine. Nothing is stored for it: the secret follows from the authority's key.
type Token struct {
	// Cluster is the fingerprint of the cluster's authority.
	Cluster string
	until   uint32
	secret  []byte
}

const tokenStart = "hfjoin1-"

var tokenText = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// Invite makes the token for a node, by its UUID, that can be used until a time.
func (a Authority) Invite(node string, until time.Time) (string, error) {
	cluster, err := hex.DecodeString(a.Cluster())
	if err != nil {
		return "", fmt.Errorf("encode the fingerprint: %w", err)
	}
	minute := uint32(until.Unix() / 60)
	secret, err := a.secret(node, minute)
	if err != nil {
		return "", err
	}
	data := binary.BigEndian.AppendUint32(cluster, minute)
	return tokenStart + tokenText.EncodeToString(append(data, secret...)), nil
}

func (a Authority) secret(node string, minute uint32) ([]byte, error) {
	_, key, err := a.Encode()
	if err != nil {
		return nil, err
	}
	return seal(key, "join "+node+" "+strconv.FormatUint(uint64(minute), 10)), nil
}

func seal(key []byte, text string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(text))
	return h.Sum(nil)[:16]
}

// ReadToken reads what Invite made.
func ReadToken(text string) (Token, error) {
	coded, ok := strings.CutPrefix(strings.ToLower(strings.TrimSpace(text)), tokenStart)
	data, err := tokenText.DecodeString(coded)
	if !ok || err != nil || len(data) != 36 {
		return Token{}, errors.New("this is no complete join token; copy all of it, from " + tokenStart + " on")
	}
	return Token{Cluster: hex.EncodeToString(data[:16]), until: binary.BigEndian.Uint32(data[16:20]), secret: data[20:]}, nil
}

// Candidate makes the certificate (DER) that a machine shows while it belongs to no
// cluster. With a token it proves that the machine has it, without telling it.
func Candidate(key *ecdsa.PrivateKey, t *Token, now time.Time) ([]byte, error) {
	name := roleName(roleCandidate)
	if t != nil {
		identity, err := keyFingerprint(key)
		if err != nil {
			return nil, err
		}
		name = roleName(roleCandidate, strconv.FormatUint(uint64(t.until), 10), hex.EncodeToString(seal(t.secret, identity)))
	}
	tmpl := &x509.Certificate{URIs: []*url.URL{name}, NotBefore: now.Add(-early), NotAfter: now.Add(lifetime),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("make a certificate for this machine: %w", err)
	}
	return der, nil
}

func keyFingerprint(key *ecdsa.PrivateKey) (string, error) {
	der, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return "", fmt.Errorf("encode the public key: %w", err)
	}
	return Fingerprint(&x509.Certificate{RawSubjectPublicKeyInfo: der}), nil
}

// Invited tells whether a machine has proved that it has a token for the node.
func (a Authority) Invited(m Machine, node string, now time.Time) error {
	what, rest := role(m.Certificate)
	if what != roleCandidate || len(rest) != 2 {
		return errors.New("the machine has no join token")
	}
	minute, err := strconv.ParseUint(rest[0], 10, 32)
	if err != nil {
		return errors.New("the machine's join token cannot be read")
	}
	if now.Unix()/60 > int64(minute) {
		return errors.New("the machine's join token has expired")
	}
	secret, err := a.secret(node, uint32(minute))
	if err != nil {
		return err
	}
	proof, err := hex.DecodeString(rest[1])
	if err != nil || !hmac.Equal(proof, seal(secret, m.Identity)) {
		return errors.New("the machine's join token is for another node")
	}
	return nil
}
