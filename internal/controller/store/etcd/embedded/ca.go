package embedded

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"net/url"
	"os"
	"time"
)

// certAuthority is the CA that signs the members' certificates. Every member has its key, so that any member
// can invite others.
type certAuthority struct{ certificate, key []byte }

// certValidity is the lifetime of the certificates. It is long enough that they never need to be renewed.
const certValidity = 50 * 365 * 24 * time.Hour

func newCA() (certAuthority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return certAuthority{}, fmt.Errorf("cannot generate a key: %w", err)
	}
	c := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "holdfast controllers"},
		NotBefore:             time.Now().Add(-24 * time.Hour),
		NotAfter:              time.Now().Add(certValidity),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, c, c, &key.PublicKey, key)
	if err != nil {
		return certAuthority{}, fmt.Errorf("cannot create the members' CA: %w", err)
	}
	text, err := encodeKey(key)
	return certAuthority{certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), key: text}, err
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("cannot encode a key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

func (d Dir) loadCA() (a certAuthority, err error) {
	var err1, err2 error
	a.certificate, err1 = os.ReadFile(d.file(fileCACert))
	a.key, err2 = os.ReadFile(d.file(fileCAKey))
	if err := errors.Join(err1, err2); err != nil {
		return a, fmt.Errorf("cannot read the members' CA: %w", err)
	}
	return a, nil
}

// sign issues a certificate and key for a member's name and URL.
func (a certAuthority) sign(id identity) (certificate, key []byte, err error) {
	block, _ := pem.Decode(a.certificate)
	keyBlock, _ := pem.Decode(a.key)
	if block == nil || keyBlock == nil {
		return nil, nil, errors.New("the members' CA cannot be decoded")
	}
	ca, err1 := x509.ParseCertificate(block.Bytes)
	caKey, err2 := x509.ParsePKCS8PrivateKey(keyBlock.Bytes)
	peerURL, err3 := url.Parse(id.URL)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, nil, fmt.Errorf("cannot sign the member's certificate: %w", err)
	}
	memberKey, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot generate a key: %w", err)
	}
	c := &x509.Certificate{
		SerialNumber: big.NewInt(time.Now().UnixNano()),
		Subject:      pkix.Name{CommonName: id.Name},
		NotBefore:    time.Now().Add(-24 * time.Hour),
		NotAfter:     time.Now().Add(certValidity),
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if ip := net.ParseIP(peerURL.Hostname()); ip != nil {
		c.IPAddresses = []net.IP{ip}
	} else {
		c.DNSNames = []string{peerURL.Hostname()}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, ca, &memberKey.PublicKey, caKey)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot sign the member's certificate: %w", err)
	}
	key, err = encodeKey(memberKey)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), key, err
}

// write creates a member's directory. The identity file, which marks this host as a member, is written last.
func (d Dir) write(a certAuthority, id identity) error {
	certificate, key, err := a.sign(id)
	if err != nil {
		return err
	}
	text, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return fmt.Errorf("cannot encode the member's identity: %w", err)
	}
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return fmt.Errorf("cannot create the member directory: %w", err)
	}
	for _, x := range []struct {
		name string
		text []byte
	}{{fileCACert, a.certificate}, {fileCAKey, a.key}, {fileCertificate, certificate}, {fileKey, key},
		{fileMember, text}} {
		if err := os.WriteFile(d.file(x.name), x.text, 0o600); err != nil {
			return fmt.Errorf("cannot write to the member directory: %w", err)
		}
	}
	return nil
}
