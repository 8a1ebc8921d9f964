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

// responseHeaderTimeout is how long the sending node may take to start its response.
const responseHeaderTimeout = time.Minute

// offerStore is a read-only store that reads the streams that another node offers.
type offerStore struct {
	shipping.ReadOnly
	offer  link.Offer
	client *http.Client
}

// Open returns a store for the streams that another node offers.
func Open(at link.Offer) (shipping.Store, error) {
	if len(at.Addresses) == 0 || at.Fingerprint == "" || at.Token == "" {
		return nil, fmt.Errorf("the offer is missing its address, fingerprint or token: %w", shipping.ErrPermanent)
	}
	check := func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 || certs.Fingerprint(s.PeerCertificates[0]) != at.Fingerprint {
			return fmt.Errorf("the certificate of the sending node does not match the offer's fingerprint")
		}
		return nil
	}
	// The certificate is verified by its fingerprint instead of a CA.
	tlsConfig := &tls.Config{
		MinVersion:         tls.VersionTLS13,
		InsecureSkipVerify: true,
		VerifyConnection:   check,
	} //nolint:gosec // see check
	return &offerStore{offer: at, client: &http.Client{
		Transport: &http.Transport{
			TLSClientConfig:       tlsConfig,
			DialContext:           (&net.Dialer{Timeout: 10 * time.Second}).DialContext,
			ResponseHeaderTimeout: responseHeaderTimeout,
			DisableCompression:    true,
			DisableKeepAlives:     true,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// Open reads a stream, starting at an offset, from the first address that responds.
func (s *offerStore) Open(ctx context.Context, key string, from int64) (io.ReadCloser, error) {
	var errs error
	for _, host := range s.offer.Addresses {
		r, err := s.open(ctx, host, key, from)
		if err == nil || errors.Is(err, shipping.ErrPermanent) || errors.Is(err, shipping.ErrNotFound) {
			return r, err
		}
		errs = errors.Join(errs, err)
	}
	return nil, errs
}

func (s *offerStore) open(ctx context.Context, host, key string, from int64) (io.ReadCloser, error) {
	u := url.URL{
		Scheme:   "https",
		Host:     net.JoinHostPort(host, strconv.Itoa(s.offer.Port)),
		Path:     "/" + key,
		RawQuery: "from=" + strconv.FormatInt(from, 10),
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+s.offer.Token)
	res, err := s.client.Do(req)
	if err != nil {
		return nil, fmt.Errorf("cannot read from the sending node: %w", err)
	}
	if res.StatusCode == http.StatusOK {
		return res.Body, nil
	}
	_ = res.Body.Close() // the body is not needed
	if res.StatusCode == http.StatusNotFound {
		return nil, shipping.ErrNotFound
	}
	return nil, fmt.Errorf("the sending node responded with %s", res.Status)
}
