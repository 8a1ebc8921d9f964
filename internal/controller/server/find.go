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

// found is the way to a leader that was tried out.
type found struct {
	leader *notice
	base   *url.URL
	way    *http.Transport
}

// probing is how long one address of the leader may take to answer.
const probing = 2 * time.Second

// find finds the address by which the leader is reached from here. An address may lead to
// another host, as those of bridges do: nothing is sent before the leader has proved itself.
func (m *member) find(ctx context.Context, n *notice) (*url.URL, http.RoundTripper, error) {
	if f := m.found.Load(); f != nil && f.leader == n {
		return f.base, f.way, nil
	}
	way := &http.Transport{
		DialContext:         (&net.Dialer{Timeout: probing, KeepAlive: 5 * time.Second}).DialContext,
		TLSHandshakeTimeout: probing, MaxIdleConnsPerHost: 64, IdleConnTimeout: 30 * time.Second, ForceAttemptHTTP2: true,
		// The name in the certificate is of no matter: it must be the one announced.
		TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, VerifyConnection: n.verify},
	}
	var errs []error
	for _, scheme := range []string{"https:", "http:"} {
		base, err := n.reach(ctx, way, scheme)
		if err == nil {
			if old := m.found.Swap(&found{leader: n, base: base, way: way}); old != nil {
				old.way.CloseIdleConnections()
			}
			return base, way, nil
		}
		errs = append(errs, err)
	}
	return nil, nil, fmt.Errorf("the leading controller cannot be reached: %w", errors.Join(errs...))
}

// reach finds the first URL of a scheme at which the leader answers.
func (n *notice) reach(ctx context.Context, way http.RoundTripper, scheme string) (*url.URL, error) {
	ctx, cancel := context.WithTimeout(ctx, probing)
	defer cancel()
	type tried struct {
		base *url.URL
		err  error
	}
	answers := make(chan tried, len(n.URLs))
	asked := 0
	for _, text := range n.URLs {
		if !strings.HasPrefix(text, scheme) {
			continue
		}
		asked++
		go func() {
			base, err := url.Parse(text)
			if err == nil {
				err = n.probe(ctx, way, text)
			}
			answers <- tried{base, err}
		}()
	}
	errs := []error{fmt.Errorf("%d addresses with %s were tried", asked, scheme)}
	for range asked {
		a := <-answers
		if a.err == nil {
			return a.base, nil
		}
		errs = append(errs, a.err)
	}
	return nil, errors.Join(errs...)
}

// verify checks that a server has the certificate that the leader has announced.
func (n *notice) verify(s tls.ConnectionState) error {
	sum := sha256.Sum256(s.PeerCertificates[0].Raw)
	if subtle.ConstantTimeCompare(sum[:], n.Pin) != 1 {
		return errors.New("the certificate is not the one that the leading controller has announced")
	}
	return nil
}

// probe asks whether the leader answers at a URL.
func (n *notice) probe(ctx context.Context, way http.RoundTripper, base string) error {
	nonce := rand.Text()
	text, err := n.call(ctx, way, http.MethodGet, base+pathLeader+"?"+nonce, nil)
	if err == nil && !n.signed(string(text), nonce) {
		err = fmt.Errorf("%s is somebody else", base)
	}
	return err
}

// call calls the leader on behalf of this controller itself.
func (n *notice) call(ctx context.Context, way http.RoundTripper, method, to string, body []byte) ([]byte, error) {
	r, err := http.NewRequestWithContext(ctx, method, to, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("call the leader: %w", err)
	}
	n.vouch(r, &http.Request{RemoteAddr: itself})
	resp, err := way.RoundTrip(r)
	if err != nil {
		return nil, fmt.Errorf("call the leader: %w", err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<16))
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("call the leader: %s", resp.Status)
	}
	return text, err
}

// root is the token of root on a host that a controller stands by on.
type root struct {
	Host string `json:"host"`
	Hash string `json:"hash"`
}

// introduce lets root of this host in, as a controller does that leads.
func (m *member) introduce(ctx context.Context, n *notice) error {
	if m.cfg.TokenFile == "" {
		return nil
	}
	text, err := readToken(m.cfg.TokenFile)
	if err != nil {
		return err
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("find this host's name: %w", err)
	}
	base, way, err := m.find(ctx, n)
	if err != nil {
		return err
	}
	body, err := json.Marshal(root{Host: host, Hash: authz.HashToken(text)})
	if err != nil {
		return err
	}
	// What a proof covers is the call's line: the token's hash has to be in it.
	_, err = n.call(ctx, way, http.MethodPost, base.String()+pathToken+"?"+url.Values{"root": {string(body)}}.Encode(), nil)
	return err
}

func (m *member) takeToken(c *Controller, w http.ResponseWriter, r *http.Request) {
	var t root
	err := json.Unmarshal([]byte(r.URL.Query().Get("root")), &t)
	if err == nil {
		err = c.registerRoot(r.Context(), t.Host, t.Hash)
	}
	if err != nil {
		answer(w, apierror.New(v1.FailAccessDeniedCommand, "Root of %s is not let in.", t.Host).Because("%v", err))
	}
}
