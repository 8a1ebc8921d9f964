package server

import (
	"bytes"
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

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/authz"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// leaderRoute is a verified route to a leader.
type leaderRoute struct {
	leader    *announcement
	base      *url.URL
	transport *http.Transport
}

// probeTimeout is how long one address of the leader may take to respond.
const probeTimeout = 2 * time.Second

// findLeader returns an address at which this host reaches the leader. An announced address, such as that of
// a bridge, may lead to a different host, so nothing is sent until the leader has proved its identity.
func (m *member) findLeader(ctx context.Context, n *announcement) (*url.URL, http.RoundTripper, error) {
	if f := m.route.Load(); f != nil && f.leader == n {
		return f.base, f.transport, nil
	}
	way := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: probeTimeout, KeepAlive: 5 * time.Second}).DialContext,
		TLSHandshakeTimeout: probeTimeout,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     30 * time.Second,
		ForceAttemptHTTP2:   true,
		// The host name in the certificate is irrelevant: it must be the announced certificate.
		TLSClientConfig: &tls.Config{
			MinVersion:         tls.VersionTLS12,
			InsecureSkipVerify: true,
			VerifyConnection:   n.verify,
		},
	}
	var errs []error
	for _, scheme := range []string{"https:", "http:"} {
		base, err := n.firstReachable(ctx, way, scheme)
		if err == nil {
			if old := m.route.Swap(&leaderRoute{leader: n, base: base, transport: way}); old != nil {
				old.transport.CloseIdleConnections()
			}
			return base, way, nil
		}
		errs = append(errs, err)
	}
	return nil, nil, fmt.Errorf("cannot reach the leader: %w", errors.Join(errs...))
}

// firstReachable returns the first URL with the given scheme at which the leader responds.
func (n *announcement) firstReachable(ctx context.Context, way http.RoundTripper, scheme string) (*url.URL, error) {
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
				err = n.probe(ctx, way, text)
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

// verify checks that a server presents the certificate that the leader has announced.
func (n *announcement) verify(s tls.ConnectionState) error {
	sum := sha256.Sum256(s.PeerCertificates[0].Raw)
	if subtle.ConstantTimeCompare(sum[:], n.Pin) != 1 {
		return errors.New("the certificate differs from the one that the leader has announced")
	}
	return nil
}

// probe checks that the leader responds at a URL.
func (n *announcement) probe(ctx context.Context, way http.RoundTripper, base string) error {
	nonce := rand.Text()
	text, err := n.call(ctx, way, http.MethodGet, base+pathLeader+"?"+nonce, nil)
	if err == nil && !n.isValidSignature(string(text), nonce) {
		err = fmt.Errorf("%s is not the leader", base)
	}
	return err
}

// call sends a request to the leader in this controller's own name.
func (n *announcement) call(
	ctx context.Context, way http.RoundTripper, method, to string, body []byte,
) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, to, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("request to the leader failed: %w", err)
	}
	n.signRequest(r, &http.Request{RemoteAddr: controllerAddr})
	resp, err := way.RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("request to the leader failed: %w", err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<16))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("request to the leader failed: %s", resp.Status)
	}
	return text, err
}

// ensureRootToken identifies the token of root on a standby's host.
type rootToken struct {
	Host string `json:"host"`
	Hash string `json:"hash"`
}

// sendRootToken registers the token of root on this standby's host with the leader.
func (m *member) sendRootToken(ctx context.Context, n *announcement) error {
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
	base, way, err := m.findLeader(ctx, n)
	if err != nil {
		return err
	}
	body, err := json.Marshal(rootToken{Host: host, Hash: authz.HashToken(text)})
	if err != nil {
		return err
	}
	// The signature covers only the method and the URL, so the token's hash must be part of the URL.
	_, err = n.call(ctx, way, http.MethodPost, base.String()+pathToken+"?"+url.Values{"root": {string(body)}}.Encode(),
		nil)
	return err
}

func (m *member) acceptRootToken(c *Controller, w http.ResponseWriter, r *http.Request) {
	var t rootToken
	err := json.Unmarshal([]byte(r.URL.Query().Get("root")), &t)
	if err == nil {
		err = c.registerRoot(r.Context(), t.Host, t.Hash)
	}
	if err != nil {
		writeError(w, apierror.New(v1.FailAccessDeniedCommand, "Cannot register the root token of host %s.", t.Host).
			Because("%v", err))
	}
}
