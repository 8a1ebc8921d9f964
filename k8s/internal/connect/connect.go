// Package connect creates the storage controller client for all Kubernetes components. It is configured by
// flags and by the environment variables that existing installations set.
package connect

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/holdfast-storage/holdfast/client"
)

// Settings holds the connection flags.
type Settings struct {
	// Controllers is a comma-separated list of controllers. It defaults to LS_CONTROLLERS.
	Controllers string
	// TokenFile is the path of a file with a bearer token. It defaults to LS_BEARER_TOKEN_FILE.
	TokenFile string
	// RequestsPerSecond limits the request rate; 0 means no limit. Burst is the number of requests that may
	// be sent at once.
	RequestsPerSecond float64
	Burst             int
	UserAgent         string
}

// Client returns a client for the storage controller. It does not connect yet.
func Client(s Settings, getenv func(string) string) (*client.Client, error) {
	conf, err := tlsConfig(getenv)
	if err != nil {
		return nil, err
	}
	tokenFile := cmp.Or(s.TokenFile, getenv(client.TokenFileEnv))
	token, err := readToken(tokenFile)
	if err != nil {
		return nil, err
	}
	cfg := client.Config{
		Controllers: []string{cmp.Or(s.Controllers, getenv("LS_CONTROLLERS"))},
		TLS:         conf,
		Token:       token,
		UserAgent:   s.UserAgent,
		User:        getenv("LS_USERNAME"),
		Password:    getenv("LS_PASSWORD"),
	}
	base := http.DefaultTransport.(*http.Transport).Clone()
	base.TLSClientConfig = conf
	base.MaxIdleConnsPerHost = 8
	base.DialContext = dial
	cfg.Transport = base
	if tokenFile != "" {
		cfg.Transport = tokenTransport{base, tokenFile}
	}
	if s.RequestsPerSecond > 0 {
		cfg.Transport = rateLimitedTransport{cfg.Transport,
			rate.NewLimiter(rate.Limit(s.RequestsPerSecond), max(s.Burst, 1))}
	}
	return client.New(cfg)
}

// tokenTransport rereads the token for every request, because the kubelet replaces the file when its secret
// changes.
type tokenTransport struct {
	next http.RoundTripper
	file string
}

func (c tokenTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if text, err := readToken(c.file); err == nil && strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ") {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+text)
	}
	return c.next.RoundTrip(r)
}

type rateLimitedTransport struct {
	next  http.RoundTripper
	limit *rate.Limiter
}

func (l rateLimitedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := l.limit.Wait(r.Context()); err != nil {
		return nil, fmt.Errorf("cannot wait for the rate limiter: %w", err)
	}
	return l.next.RoundTrip(r)
}

func readToken(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("cannot read the token: %w", err)
	}
	return client.ParseToken(data), nil
}

// tlsConfig builds the TLS configuration from the variables LS_ROOT_CA, LS_USER_CERTIFICATE and LS_USER_KEY.
// They hold PEM text; their variants with the suffix _FILE hold paths.
func tlsConfig(getenv func(string) string) (*tls.Config, error) {
	var pem [3][]byte
	for i, name := range []string{"LS_ROOT_CA", "LS_USER_CERTIFICATE", "LS_USER_KEY"} {
		pem[i] = []byte(getenv(name))
		if path := getenv(name + "_FILE"); path != "" && len(pem[i]) == 0 {
			data, err := os.ReadFile(path)
			if err != nil {
				return nil, fmt.Errorf("%s_FILE: %w", name, err)
			}
			pem[i] = data
		}
	}
	ca, cert, key := pem[0], pem[1], pem[2]
	if len(ca)+len(cert)+len(key) == 0 {
		return nil, nil
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(ca) > 0 {
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(ca) {
			return nil, errors.New("LS_ROOT_CA contains no PEM certificate")
		}
	}
	if len(cert)+len(key) > 0 {
		pair, err := tls.X509KeyPair(cert, key)
		if err != nil {
			return nil, fmt.Errorf("LS_USER_CERTIFICATE and LS_USER_KEY: %w", err)
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	return conf, nil
}

// Retry calls fn until it succeeds or ctx is done. It passes each error to report.
func Retry(ctx context.Context, interval time.Duration, fn func(context.Context) error, report func(error)) error {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		err := fn(ctx)
		if err == nil {
			return nil
		}
		report(err)
		select {
		case <-ctx.Done():
			return fmt.Errorf("stopped retrying: %w", errors.Join(ctx.Err(), err))
		case <-tick.C:
		}
	}
}
