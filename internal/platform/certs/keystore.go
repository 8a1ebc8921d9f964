package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

// Keystores are the files of one end as Java programs keep them, in JKS or PKCS #12.
type Keystores struct {
	// Own has the certificate with its key, Trusted the certificates that the other end's
	// must be or come from.
	Own         string
	OwnPassword string
	// KeyPassword is that of the key alone; empty where it is the file's.
	KeyPassword     string
	Trusted         string
	TrustedPassword string
}

func (k Keystores) paths() [3]string { return [3]string{k.Own, k.Trusted} }

func (k Keystores) load() (loaded, error) {
	pair, err := readFile(k.Own, func(data []byte) (*tls.Certificate, error) { return k.pair(data) })
	if err != nil || k.Trusted == "" {
		return loaded{pair: pair}, err
	}
	trusted, err := readFile(k.Trusted, func(data []byte) ([]*x509.Certificate, error) { return trustedIn(data, k.TrustedPassword) })
	if err == nil && len(trusted) == 0 {
		err = fmt.Errorf("%s holds no trusted certificate", k.Trusted)
	}
	if err != nil {
		return loaded{}, err
	}
	pool := x509.NewCertPool()
	for _, c := range trusted {
		pool.AddCert(c)
	}
	return loaded{pair: pair, pool: pool}, nil
}

func readFile[T any](path string, parse func([]byte) (T, error)) (T, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		var none T
		return none, fmt.Errorf("read keystore: %w", err)
	}
	out, err := parse(data)
	if err != nil {
		return out, fmt.Errorf("read keystore %s: %w", path, err)
	}
	return out, nil
}

// isJKS tells Java's own format from PKCS #12: the name of a file does not.
func isJKS(data []byte) bool { return bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}) }

func (k Keystores) pair(data []byte) (*tls.Certificate, error) {
	if !isJKS(data) {
		key, own, chain, err := pkcs12.DecodeChain(data, k.OwnPassword)
		if err != nil {
			return nil, err
		}
		out := &tls.Certificate{PrivateKey: key, Certificate: [][]byte{own.Raw}}
		for _, c := range chain {
			out.Certificate = append(out.Certificate, c.Raw)
		}
		return out, nil
	}
	store := keystore.New()
	if err := store.Load(bytes.NewReader(data), []byte(k.OwnPassword)); err != nil {
		return nil, err
	}
	for _, alias := range store.Aliases() {
		if !store.IsPrivateKeyEntry(alias) {
			continue
		}
		password := k.KeyPassword
		if password == "" {
			password = k.OwnPassword
		}
		e, err := store.GetPrivateKeyEntry(alias, []byte(password))
		if err != nil {
			return nil, err
		}
		key, err := x509.ParsePKCS8PrivateKey(e.PrivateKey)
		if err != nil {
			return nil, err
		}
		out := &tls.Certificate{PrivateKey: key}
		for _, c := range e.CertificateChain {
			out.Certificate = append(out.Certificate, c.Content)
		}
		return out, nil
	}
	return nil, errors.New("it holds no private key")
}

func trustedIn(data []byte, password string) ([]*x509.Certificate, error) {
	if !isJKS(data) {
		return pkcs12.DecodeTrustStore(data, password)
	}
	store := keystore.New()
	if err := store.Load(bytes.NewReader(data), []byte(password)); err != nil {
		return nil, err
	}
	var out []*x509.Certificate
	for _, alias := range store.Aliases() {
		if !store.IsTrustedCertificateEntry(alias) {
			continue
		}
		e, err := store.GetTrustedCertificateEntry(alias)
		if err != nil {
			return nil, err
		}
		c, err := x509.ParseCertificate(e.Certificate.Content)
		if err != nil {
			return nil, err
		}
		out = append(out, c)
	}
	return out, nil
}
