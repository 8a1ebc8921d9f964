package server

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// notice is what the leader tells the other controllers through the database, which nobody
// else can read.
type notice struct {
	// URLs lead to the leader, from some hosts at least.
	URLs []string `json:"urls"`
	// Pin is the digest of its certificate; empty without TLS.
	Pin []byte `json:"pin,omitempty"`
	// Key proves that a call comes from another controller, and that the leader answers.
	Key []byte `json:"key"`
}

func (n *notice) encode() []byte {
	text, err := json.Marshal(n)
	if err != nil {
		panic(err) // texts and bytes are always encoded
	}
	return text
}

// parseNotice reads an announcement; nil if there is none yet.
func parseNotice(text []byte) (*notice, error) {
	if len(text) == 0 {
		return nil, nil
	}
	n := new(notice)
	if err := json.Unmarshal(text, n); err != nil {
		return nil, fmt.Errorf("read the leader's announcement: %w", err)
	}
	return n, nil
}

func (n *notice) equal(o *notice) bool {
	if n == nil || o == nil {
		return n == o
	}
	return slices.Equal(n.URLs, o.URLs) && bytes.Equal(n.Pin, o.Pin) && bytes.Equal(n.Key, o.Key)
}

// sign makes the proof that who has the key has written the parts.
func (n *notice) sign(parts ...string) string {
	h := hmac.New(sha256.New, n.Key)
	for _, p := range parts {
		fmt.Fprintf(h, "%d %s", len(p), p)
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
}

func (n *notice) signed(proof string, parts ...string) bool {
	return hmac.Equal([]byte(proof), []byte(n.sign(parts...)))
}

// ownNotice says how others reach this controller. Where TLS is on, plain HTTP only leads to it;
// where it is merely offered, the others take it if its port is open to them.
func (m *member) ownNotice() (*notice, error) {
	n := &notice{}
	for l, t := range m.listeners {
		if m.secure != (t != nil) {
			continue
		}
		if err := n.add(l, t); err != nil {
			return nil, err
		}
	}
	if m.offer == nil || m.secure {
		return n, nil
	}
	return n, n.add(m.offer.listener, m.offer.tls)
}

// add says that a listener leads here.
func (n *notice) add(l net.Listener, t *tls.Config) error {
	scheme := "http"
	if t != nil {
		scheme = "https"
		pair, err := certificateOf(t)
		if err != nil {
			return err
		}
		sum := sha256.Sum256(pair.Certificate[0])
		n.Pin = sum[:]
	}
	hosts, port, err := reachable(l.Addr().String())
	if err != nil {
		return err
	}
	for _, h := range hosts {
		n.URLs = append(n.URLs, scheme+"://"+net.JoinHostPort(h, port))
	}
	return nil
}

func certificateOf(t *tls.Config) (*tls.Certificate, error) {
	if t.GetCertificate != nil {
		return t.GetCertificate(&tls.ClientHelloInfo{})
	}
	if len(t.Certificates) == 0 {
		return nil, errors.New("the HTTPS listener has no certificate")
	}
	return &t.Certificates[0], nil
}

// reachable lists under which names and addresses others may reach a listener.
func reachable(listener string) (hosts []string, port string, err error) {
	addr, err := netip.ParseAddrPort(listener)
	if err != nil {
		return nil, "", fmt.Errorf("read the listener's address: %w", err)
	}
	port = fmt.Sprint(addr.Port())
	if !addr.Addr().IsUnspecified() {
		return []string{addr.Addr().String()}, port, nil
	}
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, "", fmt.Errorf("list this host's addresses: %w", err)
	}
	for _, a := range all {
		if p, err := netip.ParsePrefix(a.String()); err == nil && p.Addr().IsGlobalUnicast() {
			hosts = append(hosts, p.Addr().String())
		}
	}
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, name)
	}
	return hosts, port, nil
}

// Between controllers.
const (
	// pathLeader proves that the leader answers, pathToken registers the token that root of
	// another controller's host has.
	pathLeader = "/holdfast/leader"
	pathToken  = "/holdfast/root-token"
	// headerFrom says on whose behalf a controller calls, with a proof.
	headerFrom = "Holdfast-From"
)

// itself stands for the address of the caller where a controller calls on its own behalf. No
// client has it: theirs have a port.
const itself = "controller"

// ownCall tells whether a controller makes a call for itself. What controllers tell each
// other counts only then: they pass on every call of a stranger, whatever its path.
func ownCall(original *http.Request) bool { return original.RemoteAddr == itself }

// caller is who has called the controller that passes a call on.
type caller struct {
	Addr string `json:"addr"`
	// Certificate is the client's, which the listener has checked.
	Certificate []byte `json:"certificate,omitempty"`
}

// vouch adds to a call on whose behalf it is made.
func (n *notice) vouch(out *http.Request, in *http.Request) {
	c := caller{Addr: in.RemoteAddr}
	if in.TLS != nil && len(in.TLS.VerifiedChains) > 0 {
		c.Certificate = in.TLS.VerifiedChains[0][0].Raw
	}
	text, err := json.Marshal(c)
	if err != nil {
		panic(err) // texts and bytes are always encoded
	}
	who := base64.RawURLEncoding.EncodeToString(text)
	out.Header.Set(headerFrom, who+" "+n.sign(out.Method, out.URL.RequestURI(), who))
}

// original is a call as the controller got it that has passed it on.
func (n *notice) original(r *http.Request) (*http.Request, error) {
	who, proof, _ := strings.Cut(r.Header.Get(headerFrom), " ")
	if !n.signed(proof, r.Method, r.URL.RequestURI(), who) {
		return nil, errors.New("the call does not come from a controller of this cluster")
	}
	text, err := base64.RawURLEncoding.DecodeString(who)
	var c caller
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	if err != nil {
		return nil, fmt.Errorf("read on whose behalf the call is made: %w", err)
	}
	out := r.Clone(r.Context())
	out.Header.Del(headerFrom)
	out.RemoteAddr, out.TLS = c.Addr, nil
	if len(c.Certificate) > 0 {
		leaf, err := x509.ParseCertificate(c.Certificate)
		if err != nil {
			return nil, fmt.Errorf("read the caller's certificate: %w", err)
		}
		out.TLS = &tls.ConnectionState{HandshakeComplete: true, PeerCertificates: []*x509.Certificate{leaf}, VerifiedChains: [][]*x509.Certificate{{leaf}}}
	}
	return out, nil
}
