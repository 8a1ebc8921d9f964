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

// Database makes the configuration for connections to a database server, whose certificate
// must bear the name that it is called by. All files are optional: without CA the system's
// authorities count, without Certificate none is shown. The key may be encrypted, in the
// form of PKCS #8. The own certificate is read for every connection, so that a renewed one
// needs no restart.
func Database(f Files, keyPassword string) (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12}
	if f.CA != "" {
		text, err := os.ReadFile(f.CA)
		if err != nil {
			return nil, fmt.Errorf("read certificate authorities: %w", err)
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("%s holds no certificate in PEM form", f.CA)
		}
	}
	if f.Certificate == "" {
		return c, nil
	}
	if _, err := pairWithPassword(f, keyPassword); err != nil {
		return nil, err
	}
	c.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return pairWithPassword(f, keyPassword) }
	return c, nil
}

func pairWithPassword(f Files, password string) (*tls.Certificate, error) {
	certificate, err1 := os.ReadFile(f.Certificate)
	key, err2 := os.ReadFile(f.Key)
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("read the certificate: %w", err)
	}
	block, _ := pem.Decode(key)
	if block == nil {
		return nil, fmt.Errorf("%s holds no key in PEM form", f.Key)
	}
	if block.Type == "ENCRYPTED PRIVATE KEY" {
		plain, err := pkcs8.ParsePKCS8PrivateKey(block.Bytes, []byte(password))
		if err != nil {
			return nil, fmt.Errorf("%s cannot be decrypted; is the password right?", f.Key)
		}
		der, err := x509.MarshalPKCS8PrivateKey(plain)
		if err != nil {
			return nil, fmt.Errorf("read %s: %w", f.Key, err)
		}
		key = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		return nil, fmt.Errorf("read certificate %s and key %s: %w", f.Certificate, f.Key, err)
	}
	return &pair, nil
}
