package server

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"math/big"
	"net/http"
	"net/http/httptest"
	"testing"
)

// TestOnBehalf: the leader believes who has called only where another controller says so,
// and only for that call.
func TestOnBehalf(t *testing.T) {
	leader := &notice{Key: []byte("of this reign")}
	_, key, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tmpl := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "alice"}}
	der, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		t.Fatal(err)
	}
	in := httptest.NewRequest(http.MethodDelete, "/v1/nodes/a?x=1", nil)
	in.RemoteAddr = "192.0.2.7:1234"
	in.TLS = &tls.ConnectionState{VerifiedChains: [][]*x509.Certificate{{cert}}}
	passed := func(n *notice) *http.Request {
		out := httptest.NewRequest(in.Method, in.URL.String(), nil)
		n.vouch(out, in)
		return out
	}
	got, err := leader.original(passed(leader))
	if err != nil || got.RemoteAddr != in.RemoteAddr || got.TLS.VerifiedChains[0][0].Subject.CommonName != "alice" || got.Header.Get(headerFrom) != "" {
		t.Fatalf("got %+v, %v", got, err)
	}
	if ownCall(got) {
		t.Error("what a client has sent counts as the controller's own call")
	}
	other := passed(leader)
	other.URL.Path = "/v1/nodes/b"
	forged := passed(&notice{Key: []byte("a guess")})
	for name, r := range map[string]*http.Request{"another call": other, "another key": forged} {
		if _, err := leader.original(r); err == nil {
			t.Errorf("%s was believed", name)
		}
	}
}
