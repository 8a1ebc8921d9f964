package handshake

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"slices"
	"sync"
)

// Credentials are the files of a node in PEM format. They are read for each handshake, so that a change needs no
// restart.
type Credentials struct {
	CertificatePath, KeyPath string
	// TrustPath has the CAs, or the certificates of the peers themselves.
	TrustPath string

	mu sync.Mutex
	// roots is parsed from trust. In a large cluster, that costs more than a handshake.
	roots *x509.CertPool
	trust []byte
}

// Check reports why the peers would not accept the node's certificate for its host name, if they trust the same CAs.
func (c *Credentials) Check(hostName string) error {
	own, roots, err := c.load()
	if err != nil {
		return err
	}
	chain, err := x509.ParseCertificates(slices.Concat(own.Certificate...))
	if err == nil {
		err = verify(chain, roots, hostName)
	}
	if err != nil {
		return fmt.Errorf("the peers would reject %s for the host name %s: %w", c.CertificatePath, hostName, err)
	}
	return nil
}

func (c *Credentials) load() (own tls.Certificate, roots *x509.CertPool, err error) {
	if own, err = tls.LoadX509KeyPair(c.CertificatePath, c.KeyPath); err != nil {
		return own, nil, fmt.Errorf("cannot load the certificate %s: %w", c.CertificatePath, err)
	}
	trust, err := os.ReadFile(c.TrustPath)
	if err != nil {
		return own, nil, fmt.Errorf("cannot read the trusted certificates: %w", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.roots == nil || !bytes.Equal(trust, c.trust) {
		roots = x509.NewCertPool()
		if !roots.AppendCertsFromPEM(trust) {
			return own, nil, fmt.Errorf("%s has no certificate", c.TrustPath)
		}
		c.roots, c.trust = roots, trust
	}
	return own, c.roots, nil
}
