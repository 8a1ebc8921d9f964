package embedded

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/tls"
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
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/shared/link/pki"
)

// certAuthority is the CA that signs the members' certificates. All fields are in PEM format.
type certAuthority struct {
	Certificate []byte `json:"certificate"`
	Key         []byte `json:"key"`
	// Endorsement is a certificate for this CA from the previous CA. Members present it with their own certificate,
	// so that members which still trust the previous CA accept them.
	Endorsement []byte `json:"endorsement,omitempty"`
}

// certValidity is the lifetime of the certificates. It is long enough that they never need to be renewed.
const certValidity = 50 * 365 * 24 * time.Hour

// issue completes the template c and signs it for a key. If issuer is nil, the certificate is self-signed.
func issue(c *x509.Certificate, key *ecdsa.PrivateKey, issuer *certAuthority) ([]byte, error) {
	c.NotBefore, c.NotAfter = time.Now().Add(-24*time.Hour), time.Now().Add(certValidity)
	parent, signer := c, crypto.PrivateKey(key)
	if issuer != nil {
		pair, err := tls.X509KeyPair(issuer.Certificate, issuer.Key)
		if err != nil {
			return nil, fmt.Errorf("cannot decode the members' CA: %w", err)
		}
		parent, signer = pair.Leaf, pair.PrivateKey
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), signer)
	if err != nil {
		return nil, fmt.Errorf("cannot issue a certificate: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), nil
}

func newKey() (key *ecdsa.PrivateKey, text []byte, err error) {
	if key, err = pki.NewKey(); err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot encode a key: %w", err)
	}
	return key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// newCA creates a CA. If previous is not nil, it endorses the new CA.
func newCA(previous *certAuthority) (a certAuthority, err error) {
	key, text, err := newKey()
	if err != nil {
		return a, err
	}
	c := &x509.Certificate{Subject: pkix.Name{CommonName: "holdfast controllers " + rand.Text()}, IsCA: true,
		BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	a.Key = text
	if a.Certificate, err = issue(c, key, nil); err == nil && previous != nil {
		a.Endorsement, err = issue(c, key, previous)
	}
	return a, err
}

// loadCA reads the CA with which a member was created.
func (d Dir) loadCA() (a certAuthority, err error) {
	var err1, err2 error
	a.Certificate, err1 = os.ReadFile(d.file(fileCACert))
	a.Key, err2 = os.ReadFile(d.file(fileCAKey))
	if err := errors.Join(err1, err2); err != nil {
		return a, fmt.Errorf("cannot read the members' CA: %w", err)
	}
	return a, nil
}

// credentials are a member's certificate chain and key, in PEM format. They share a file, which etcd reads for
// every connection, so that they are replaced together.
type credentials []byte

// sign issues credentials for a member's name and URL.
func (a certAuthority) sign(id identity) (credentials, error) {
	peerURL, err := url.Parse(id.URL)
	if err != nil {
		return nil, fmt.Errorf("cannot sign the member's certificate: %w", err)
	}
	key, keyText, err := newKey()
	if err != nil {
		return nil, err
	}
	c := &x509.Certificate{
		Subject:     pkix.Name{CommonName: id.Name},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	if ip := net.ParseIP(peerURL.Hostname()); ip != nil {
		c.IPAddresses = []net.IP{ip}
	} else {
		c.DNSNames = []string{peerURL.Hostname()}
	}
	certificate, err := issue(c, key, &a)
	return slices.Concat(certificate, a.Endorsement, keyText), err
}

// inspect returns the serial number of a member's certificate, and reports whether a has issued it.
func (a certAuthority) inspect(c credentials) (serial string, issued bool, err error) {
	member, err1 := tls.X509KeyPair(c, c)
	ca, err2 := tls.X509KeyPair(a.Certificate, a.Key)
	if err := errors.Join(err1, err2); err != nil {
		return "", false, fmt.Errorf("cannot decode the member's certificate: %w", err)
	}
	return member.Leaf.SerialNumber.String(), member.Leaf.CheckSignatureFrom(ca.Leaf) == nil, nil
}

// write creates a member's directory. The identity file, which marks this host as a member, is written last.
func (d Dir) write(a certAuthority, c credentials, id identity) error {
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
	}{{fileCACert, a.Certificate}, {fileCAKey, a.Key}, {fileCredentials, c}, {fileMember, text}} {
		if len(x.text) == 0 {
			continue // an invitation has no CA key
		}
		if err := atomicfile.Write(d.file(x.name), x.text); err != nil {
			return fmt.Errorf("cannot write to the member directory: %w", err)
		}
	}
	return nil
}

// prepareTLS creates the files that etcd needs and that a new member, or one of an earlier version, does not have.
func (d Dir) prepareTLS() error {
	if _, err := os.Stat(d.file(fileRevoked)); err != nil {
		if err := d.writeRevoked(nil); err != nil {
			return err
		}
	}
	c, err := os.ReadFile(d.file(fileCredentials))
	if err != nil || bytes.Contains(c, []byte("PRIVATE KEY")) {
		return err
	}
	key, err := os.ReadFile(d.file(fileLegacyKey))
	if err != nil {
		return fmt.Errorf("cannot read the member's key: %w", err)
	}
	return atomicfile.Write(d.file(fileCredentials), append(c, key...))
}

// writeRevoked writes the revocation list, which etcd reads for every connection that it accepts. The list never
// leaves this host, and etcd does not verify its signature, so any key can sign it.
func (d Dir) writeRevoked(serials []string) error {
	list := &x509.RevocationList{Number: big.NewInt(1)}
	for _, text := range serials {
		if serial, ok := new(big.Int).SetString(text, 10); ok {
			list.RevokedCertificateEntries = append(list.RevokedCertificateEntries,
				x509.RevocationListEntry{SerialNumber: serial, RevocationTime: time.Now()})
		}
	}
	key, err := pki.NewKey()
	if err != nil {
		return err
	}
	signer := &x509.Certificate{KeyUsage: x509.KeyUsageCRLSign, SubjectKeyId: []byte{1}}
	der, err := x509.CreateRevocationList(rand.Reader, list, signer, key)
	if err != nil {
		return fmt.Errorf("cannot create the revocation list: %w", err)
	}
	return atomicfile.Write(d.file(fileRevoked), der)
}
