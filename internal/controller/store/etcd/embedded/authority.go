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

// authority signs the certificates of the members. Each member has it, to invite others.
type authority struct{ certificate, key []byte }

// valid is how long certificates last: longer than anybody looks after them.
const valid = 50 * 365 * 24 * time.Hour

func newAuthority() (authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return authority{}, fmt.Errorf("make a key: %w", err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "holdfast controllers"}, NotBefore: time.Now().Add(-24 * time.Hour),
		NotAfter: time.Now().Add(valid), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	der, err := x509.CreateCertificate(rand.Reader, c, c, &key.PublicKey, key)
	if err != nil {
		return authority{}, fmt.Errorf("make the authority of the members: %w", err)
	}
	text, err := encodeKey(key)
	return authority{certificate: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), key: text}, err
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode a key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

func (f Folder) authority() (a authority, err error) {
	var err1, err2 error
	a.certificate, err1 = os.ReadFile(f.file(fileAuthority))
	a.key, err2 = os.ReadFile(f.file(fileAuthorityID))
	if err := errors.Join(err1, err2); err != nil {
		return a, fmt.Errorf("read the authority of the members: %w", err)
	}
	return a, nil
}

// sign makes a certificate for a member that others reach at a URL.
func (a authority) sign(id identity) (certificate, key []byte, err error) {
	block, _ := pem.Decode(a.certificate)
	keyBlock, _ := pem.Decode(a.key)
	if block == nil || keyBlock == nil {
		return nil, nil, errors.New("the authority of the members cannot be read")
	}
	ca, err1 := x509.ParseCertificate(block.Bytes)
	caKey, err2 := x509.ParsePKCS8PrivateKey(keyBlock.Bytes)
	at, err3 := url.Parse(id.URL)
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, nil, fmt.Errorf("sign a member's certificate: %w", err)
	}
	own, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("make a key: %w", err)
	}
	c := &x509.Certificate{SerialNumber: big.NewInt(time.Now().UnixNano()), Subject: pkix.Name{CommonName: id.Name}, NotBefore: time.Now().Add(-24 * time.Hour),
		NotAfter: time.Now().Add(valid), KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	if ip := net.ParseIP(at.Hostname()); ip != nil {
		c.IPAddresses = []net.IP{ip}
	} else {
		c.DNSNames = []string{at.Hostname()}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, ca, &own.PublicKey, caKey)
	if err != nil {
		return nil, nil, fmt.Errorf("sign a member's certificate: %w", err)
	}
	key, err = encodeKey(own)
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), key, err
}

// write makes a member's folder. What says that this host is one comes last.
func (f Folder) write(a authority, id identity) error {
	certificate, key, err := a.sign(id)
	if err != nil {
		return err
	}
	text, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return fmt.Errorf("encode who this member is: %w", err)
	}
	if err := os.MkdirAll(string(f), 0o700); err != nil {
		return fmt.Errorf("make the member's folder: %w", err)
	}
	for _, x := range []struct {
		name string
		text []byte
	}{{fileAuthority, a.certificate}, {fileAuthorityID, a.key}, {fileCertificate, certificate}, {fileKey, key}, {fileMember, text}} {
		if err := os.WriteFile(f.file(x.name), x.text, 0o600); err != nil {
			return fmt.Errorf("write the member's folder: %w", err)
		}
	}
	return nil
}
