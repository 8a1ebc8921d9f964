package certs

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"
	"software.sslmate.com/src/go-pkcs12"
)

type testCA struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newTestCA(t *testing.T, name string) testCA {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tmpl := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: name},
		IsCA:                  true,
		BasicConstraintsValid: true,
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(time.Hour),
		KeyUsage:              x509.KeyUsageCertSign,
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	return testCA{cert, key}
}

// issue writes a key pair and the CA certificate to dir. Each call sets a different modification time, as a
// real renewal does.
func (a testCA) issue(t *testing.T, dir, name string, serial int64) Files {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tmpl := &x509.Certificate{
		SerialNumber: big.NewInt(serial),
		Subject:      pkix.Name{CommonName: name},
		NotBefore:    time.Now().Add(-time.Hour),
		NotAfter:     time.Now().Add(time.Hour),
		IPAddresses:  []net.IP{net.IPv4(127, 0, 0, 1)},
		ExtKeyUsage:  []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, a.cert, &key.PublicKey, a.key)
	if err != nil {
		t.Fatal(err)
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	f := Files{filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key"), filepath.Join(dir, name+"-ca.crt")}
	for path, block := range map[string]*pem.Block{f.Certificate: {Type: "CERTIFICATE", Bytes: der},
		f.Key: {Type: "PRIVATE KEY", Bytes: keyDER}, f.CA: {Type: "CERTIFICATE", Bytes: a.cert.Raw}} {
		writeFile(t, path, pem.EncodeToMemory(block), serial)
	}
	return f
}

func writeFile(t *testing.T, path string, data []byte, tick int64) {
	t.Helper()
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	when := time.Unix(1_700_000_000+tick, 0)
	if err := os.Chtimes(path, when, when); err != nil {
		t.Fatal(err)
	}
}

// serve accepts connections and writes one byte to each.
func serve(t *testing.T, cfg *tls.Config) string {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", cfg)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			_, _ = c.Write([]byte{'x'})
			c.Close()
		}
	}()
	t.Cleanup(func() { l.Close(); <-done })
	return l.Addr().String()
}

// connect connects to addr and returns the serial number of the server's certificate.
func connect(addr string, cfg *tls.Config) (int64, error) {
	c, err := tls.Dial("tcp", addr, cfg)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	// With TLS 1.3, a client notices that it was rejected only when it reads.
	if _, err := io.ReadFull(c, make([]byte, 1)); err != nil {
		return 0, err
	}
	return c.ConnectionState().PeerCertificates[0].SerialNumber.Int64(), nil
}

func discardLogger() *slog.Logger { return slog.New(slog.DiscardHandler) }

func TestRenewedCertificateIsServed(t *testing.T) {
	dir, ca := t.TempDir(), newTestCA(t, "ca")
	files := ca.issue(t, dir, "server", 10)
	var log bytes.Buffer
	server, err := ServerConfig(Files{
		Certificate: files.Certificate,
		Key:         files.Key,
	}, 0, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	addr := serve(t, server)
	roots := x509.NewCertPool()
	roots.AddCert(ca.cert)
	expect := func(want int64) {
		t.Helper()
		got, err := connect(addr, &tls.Config{RootCAs: roots})
		if err != nil || got != want {
			t.Fatalf("served certificate %d, %v; want %d", got, err, want)
		}
	}
	expect(10)
	ca.issue(t, dir, "server", 11)
	expect(11)
	// A half-written renewal must not take the service down.
	writeFile(t, files.Key, []byte("half"), 12)
	expect(11)
	expect(11)
	ca.issue(t, dir, "server", 13)
	expect(13)
	if n := strings.Count(log.String(), "keeping the old certificate"); n != 1 {
		t.Errorf("the invalid files were reported %d times, want once:\n%s", n, log.String())
	}
}

func TestMutualCertificates(t *testing.T) {
	dir, ca, other := t.TempDir(), newTestCA(t, "ca"), newTestCA(t, "other")
	server, err := ServerConfig(ca.issue(t, dir, "server", 1), tls.VersionTLS12, discardLogger())
	if err != nil {
		t.Fatal(err)
	}
	addr := serve(t, server)
	good, err := ClientConfig(ca.issue(t, dir, "client", 2), discardLogger())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := connect(addr, good); err != nil {
		t.Errorf("a client with a certificate from the CA was rejected: %v", err)
	}
	untrusted := other.issue(t, dir, "stranger", 3)
	writeFile(t, untrusted.CA, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: ca.cert.Raw}), 4)
	bad, err := ClientConfig(untrusted, discardLogger())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := connect(addr, bad); err == nil {
		t.Error("a client with a certificate from another CA was accepted")
	}
	if _, err := connect(addr, &tls.Config{RootCAs: good.RootCAs}); err == nil {
		t.Error("a client without a certificate was accepted")
	}
	if _, err := connect(addr, &tls.Config{RootCAs: good.RootCAs, MaxVersion: tls.VersionTLS11}); err == nil {
		t.Error("an outdated TLS version was accepted")
	}
	// The CA file is reloaded too.
	writeFile(t, filepath.Join(dir, "server-ca.crt"), pem.EncodeToMemory(&pem.Block{
		Type:  "CERTIFICATE",
		Bytes: other.cert.Raw,
	}), 5)
	if _, err := connect(addr, bad); err != nil {
		t.Errorf("the client of the new CA was rejected: %v", err)
	}
	if _, err := connect(addr, good); err == nil {
		t.Error("the client of the old CA was accepted")
	}
}

func TestInvalidFilesAreRejected(t *testing.T) {
	dir, ca := t.TempDir(), newTestCA(t, "ca")
	f := ca.issue(t, dir, "a", 1)
	wrongKey := Files{Certificate: f.Certificate, Key: ca.issue(t, dir, "b", 2).Key}
	noPEM := filepath.Join(dir, "none.crt")
	writeFile(t, noPEM, []byte("hello"), 1)
	for name, files := range map[string]Files{
		"missing": {Certificate: filepath.Join(dir, "x"), Key: f.Key}, "mismatched key": wrongKey,
		"empty CA": {f.Certificate, f.Key, noPEM}, "missing CA": {f.Certificate, f.Key, filepath.Join(dir, "x")},
	} {
		if _, err := ServerConfig(files, 0, discardLogger()); err == nil || !strings.Contains(err.Error(), dir) {
			t.Errorf("%s: %v, want an error that names the file", name, err)
		}
	}
}

// TestKeystores covers existing installations. They use Java keystores, each side trusts the other's
// self-signed certificate, and the certificate's name is not the host's address.
func TestKeystores(t *testing.T) {
	password := []byte("hush-hush")
	for name, write := range map[string]func(t *testing.T, self testCA, other *x509.Certificate, dir string){
		"JKS": func(t *testing.T, self testCA, other *x509.Certificate, dir string) {
			key, err := x509.MarshalPKCS8PrivateKey(self.key)
			if err != nil {
				t.Fatal(err)
			}
			stores := map[string]keystore.KeyStore{"own.jks": keystore.New(), "trusted.jks": keystore.New()}
			chain := []keystore.Certificate{{Type: "X509", Content: self.cert.Raw}}
			if err := stores["own.jks"].SetPrivateKeyEntry("linstor", keystore.PrivateKeyEntry{
				PrivateKey:       key,
				CertificateChain: chain,
			}, password); err != nil {
				t.Fatal(err)
			}
			trusted := keystore.TrustedCertificateEntry{Certificate: keystore.Certificate{
				Type:    "X509",
				Content: other.Raw,
			}}
			if err := stores["trusted.jks"].SetTrustedCertificateEntry("other", trusted); err != nil {
				t.Fatal(err)
			}
			for file, s := range stores {
				var out bytes.Buffer
				if err := s.Store(&out, password); err != nil {
					t.Fatal(err)
				}
				writeFile(t, filepath.Join(dir, file), out.Bytes(), 1)
			}
		},
		"PKCS #12": func(t *testing.T, self testCA, other *x509.Certificate, dir string) {
			pair, err := pkcs12.Modern.Encode(self.key, self.cert, nil, string(password))
			if err != nil {
				t.Fatal(err)
			}
			trusted, err := pkcs12.Modern.EncodeTrustStore([]*x509.Certificate{other}, string(password))
			if err != nil {
				t.Fatal(err)
			}
			writeFile(t, filepath.Join(dir, "own.jks"), pair, 1)
			writeFile(t, filepath.Join(dir, "trusted.jks"), trusted, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			controller, satellite, untrusted := newTestCA(t, "controller"), newTestCA(t, "satellite"),
				newTestCA(t, "stranger")
			newKeystores := func(self testCA, other *x509.Certificate) Keystores {
				dir := t.TempDir()
				write(t, self, other, dir)
				return Keystores{
					Keystore:           filepath.Join(dir, "own.jks"),
					KeystorePassword:   string(password),
					Truststore:         filepath.Join(dir, "trusted.jks"),
					TruststorePassword: string(password),
				}
			}
			server, err := ServerConfig(newKeystores(satellite, controller.cert), 0, discardLogger())
			if err != nil {
				t.Fatal(err)
			}
			addr := serve(t, server)
			for clientName, self := range map[string]testCA{
				"the controller":      controller,
				"an untrusted client": untrusted,
			} {
				client, err := ClientConfig(newKeystores(self, satellite.cert), discardLogger())
				if err != nil {
					t.Fatal(err)
				}
				if _, err := connect(addr, client); (err == nil) != (clientName == "the controller") {
					t.Errorf("%s: %v", clientName, err)
				}
			}
			imported := newKeystores(satellite, untrusted.cert)
			imported.Truststore = newKeystores(controller, untrusted.cert).Keystore
			want := x509.NewCertPool()
			want.AddCert(controller.cert)
			if got, err := imported.load(); err != nil || !want.Equal(got.pool) {
				t.Errorf("the key pair in a truststore is not trusted: %v", err)
			}
			wrong := newKeystores(satellite, controller.cert)
			wrong.KeystorePassword = "no"
			if _, err := ServerConfig(wrong, 0, discardLogger()); err == nil ||
				!strings.Contains(err.Error(), wrong.Keystore) {
				t.Errorf("with a wrong password: %v, want an error that names the file", err)
			}
		})
	}
}
