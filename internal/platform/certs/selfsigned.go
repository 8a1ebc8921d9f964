package certs

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"slices"
	"strings"
	"time"
)

// selfSignedLifetime is the validity of a self-signed certificate. It is long because such a certificate is
// unlikely to be renewed.
const selfSignedLifetime = 20 * 365 * 24 * time.Hour

// Fingerprint returns the SHA-256 hash of a certificate in hexadecimal.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}

// ParseFingerprint normalizes a SHA-256 certificate fingerprint. It accepts hexadecimal digits in either
// case, colons, and the prefix that openssl prints.
func ParseFingerprint(s string) (string, bool) {
	if _, after, hasPrefix := strings.Cut(s, "="); hasPrefix {
		s = after
	}
	s = strings.ToLower(strings.ReplaceAll(strings.TrimSpace(s), ":", ""))
	sum, err := hex.DecodeString(s)
	return s, err == nil && len(sum) == sha256.Size
}

// SelfSigned generates a self-signed certificate and its key for a host and returns both in PEM format. The
// aliases are further names or IP addresses of the host.
func SelfSigned(host string, now time.Time, aliases ...string) ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("cannot generate a key: %w", err)
	}
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(now.UnixNano()),
		Subject:      pkix.Name{CommonName: host},
		DNSNames:     []string{host, "localhost"},
		NotBefore:    now.Add(-24 * time.Hour),
		NotAfter:     now.Add(selfSignedLifetime),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	for _, alias := range aliases {
		if ip := net.ParseIP(alias); ip != nil {
			tmpl.IPAddresses = append(tmpl.IPAddresses, ip)
		} else if !slices.Contains(tmpl.DNSNames, alias) {
			tmpl.DNSNames = append(tmpl.DNSNames, alias)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		return nil, fmt.Errorf("cannot create a self-signed certificate: %w", err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("cannot encode the key: %w", err)
	}
	certPEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	return append(certPEM, keyPEM...), nil
}
