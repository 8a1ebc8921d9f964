package pki

import (
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net"
	"regexp"
	"time"
)

// hostNamePattern matches the names that fit into DRBD's buffer, and that a verifier takes for exactly one host.
var hostNamePattern = regexp.MustCompile(`^[A-Za-z0-9_]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9_])?$`)

// IssueReplication issues the certificate (DER) with which a host encrypts DRBD's connections. publicKey is in PKIX
// format. The certificate has no role, so it is useless on the link.
//
// It is valid at all times, because nodes must reconnect without a controller and with a wrong clock. It ends when
// the peers stop listing it: they trust each certificate individually, and not the CA.
func (a Authority) IssueReplication(host string, publicKey []byte) ([]byte, error) {
	if !hostNamePattern.MatchString(host) {
		return nil, fmt.Errorf("the host name %.80q cannot be part of a certificate", host)
	}
	public, err := x509.ParsePKIXPublicKey(publicKey)
	if err != nil {
		return nil, fmt.Errorf("cannot parse the public key: %w", err)
	}
	tmpl := &x509.Certificate{
		Subject:               pkix.Name{CommonName: host},
		DNSNames:              []string{host},
		BasicConstraintsValid: true, // a trusted certificate that could sign others would vouch for every name
		KeyUsage:              x509.KeyUsageDigitalSignature,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		NotBefore:             time.Unix(1, 0),
		NotAfter:              a.cert.NotAfter,
	}
	if ip := net.ParseIP(host); ip != nil { // such a name is compared only with addresses
		tmpl.IPAddresses = []net.IP{ip}
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, a.cert, public, a.key)
	if err != nil {
		return nil, fmt.Errorf("cannot issue a certificate: %w", err)
	}
	return der, nil
}
