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

// Keystores names the Java keystore and truststore of a TLS endpoint, in JKS or PKCS #12 format.
type Keystores struct {
	// Keystore contains the certificate and its key. Truststore contains the peer's certificate or its CA.
	Keystore         string
	KeystorePassword string
	// KeyPassword is the password of the private key. If it is empty, KeystorePassword is used.
	KeyPassword        string
	Truststore         string
	TruststorePassword string
}

func (k Keystores) paths() [3]string { return [3]string{k.Keystore, k.Truststore} }

func (k Keystores) load() (certificates, error) {
	pair, err := readFile(k.Keystore, func(data []byte) (*tls.Certificate, error) { return k.parseKeyPair(data) })
	if err != nil || k.Truststore == "" {
		return certificates{pair: pair}, err
	}
	trusted, err := readFile(k.Truststore, func(data []byte) ([]*x509.Certificate, error) {
		return parseTruststore(data, k.TruststorePassword)
	})
	if err == nil && len(trusted) == 0 {
		err = fmt.Errorf("%s contains no trusted certificate", k.Truststore)
	}
	if err != nil {
		return certificates{}, err
	}
	pool := x509.NewCertPool()
	for _, c := range trusted {
		pool.AddCert(c)
	}
	return certificates{pair: pair, pool: pool}, nil
}

func readFile[T any](path string, parse func([]byte) (T, error)) (T, error) {
	data, err := os.ReadFile(path)
	if err != nil {
		var zero T
		return zero, fmt.Errorf("cannot read keystore: %w", err)
	}
	out, err := parse(data)
	if err != nil {
		return out, fmt.Errorf("cannot read keystore %s: %w", path, err)
	}
	return out, nil
}

// isJKS reports whether data is in JKS rather than PKCS #12 format. The file name is not a reliable
// indication.
func isJKS(data []byte) bool { return bytes.HasPrefix(data, []byte{0xfe, 0xed, 0xfe, 0xed}) }

func (k Keystores) parseKeyPair(data []byte) (*tls.Certificate, error) {
	if !isJKS(data) {
		key, leaf, chain, err := pkcs12.DecodeChain(data, k.KeystorePassword)
		if err != nil {
			return nil, err
		}
		out := &tls.Certificate{PrivateKey: key, Certificate: [][]byte{leaf.Raw}}
		for _, c := range chain {
			out.Certificate = append(out.Certificate, c.Raw)
		}
		return out, nil
	}
	store := keystore.New()
	if err := store.Load(bytes.NewReader(data), []byte(k.KeystorePassword)); err != nil {
		return nil, err
	}
	for _, alias := range store.Aliases() {
		if !store.IsPrivateKeyEntry(alias) {
			continue
		}
		password := k.KeyPassword
		if password == "" {
			password = k.KeystorePassword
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
	return nil, errors.New("no private key found")
}

// parsePKCS12Truststore reads a store that has either trusted certificates or key pairs.
func parsePKCS12Truststore(data []byte, password string) ([]*x509.Certificate, error) {
	out, err := pkcs12.DecodeTrustStore(data, password)
	if err == nil {
		return out, nil
	}
	blocks, pairErr := pkcs12.ToPEM(data, password) //nolint:staticcheck // No other function reads several pairs.
	if pairErr != nil {
		return nil, err
	}
	var der []byte
	for _, b := range blocks {
		// The issuers in a chain have no key ID, and must not become trusted.
		if b.Type == "CERTIFICATE" && b.Headers["localKeyId"] != "" {
			der = append(der, b.Bytes...)
		}
	}
	return x509.ParseCertificates(der)
}

// parseTruststore returns the trusted certificates. Like Java, it includes the certificate of each key pair, because
// truststores are commonly created by importing the peer's entire keystore.
func parseTruststore(data []byte, password string) ([]*x509.Certificate, error) {
	if !isJKS(data) {
		return parsePKCS12Truststore(data, password)
	}
	store := keystore.New()
	if err := store.Load(bytes.NewReader(data), []byte(password)); err != nil {
		return nil, err
	}
	var out []*x509.Certificate
	for _, alias := range store.Aliases() {
		e, err := store.GetTrustedCertificateEntry(alias)
		if chain, chainErr := store.GetPrivateKeyEntryCertificateChain(alias); chainErr == nil && len(chain) > 0 {
			e.Certificate, err = chain[0], nil
		}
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
