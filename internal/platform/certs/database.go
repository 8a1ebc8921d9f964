package certs

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"

	"github.com/youmark/pkcs8"
)

// DatabaseConfig returns the TLS configuration for connections to a database server, whose certificate must match
// its host name. All files are optional: without CA the system roots are used, and without Certificate no
// client certificate is presented. The key may be an encrypted PKCS #8 key. The client certificate is read
// for every connection, so that renewing it does not require a restart.
func DatabaseConfig(f Files, keyPassword string) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		text, err := os.ReadFile(f.CA)
		if err != nil {
			return nil, fmt.Errorf("cannot read certificate authorities: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s contains no PEM certificate", f.CA)
		}
	}
	if f.Certificate == "" {
		return c, nil
	}
	if _, err := loadKeyPair(f, keyPassword); err != nil {
		return nil, err
	}
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
		return loadKeyPair(f, keyPassword)
	}
	return c, nil
}

func loadKeyPair(f Files, password string) (*tls.Certificate, error) {
	certificate, err1 := os.ReadFile(f.Certificate)
	key, err2 := os.ReadFile(f.Key)
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("cannot read the certificate: %w", err)
	}
	block, _ := pem.Decode(key)
	if block == nil {
		return nil, fmt.Errorf("%s contains no PEM key", f.Key)
	}
	if block.Type == "ENCRYPTED PRIVATE KEY" {
		plain, err := pkcs8.ParsePKCS8PrivateKey(block.Bytes, []byte(password))
		if err != nil {
			return nil, fmt.Errorf("cannot decrypt %s; check the password", f.Key)
		}
		der, err := x509.MarshalPKCS8PrivateKey(plain)
		if err != nil {
			return nil, fmt.Errorf("cannot read %s: %w", f.Key, err)
		}
		key = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("cannot read certificate %s and key %s: %w", f.Certificate, f.Key, err)
	}
	return &pair, nil
}
