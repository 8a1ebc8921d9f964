package server

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// leaderRoute is a verified route to a leader.
type leaderRoute struct {
	leader    *leaderInfo
	base      *url.URL
	transport *http.Transport
}

// probeTimeout is how long one address of the leader may take to respond.
const probeTimeout = 2 * time.Second

// findLeader returns an address at which this host reaches the leader. A published address, such as that of a
// network bridge, may lead to a different host, so nothing is sent until the leader has proved its identity.
func (m *member) findLeader(ctx context.Context, n *leaderInfo) (*url.URL, http.RoundTripper, error) {
	if f := m.route.Load(); f != nil && f.leader == n {
		return f.base, f.transport, nil
	}
	transport := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: probeTimeout, KeepAlive: 5 * time.Second}).DialContext,
		TLSHandshakeTimeout: probeTimeout,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     30 * time.Second,
		ForceAttemptHTTP2:   true,
		// The host name in the certificate is irrelevant: it must be the certificate whose hash the leader
		// has published.
		TLSClientConfig: &tls.Config{
			MinVersion:         tls.VersionTLS12,
			InsecureSkipVerify: true,
			VerifyConnection:   n.verifyCertificate,
		},
	}
	var errs []error
	for _, scheme := range []string{"https:", "http:"} {
		base, err := n.firstReachable(ctx, transport, scheme)
		if err == nil {
			if old := m.route.Swap(&leaderRoute{leader: n, base: base, transport: transport}); old != nil {
				old.transport.CloseIdleConnections()
			}
			return base, transport, nil
		}
		errs = append(errs, err)
	}
	return nil, nil, fmt.Errorf("cannot reach the leader: %w", errors.Join(errs...))
}

// firstReachable returns the first URL with the given scheme at which the leader responds.
func (n *leaderInfo) firstReachable(ctx context.Context, transport http.RoundTripper, scheme string) (*url.URL, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	type probeResult struct {
		base *url.URL
		err  error
	}
	results := make(chan probeResult, len(n.URLs))
	pending := 0
	for _, text := range n.URLs {
		if !strings.HasPrefix(text, scheme) {
			continue
		}
		pending++
		go func() {
			base, err := url.Parse(text)
			if err == nil {
				err = n.probe(ctx, transport, text)
			}
			results <- probeResult{base, err}
		}()
	}
	errs := []error{fmt.Errorf("tried %d addresses with scheme %s", pending, scheme)}
	for range pending {
		a := <-results
		if a.err == nil {
			return a.base, nil
		}
		errs = append(errs, a.err)
	}
	return nil, errors.Join(errs...)
}

// verifyCertificate checks that a server presents the certificate whose hash the leader has published.
func (n *leaderInfo) verifyCertificate(s tls.ConnectionState) error {
	sum := sha256.Sum256(s.PeerCertificates[0].Raw)
	if subtle.ConstantTimeCompare(sum[:], n.CertificateHash) != 1 {
		return errors.New("the certificate differs from the one that the leader has published")
	}
	return nil
}

// probe checks that the leader responds at a URL.
func (n *leaderInfo) probe(ctx context.Context, transport http.RoundTripper, base string) error {
	nonce := rand.Text()
	text, err := n.call(ctx, transport, http.MethodGet, base+pathLeader+"?"+nonce)
	if err == nil && !n.isValidSignature(string(text), nonce) {
		err = fmt.Errorf("%s is not the leader", base)
	}
	return err
}

// open sends a request to the leader in this controller's own name, and returns the body of a successful response.
func (n *leaderInfo) open(ctx context.Context, transport http.RoundTripper, method, to string) (io.ReadCloser, error) {
	r, err := http.NewRequestWithContext(ctx, method, to, nil)
	if err != nil {
		return nil, fmt.Errorf("request to the leader failed: %w", err)
	}
	n.signRequest(r, &http.Request{RemoteAddr: controllerAddr})
	resp, err := transport.RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("request to the leader failed: %w", err)
	}
	if resp.StatusCode != http.StatusOK {
		_ = resp.Body.Close()
		return nil, fmt.Errorf("request to the leader failed: %s", resp.Status)
	}
	return resp.Body, nil
}

// call is like open, but reads a short response.
func (n *leaderInfo) call(ctx context.Context, transport http.RoundTripper, method, to string) ([]byte, error) {
	body, err := n.open(ctx, transport, method, to)
	if err != nil {
		return nil, err
	}
	defer body.Close()
	return io.ReadAll(io.LimitReader(body, 1<<16))
}

// rootToken identifies the API token of the user root on a standby's host.
type rootToken struct {
	Host string `json:"host"`
	Hash string `json:"hash"`
	// Member is the standby's name in the embedded database, if it has one.
	Member string `json:"member,omitempty"`
}

// sendRootToken registers the token of root on this standby's host with the leader.
func (m *member) sendRootToken(ctx context.Context, n *leaderInfo) error {
	if m.cfg.TokenFile == "" {
		return nil
	}
	text, err := readToken(m.cfg.TokenFile)
	if err != nil {
		return err
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("cannot determine the host name: %w", err)
	}
	base, transport, err := m.findLeader(ctx, n)
	if err != nil {
		return err
	}
	self, _ := memberNames(m.db)
	body, err := json.Marshal(rootToken{Host: host, Hash: model.HashToken(text), Member: self})
	if err != nil {
		return err
	}
	// The signature covers only the method and the URL, so the token's hash must be part of the URL.
	_, err = n.call(ctx, transport, http.MethodPost,
		base.String()+pathToken+"?"+url.Values{"root": {string(body)}}.Encode())
	return err
}

// rootTokenHandler registers the root token that a standby sends.
func rootTokenHandler(c *Controller) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var t rootToken
		err := json.Unmarshal([]byte(r.URL.Query().Get("root")), &t)
		if err == nil {
			err = c.registerRootToken(r.Context(), t)
		}
		if err != nil {
			writeError(w, apierror.New(v1.FailAccessDeniedCommand,
				"Cannot register the API token for the user root on host %s.", t.Host).
				Because("%v; to get a new token, remove the token file on that host and restart its controller", err))
		}
	})
}
