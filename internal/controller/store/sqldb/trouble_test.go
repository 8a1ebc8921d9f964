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

// trouble is what befalls a server while a controller works on it.
func trouble(t *testing.T, s *dbserver.Server, from store.Source) {
	dbserver.Trouble{Server: s,
		Open: func(t *testing.T) store.Store { return empty(t, from) },
		Again: func(t *testing.T, addr string) store.Store {
			by := from
			by.URL = strings.Replace(from.URL, s.Addr, addr, 1)
			return mustOpen(t, by)
		},
		Commit: func(request []byte) bool {
			return bytes.HasSuffix(bytes.TrimRight(bytes.ToLower(request), "\x00"), []byte("commit"))
		},
	}.Run(t)
	t.Run("a fault at every request", func(t *testing.T) { sweep(t, s, from) })
	for name, tc := range map[string]struct {
		change func(*store.Source)
		fix    string
	}{
		"a wrong password is named":       {func(s *store.Source) { s.Password = "wrong" }, "db.password"},
		"a missing database is named":     {func(s *store.Source) { s.URL, _, _ = strings.Cut(s.URL, "?"); s.URL += "2" }, "Create the database"},
		"an unknown kind of URL is named": {func(s *store.Source) { s.URL = "jdbc:oracle:x" }, "jdbc:postgresql://HOST/DATABASE"},
	} {
		t.Run(name, func(t *testing.T) {
			other := from
			tc.change(&other)
			_, err := Open(t.Context(), other, slog.New(slog.DiscardHandler))
			f, ok := apierror.As(err)
			if !ok || !strings.Contains(f.Correction, tc.fix) || strings.Contains(f.Error(), "secret") {
				t.Errorf("got %v (%+v)", err, f)
			}
		})
	}
}

func sweep(t *testing.T, s *dbserver.Server, from store.Source) {
	direct := empty(t, from)
	storetest.Sweep{
		Open: func(t *testing.T, f *storetest.Faults) (store.Shared, store.Shared) {
			by := from
			by.URL = strings.Replace(from.URL, s.Addr, dbserver.Faulty(t, s.Addr, f), 1)
			reset := "DELETE FROM holdfast_object"
			if _, err := direct.sql.ExecContext(t.Context(), reset); err != nil {
				t.Fatal(err)
			}
			return mustOpen(t, by), direct
		},
		Batches: [][]store.Change{{{Kind: "k", Key: "a", Data: []byte("1")}, {Kind: "k", Key: "b"}}},
		Locks:   true,
	}.Run(t)
}

// certificates makes an authority and certificates of it for a server at 127.0.0.1 and for
// the client holdfast, whose key is encrypted with the password hush.
func certificates(t *testing.T, dir string) {
	t.Helper()
	key := func() *ecdsa.PrivateKey {
		k, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
		if err != nil {
			t.Fatal(err)
		}
		return k
	}
	write := func(name, kind string, der []byte) {
		if err := os.WriteFile(filepath.Join(dir, name), pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	ca := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "authority"}, NotAfter: time.Now().Add(time.Hour),
		IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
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
		c := &x509.Certificate{SerialNumber: big.NewInt(int64(i + 2)), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour),
			IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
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

func clientTLS(t *testing.T, dir string) (from store.Source) {
	t.Helper()
	c, err := certs.Database(certs.Files{CA: filepath.Join(dir, "ca.pem"), Certificate: filepath.Join(dir, "holdfast.pem"), Key: filepath.Join(dir, "holdfast.key")}, "hush")
	if err != nil {
		t.Fatal(err)
	}
	return store.Source{TLS: c, User: "holdfast"}
}
