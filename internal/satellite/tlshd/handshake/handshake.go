// Package handshake performs TLS handshakes for the kernel, which then encrypts the connections itself. It replaces
// tlshd of ktls-utils, which accepts clients without a certificate. DRBD does not notice that, and lets a peer be the
// client of both its sockets, so a man in the middle could be the client of two nodes.
//
// Invariant: in both roles, the peer proves that it has a trusted certificate for the name that the kernel expects.
package handshake

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
)

// request is what the kernel asks for.
type request struct {
	isServer bool
	// peerName is the host name that the peer's certificate must contain.
	peerName string
}

// shake performs a handshake, and returns the keys with which the connection continues. It reads no byte that follows
// the handshake.
func shake(conn net.Conn, r request, credentials *Credentials) (sessionKeys, error) {
	if r.peerName == "" {
		return sessionKeys{}, errors.New("the kernel has not named the peer")
	}
	config, err := credentials.config(r.peerName)
	if err != nil {
		return sessionKeys{}, err
	}
	secrets := trafficSecrets{}
	config.KeyLogWriter = secrets
	newSession := tls.Client
	if r.isServer {
		newSession = tls.Server
	}
	session := newSession(&recordConn{Conn: conn}, config)
	if err := session.Handshake(); err != nil {
		return sessionKeys{}, err
	}
	return secrets.keys(session.ConnectionState().CipherSuite, r.isServer)
}

func (c *Credentials) config(peerName string) (*tls.Config, error) {
	own, roots, err := c.load()
	if err != nil {
		return nil, err
	}
	return &tls.Config{
		MinVersion:           tls.VersionTLS13,
		Certificates:         []tls.Certificate{own},
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &own, nil },
		ClientAuth:           tls.RequireAnyClientCert,
		// The library does not check the name of a client, so verify replaces its checks in both roles.
		InsecureSkipVerify: true,
		VerifyConnection:   func(s tls.ConnectionState) error { return verify(s.PeerCertificates, roots, peerName) },
		// A ticket would use the first sequence number, with which the kernel starts.
		SessionTicketsDisabled: true,
	}, nil
}

func verify(chain []*x509.Certificate, roots *x509.CertPool, name string) error {
	if len(chain) == 0 {
		return errors.New("the peer has presented no certificate")
	}
	intermediates := x509.NewCertPool()
	for _, c := range chain[1:] {
		intermediates.AddCert(c)
	}
	// Chance decides which node is the server, so a certificate for either purpose serves both.
	_, err := chain[0].Verify(x509.VerifyOptions{DNSName: name, Roots: roots, Intermediates: intermediates,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}})
	return err
}
