// Package pki is who is who on the link between controllers and satellites: the
// cluster's certificate authority, the certificates that it gives to controllers and
// nodes, and the tokens that invite a machine to a cluster.
//
// Invariant: a certificate has one role. That of a satellite never passes for a
// controller's, whoever holds it.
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

// Certificates last for lifetime and are made anew once they are older than renewAfter.
// They begin early, since clocks may differ by hours.
const (
	lifetime   = 365 * 24 * time.Hour
	renewAfter = 30 * 24 * time.Hour
	early      = 7 * 24 * time.Hour
)

// Authority is the cluster's certificate authority. Whoever has it commands all nodes.
type Authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

// NewAuthority makes the authority of a new cluster.
func NewAuthority(now time.Time) (Authority, error) {
	key, err := NewKey()
	if err != nil {
		return Authority{}, err
	}
	tmpl := &x509.Certificate{Subject: pkix.Name{CommonName: "Holdfast cluster"}, IsCA: true, BasicConstraintsValid: true,
		MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign, NotBefore: now.Add(-early),
		// The date that stands for "never": nobody could put a new authority onto nodes that are away.
		NotAfter: time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		return Authority{}, fmt.Errorf("make the cluster's certificate authority: %w", err)
	}
	cert, err := x509.ParseCertificate(der)
	return Authority{cert, key}, err
}

// ReadAuthority reads what Encode gave.
func ReadAuthority(certificate, key []byte) (Authority, error) {
	cert, err := x509.ParseCertificate(certificate)
	if err != nil {
		return Authority{}, fmt.Errorf("read the certificate of the cluster's authority: %w", err)
	}
	k, err := readKey(key)
	if err != nil {
		return Authority{}, err
	}
	if !k.PublicKey.Equal(cert.PublicKey) {
		return Authority{}, errors.New("certificate and key of the cluster's authority do not belong together")
	}
	return Authority{cert, k}, nil
}

// Encode gives the certificate (DER) and the private key (PKCS #8) to be stored.
func (a Authority) Encode() (certificate, key []byte, err error) {
	key, err = x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, nil, fmt.Errorf("encode the key of the cluster's authority: %w", err)
	}
	return a.cert.Raw, key, nil
}

// Cluster is the authority's fingerprint, by which nodes know the cluster.
func (a Authority) Cluster() string { return Fingerprint(a.cert) }

// Controller makes a key and a certificate for a controller that leads in an epoch.
func (a Authority) Controller(now time.Time, epoch uint64) (*tls.Certificate, error) {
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

// Satellite makes a certificate (DER) for the key that a satellite has shown.
func (a Authority) Satellite(now time.Time, shown *x509.Certificate) ([]byte, error) {
	return a.issue(now, shown.PublicKey, satelliteName(), x509.ExtKeyUsageServerAuth)
}

func (a Authority) issue(now time.Time, public any, name *url.URL, use x509.ExtKeyUsage) ([]byte, error) {
	tmpl := &x509.Certificate{URIs: []*url.URL{name}, NotBefore: now.Add(-early), NotAfter: now.Add(lifetime),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{use}}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, a.cert, public, a.key)
	if err != nil {
		return nil, fmt.Errorf("make a certificate: %w", err)
	}
	return der, nil
}

// Fingerprint names a certificate's public key: 128 bits of its SHA-256, in hexadecimal.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(sum[:16])
}

// NewKey makes a private key.
func NewKey() (*ecdsa.PrivateKey, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("make a private key: %w", err)
	}
	return key, nil
}

func readKey(der []byte) (*ecdsa.PrivateKey, error) {
	key, err := x509.ParsePKCS8PrivateKey(der)
	if err != nil {
		return nil, fmt.Errorf("read a private key: %w", err)
	}
	k, ok := key.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("a private key is of type %T, not ECDSA", key)
	}
	return k, nil
}
