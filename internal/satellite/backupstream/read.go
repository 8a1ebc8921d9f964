package backupstream

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// answerLimit bounds how long a node may take to begin its answer.
const answerLimit = time.Minute

// node is what another node offers.
type node struct {
	shipping.ReadOnly
	at     link.Offer
	client *http.Client
}

// Open gives access to what another node offers.
func Open(at link.Offer) (shipping.Store, error) {
	if len(at.Addresses) == 0 || at.Fingerprint == "" || at.Token == "" {
		return nil, fmt.Errorf("an offer of volumes has no address, fingerprint or token: %w", shipping.ErrLasting)
	}
	check := func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 || certs.Fingerprint(s.PeerCertificates[0]) != at.Fingerprint {
			return fmt.Errorf("somebody else answers in the place of the sending node: its certificate is another one")
		}
		return nil
	}
	// The fingerprint vouches for the certificate; no authority does.
	trust := &tls.Config{MinVersion: tls.VersionTLS13, InsecureSkipVerify: true, VerifyConnection: check} //nolint:gosec // see check
	return &node{at: at, client: &http.Client{
		Transport:     &http.Transport{TLSClientConfig: trust, DialContext: (&net.Dialer{Timeout: 10 * time.Second}).DialContext, ResponseHeaderTimeout: answerLimit, DisableCompression: true, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// Open reads a stream from a position on, at the first address that answers.
func (n *node) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	var all error
	for _, host := range n.at.Addresses {
		r, err := n.open(ctx, host, key, from)
		if err == nil || errors.Is(err, shipping.ErrLasting) || errors.Is(err, shipping.ErrNotFound) {
			return r, err
		}
		all = errors.Join(all, err)
	}
	return nil, all
}

func (n *node) open(ctx context.Context, host, key string, from int64) (io.ReadCloser, error) {
	u := url.URL{Scheme: "https", Host: net.JoinHostPort(host, strconv.Itoa(n.at.Port)), Path: "/" + key, RawQuery: "from=" + strconv.FormatInt(from, 10)}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+n.at.Token)
	res, err := n.client.Do(req)
	if err != nil {
		return nil, fmt.Errorf("read from the sending node: %w", err)
	}
	if res.StatusCode == http.StatusOK {
		return res.Body, nil
	}
	_ = res.Body.Close() // it was not read
	if res.StatusCode == http.StatusNotFound {
		return nil, shipping.ErrNotFound
	}
	return nil, fmt.Errorf("the sending node answers %s", res.Status)
}
