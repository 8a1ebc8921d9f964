// Package pki authenticates controllers and satellites to each other. It implements the cluster's certificate
// authority (CA), the certificates that the CA issues to controllers and satellites, and the tokens with
// which a host joins a cluster.
//
// Every certificate has exactly one role. A satellite certificate is never accepted as a controller
// certificate.
package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"time"
)

// Certificates are valid for lifetime and are renewed once they are older than renewAfter. Their start is
// backdated, because clocks may differ by hours.
const (
	lifetime   = 365 * 24 * time.Hour
	renewAfter = 30 * 24 * time.Hour
	backdate   = 7 * 24 * time.Hour
)

// Authority is the cluster's certificate authority. Its key grants control over all nodes.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
	// Endorsements lead from the earlier CAs of the cluster to this CA. Rotate extends them.
	Endorsements [][]byte
}

// NewAuthority creates the CA of a new cluster.
func NewAuthority(now time.Time) (Authority, error) {
	key, err := NewKey()
	if err != nil {
		return Authority{}, err
	}
	tmpl := &x509.Certificate{
		Subject:               pkix.Name{CommonName: "Holdfast cluster"},
		IsCA:                  true,
		BasicConstraintsValid: true,
		MaxPathLenZero:        true,
		KeyUsage:              x509.KeyUsageCertSign,
		NotBefore:             now.Add(-backdate),
		// This date means "never expires". A node may be offline for any length of time.
		NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC),
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		return Authority{}, fmt.Errorf("cannot create the cluster's certificate authority: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	return Authority{cert: cert, key: key}, err
}

// ReadAuthority parses the output of Encode.
func ReadAuthority(certificate, key []byte) (Authority, error) {
	cert, err := x509.ParseCertificate(certificate)
	if err != nil {
		return Authority{}, fmt.Errorf("cannot parse the cluster's CA certificate: %w", err)
	}
	k, err := readKey(key)
	if err != nil {
		return Authority{}, err
	}
	if !k.PublicKey.Equal(cert.PublicKey) {
		return Authority{}, errors.New("the cluster's CA certificate and key do not match")
	}
	return Authority{cert: cert, key: k}, nil
}

// Encode returns the certificate (DER) and the private key (PKCS #8) for storage.
func (a Authority) Encode() (certificate, key []byte, err error) {
	key, err = x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot encode the cluster's CA key: %w", err)
	}
	return a.cert.Raw, key, nil
}

// ClusterFingerprint returns the fingerprint of the CA, by which nodes identify the cluster.
func (a Authority) ClusterFingerprint() string { return Fingerprint(a.cert) }

// IssueController creates a key and a certificate for the controller that is the leader in the given epoch.
func (a Authority) IssueController(now time.Time, epoch uint64) (*tls.Certificate, error) {
	key, err := NewKey()
	if err != nil {
		return nil, err
	}
	der, err := a.issue(now, key.Public(), controllerName(epoch), x509.ExtKeyUsageClientAuth)
	if err != nil {
		return nil, err
	}
	return &tls.Certificate{Certificate: [][]byte{der, a.cert.Raw}, PrivateKey: key}, nil
}

// IssueSatellite issues a certificate (DER) for the public key that a satellite has presented.
func (a Authority) IssueSatellite(now time.Time, presented *x509.Certificate) ([]byte, error) {
	return a.issue(now, presented.PublicKey, satelliteName(), x509.ExtKeyUsageServerAuth)
}

func (a Authority) issue(now time.Time, public any, name *url.URL, use x509.ExtKeyUsage) ([]byte, error) {
	tmpl := &x509.Certificate{URIs: []*url.URL{name}, NotBefore: now.Add(-backdate), NotAfter: now.Add(lifetime),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{use}}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, a.cert, public, a.key)
	if err != nil {
		return nil, fmt.Errorf("cannot issue a certificate: %w", err)
	}
	return der, nil
}

// Fingerprint identifies a certificate's public key by the first 128 bits of its SHA-256 hash, in
// hexadecimal.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:16])
}

// NewKey generates a private key.
func NewKey() (*ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("cannot generate a private key: %w", err)
	}
	return key, nil
}

func readKey(der []byte) (*ecdsa.PrivateKey, error) {
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("cannot parse a private key: %w", err)
	}
	k, ok := key.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("private key has type %T, want ECDSA", key)
	}
	return k, nil
}
