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
	"time"
)

// leaderInfo tells the standbys how to reach and authenticate the leader. The leader publishes it in the
// database (see store.Shared), which only controllers can read.
type leaderInfo struct {
	// URLs are the leader's addresses. Not all of them are reachable from every host.
	URLs []string `json:"urls"`
	// CertificateHash is the SHA-256 digest of the leader's certificate. It is empty without TLS.
	CertificateHash []byte `json:"pin,omitempty"`
	// Key is the HMAC key with which standbys and the leader authenticate each other.
	Key []byte `json:"key"`
	// Epoch identifies the leader's term, during which Key may be replaced. It is zero for an older version.
	Epoch uint64 `json:"epoch,omitempty"`
	// LeaseTTL is how long the leader considers its lease valid. It is zero for an older version.
	LeaseTTL time.Duration `json:"lease_ttl,omitempty"`
}

func (n *leaderInfo) encode() []byte {
	text, err := json.Marshal(n)
	if err != nil {
		panic(err) // encoding strings and bytes cannot fail
	}
	return text
}

// parseLeaderInfo decodes a leaderInfo. It returns nil if the leader has not published one yet.
func parseLeaderInfo(text []byte) (*leaderInfo, error) {
	if len(text) == 0 {
		return nil, nil
	}
	n := new(leaderInfo)
	if err := json.Unmarshal(text, n); err != nil {
		return nil, fmt.Errorf("cannot parse the leader's connection information: %w", err)
	}
	return n, nil
}

func (n *leaderInfo) equal(o *leaderInfo) bool {
	if n == nil || o == nil {
		return n == o
	}
	return slices.Equal(n.URLs, o.URLs) && bytes.Equal(n.CertificateHash, o.CertificateHash) &&
		bytes.Equal(n.Key, o.Key)
}

// isSameTerm reports whether o, which may be nil, describes the same leader as n.
func (n *leaderInfo) isSameTerm(o *leaderInfo) bool {
	if o == nil || n.Epoch != o.Epoch {
		return false
	}
	return n.Epoch != 0 || bytes.Equal(n.Key, o.Key)
}

// sign returns the HMAC of the parts.
func (n *leaderInfo) sign(parts ...string) string {
	h := hmac.New(sha256.New, n.Key)
	for _, p := range parts {
		fmt.Fprintf(h, "%d %s", len(p), p)
	}
	return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
}

func (n *leaderInfo) isValidSignature(signature string, parts ...string) bool {
	return hmac.Equal([]byte(signature), []byte(n.sign(parts...)))
}

// ownLeaderInfo returns this controller's addresses. If HTTPS is configured, plain HTTP only redirects and is
// omitted. The self-signed HTTPS listener is an additional address that standbys prefer if they can reach it.
func (m *member) ownLeaderInfo() (*leaderInfo, error) {
	n := &leaderInfo{LeaseTTL: m.cfg.leaseTTL()}
	for l, t := range m.listeners {
		if m.secure != (t != nil) {
			continue
		}
		if err := n.addListener(l, t); err != nil {
			return nil, err
		}
	}
	if m.selfSigned == nil || m.secure {
		return n, nil
	}
	return n, n.addListener(m.selfSigned.listener, m.selfSigned.tls)
}

// addListener adds the addresses of a listener.
func (n *leaderInfo) addListener(l net.Listener, t *tls.Config) error {
	scheme := "http"
	if t != nil {
		scheme = "https"
		pair, err := certificateOf(t)
		if err != nil {
			return err
		}
		sum := sha256.Sum256(pair.Certificate[0])
		n.CertificateHash = sum[:]
	}
	hosts, port, err := listenerHosts(l.Addr().String())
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

// listenerHosts returns the host names and addresses under which a listener may be reachable.
func listenerHosts(listener string) (hosts []string, port string, err error) {
	addr, err := netip.ParseAddrPort(listener)
	if err != nil {
		return nil, "", fmt.Errorf("cannot parse the listener's address: %w", err)
	}
	port = fmt.Sprint(addr.Port())
	if !addr.Addr().IsUnspecified() {
		return []string{addr.Addr().String()}, port, nil
	}
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, "", fmt.Errorf("cannot list the host's addresses: %w", err)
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

// Endpoints and headers between controllers.
const (
	// pathLeader proves the leader's identity. pathToken registers the root token of a standby's host.
	// pathHistory returns the I/O history.
	pathLeader  = "/holdfast/leader"
	pathToken   = "/holdfast/root-token"
	pathHistory = "/holdfast/history"
	// headerFrom identifies the original client of a forwarded request, with a signature.
	headerFrom = "Holdfast-From"
)

// controllerAddr replaces the client's address in requests that a controller sends in its own name. No client
// can have it, because client addresses include a port.
const controllerAddr = "controller"

// isControllerRequest reports whether a controller sent a request in its own name, rather than forwarding it
// for a client. Only such requests may use the internal endpoints. A signature alone is not sufficient,
// because standbys sign and forward all requests of clients, whatever their path.
func isControllerRequest(original *http.Request) bool { return original.RemoteAddr == controllerAddr }

// caller identifies the client whose request a standby forwards.
type caller struct {
	Addr string `json:"addr"`
	// Certificate is the client certificate that the standby has verified.
	Certificate []byte `json:"certificate,omitempty"`
}

// signRequest adds a signed header to the forwarded request out that identifies the client of the original
// request in.
func (n *leaderInfo) signRequest(out *http.Request, in *http.Request) {
	c := caller{Addr: in.RemoteAddr}
	if in.TLS != nil && len(in.TLS.VerifiedChains) > 0 {
		c.Certificate = in.TLS.VerifiedChains[0][0].Raw
	}
	text, err := json.Marshal(c)
	if err != nil {
		panic(err) // encoding strings and bytes cannot fail
	}
	identity := base64.RawURLEncoding.EncodeToString(text)
	out.Header.Set(headerFrom, identity+" "+n.sign(out.Method, out.URL.RequestURI(), identity))
}

// verifyRequest checks the signature of a forwarded request and returns the request as the standby received
// it.
func (n *leaderInfo) verifyRequest(r *http.Request) (*http.Request, error) {
	identity, signature, _ := strings.Cut(r.Header.Get(headerFrom), " ")
	if !n.isValidSignature(signature, r.Method, r.URL.RequestURI(), identity) {
		return nil, errors.New("the request does not come from a controller of this cluster")
	}
	text, err := base64.RawURLEncoding.DecodeString(identity)
	var c caller
	if err == nil {
		err = json.Unmarshal(text, &c)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot decode the client's identity: %w", err)
	}
	out := r.Clone(r.Context())
	out.Header.Del(headerFrom)
	out.RemoteAddr, out.TLS = c.Addr, nil
	if len(c.Certificate) > 0 {
		leaf, err := x509.ParseCertificate(c.Certificate)
		if err != nil {
			return nil, fmt.Errorf("cannot parse the client's certificate: %w", err)
		}
		out.TLS = &tls.ConnectionState{
			HandshakeComplete: true,
			PeerCertificates:  []*x509.Certificate{leaf},
			VerifiedChains:    [][]*x509.Certificate{{leaf}},
		}
	}
	return out, nil
}
