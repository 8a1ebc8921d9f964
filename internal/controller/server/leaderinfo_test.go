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

// TestForwardedRequest checks that the leader accepts a client's identity only if another controller has
// signed it for that request.
func TestForwardedRequest(t *testing.T) {
	leader := &leaderInfo{Key: []byte("key of this epoch")}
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
	forwarded := func(n *leaderInfo) *http.Request {
		out := httptest.NewRequest(in.Method, in.URL.String(), nil)
		n.signRequest(out, in)
		return out
	}
	got, err := leader.verifyRequest(forwarded(leader))
	if err != nil {
		t.Fatal(err)
	}
	if got.RemoteAddr != in.RemoteAddr || got.TLS.VerifiedChains[0][0].Subject.CommonName != "alice" ||
		got.Header.Get(headerFrom) != "" {
		t.Fatalf("the verified request does not match the original: %+v", got)
	}
	if isControllerRequest(got) {
		t.Error("a client's request counts as a controller's own request")
	}
	other := forwarded(leader)
	other.URL.Path = "/v1/nodes/b"
	forged := forwarded(&leaderInfo{Key: []byte("a guess")})
	for name, r := range map[string]*http.Request{"another request": other, "another key": forged} {
		if _, err := leader.verifyRequest(r); err == nil {
			t.Errorf("%s was accepted", name)
		}
	}
}
