package sqldb

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"log/slog"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/youmark/pkcs8"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/controller/store/storetest"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/test/dbserver"
)

// testFailures tests the store against server failures and misconfiguration.
func testFailures(t *testing.T, s *dbserver.Server, src store.Source) {
	dbserver.FailureSuite{Server: s,
		Open: func(t *testing.T) store.Store { return openEmpty(t, src) },
		OpenAt: func(t *testing.T, addr string) store.Store {
			proxied := src
			proxied.URL = strings.Replace(src.URL, s.Addr, addr, 1)
			return mustOpen(t, proxied)
		},
		IsCommit: func(request []byte) bool {
			return bytes.HasSuffix(bytes.TrimRight(bytes.ToLower(request), "\x00"), []byte("commit"))
		},
	}.Run(t)
	t.Run("a fault at every request", func(t *testing.T) { sweep(t, s, src) })
	for name, tc := range map[string]struct {
		change func(*store.Source)
		fix    string
	}{
		"a wrong password is reported": {func(s *store.Source) { s.Password = "wrong" }, "db.password"},
		"a missing database is reported": {func(s *store.Source) {
			s.URL, _, _ = strings.Cut(s.URL, "?")
			s.URL += "2"
		}, "Create the database"},
		"an unknown URL scheme is reported": {func(s *store.Source) {
			s.URL = "jdbc:oracle:x"
		}, "jdbc:postgresql://HOST/DATABASE"},
	} {
		t.Run(name, func(t *testing.T) {
			other := src
			tc.change(&other)
			_, err := Open(t.Context(), other, slog.New(slog.DiscardHandler))
			f, ok := apierror.As(err)
			if !ok || !strings.Contains(f.Correction, tc.fix) || strings.Contains(f.Error(), "secret") {
				t.Errorf("got %v (%+v)", err, f)
			}
		})
	}
}

func sweep(t *testing.T, s *dbserver.Server, src store.Source) {
	direct := openEmpty(t, src)
	storetest.Sweep{
		Open: func(t *testing.T, f *storetest.Faults) (store.Shared, store.Shared) {
			proxied := src
			proxied.URL = strings.Replace(src.URL, s.Addr, dbserver.StartFaultProxy(t, s.Addr, f), 1)
			reset := "DELETE FROM holdfast_object"
			if _, err := direct.sql.ExecContext(t.Context(), reset); err != nil {
				t.Fatal(err)
			}
			return mustOpen(t, proxied), direct
		},
		Batches:                [][]store.Change{{{Kind: "k", Key: "a", Data: []byte("1")}, {Kind: "k", Key: "b"}}},
		HeldRequestBlocksRetry: true,
	}.Run(t)
}

// writeCertificates creates a CA, a certificate for a server at 127.0.0.1, and a certificate for the client
// "holdfast", whose key is encrypted with the password "hush".
func writeCertificates(t *testing.T, dir string) {
	t.Helper()
	key := func() *ecdsa.PrivateKey {
		k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	write := func(name, kind string, der []byte) {
		if err := os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}),
			0o644); err != nil {
			t.Fatal(err)
		}
	}
	ca := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "authority"},
		NotAfter:              time.Now().Add(time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageCertSign,
	}
	caKey := key()
	sign := func(c *x509.Certificate, k *ecdsa.PrivateKey) []byte {
		der, err := x509.CreateCertificate(rand.Reader, c, ca, &k.PublicKey, caKey)
		if err != nil {
			t.Fatal(err)
		}
		return der
	}
	write("ca.pem", "CERTIFICATE", sign(ca, caKey))
	for i, name := range []string{"server", "holdfast"} {
		k := key()
		c := &x509.Certificate{
			SerialNumber: big.NewInt(int64(i + 2)),
			Subject:      pkix.Name{CommonName: name},
			NotAfter:     time.Now().Add(time.Hour),
			IPAddresses:  []net.IP{net.IPv4(127, 0, 0, 1)},
		}
		write(name+".pem", "CERTIFICATE", sign(c, k))
		der, err := x509.MarshalPKCS8PrivateKey(k)
		kind := "PRIVATE KEY"
		if name == "holdfast" {
			der, err = pkcs8.MarshalPrivateKey(k, []byte("hush"), nil)
			kind = "ENCRYPTED PRIVATE KEY"
		}
		if err != nil {
			t.Fatal(err)
		}
		write(name+".key", kind, der)
	}
}

func clientTLS(t *testing.T, dir string) (src store.Source) {
	t.Helper()
	c, err := certs.DatabaseConfig(certs.Files{
		CA:          filepath.Join(dir, "ca.pem"),
		Certificate: filepath.Join(dir, "holdfast.pem"),
		Key:         filepath.Join(dir, "holdfast.key"),
	}, "hush")
	if err != nil {
		t.Fatal(err)
	}
	return store.Source{TLS: c, User: "holdfast"}
}
