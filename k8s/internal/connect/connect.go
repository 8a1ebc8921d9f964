// Package connect finds the storage controller as all programs for Kubernetes do: by
// flags and by the variables that existing installations set.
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

// Settings are what flags say.
type Settings struct {
	// Controllers is a list with commas; empty takes LS_CONTROLLERS.
	Controllers string
	// Token is the path of a file with a bearer token; empty takes LS_BEARER_TOKEN_FILE.
	Token string
	// PerSecond limits the calls, 0 for no limit; Burst may come at once.
	PerSecond float64
	Burst     int
	Agent     string
}

// Client makes a client. It does not connect yet.
func Client(s Settings, getenv func(string) string) (*client.Client, error) {
	conf, err := certificates(getenv)
	if err != nil {
		return nil, err
	}
	tokenFile := cmp.Or(s.Token, getenv(client.TokenFileEnv))
	token, err := token(tokenFile)
	if err != nil {
		return nil, err
	}
	cfg := client.Config{Controllers: []string{cmp.Or(s.Controllers, getenv("LS_CONTROLLERS"))}, TLS: conf, Token: token, UserAgent: s.Agent,
		User: getenv("LS_USERNAME"), Password: getenv("LS_PASSWORD")}
	base := http.DefaultTransport.(*http.Transport).Clone()
	base.TLSClientConfig, base.MaxIdleConnsPerHost, base.DialContext = conf, 8, dial
	cfg.Transport = base
	if tokenFile != "" {
		cfg.Transport = currentToken{base, tokenFile}
	}
	if s.PerSecond > 0 {
		cfg.Transport = limited{cfg.Transport, rate.NewLimiter(rate.Limit(s.PerSecond), max(s.Burst, 1))}
	}
	return client.New(cfg)
}

// currentToken reads the token for every request, because the kubelet replaces the file when its secret changes.
type currentToken struct {
	next http.RoundTripper
	file string
}

func (c currentToken) RoundTrip(r *http.Request) (*http.Response, error) {
	if text, err := token(c.file); err == nil && strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ") {
		r = r.Clone(r.Context())
		r.Header.Set("Authorization", "Bearer "+text)
	}
	return c.next.RoundTrip(r)
}

type limited struct {
	next  http.RoundTripper
	limit *rate.Limiter
}

func (l limited) RoundTrip(r *http.Request) (*http.Response, error) {
	if err := l.limit.Wait(r.Context()); err != nil {
		return nil, fmt.Errorf("wait for the next allowed call: %w", err)
	}
	return l.next.RoundTrip(r)
}

func token(path string) (string, error) {
	if path == "" {
		return "", nil
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("read the token: %w", err)
	}
	return client.TokenIn(data), nil
}

// certificates reads the variables LS_ROOT_CA, LS_USER_CERTIFICATE and LS_USER_KEY, which
// hold PEM text, or the same with _FILE, which hold paths.
func certificates(getenv func(string) string) (*tls.Config, error) {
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
	if len(pem[0])+len(pem[1])+len(pem[2]) == 0 {
		return nil, nil
	}
	conf := &tls.Config{MinVersion: tls.VersionTLS12}
	if len(pem[0]) > 0 {
		conf.RootCAs = x509.NewCertPool()
		if !conf.RootCAs.AppendCertsFromPEM(pem[0]) {
			return nil, errors.New("LS_ROOT_CA holds no certificate in PEM format")
		}
	}
	if len(pem[1])+len(pem[2]) > 0 {
		pair, err := tls.X509KeyPair(pem[1], pem[2])
		if err != nil {
			return nil, fmt.Errorf("LS_USER_CERTIFICATE and LS_USER_KEY: %w", err)
		}
		conf.Certificates = []tls.Certificate{pair}
	}
	return conf, nil
}

// Await calls until there is no error or the context ends; report hears of each error.
func Await(ctx context.Context, pause time.Duration, call func(context.Context) error, report func(error)) error {
	tick := time.NewTicker(pause)
	defer tick.Stop()
	for {
		err := call(ctx)
		if err == nil {
			return nil
		}
		report(err)
		select {
		case <-ctx.Done():
			return fmt.Errorf("given up: %w", errors.Join(ctx.Err(), err))
		case <-tick.C:
		}
	}
}
