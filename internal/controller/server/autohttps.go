package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
)

// autoHTTPS is an HTTPS listener with a self-signed certificate, beside plain HTTP. It is used if the user
// has not configured HTTPS, because some clients send their token only over HTTPS.
type autoHTTPS struct {
	listener net.Listener
	tls      *tls.Config
}

// listenAutoHTTPS opens the listener. It returns nil if that is disabled or fails.
func listenAutoHTTPS(cfg Config) (*autoHTTPS, error) {
	if cfg.SelfSignedHTTPS == "" || cfg.TokenFile == "" {
		return nil, nil
	}
	if cfg.SelfSignedHTTPS == cfg.HTTP || cfg.SelfSignedHTTPS == cfg.GatewayHTTP {
		// Ports would return the same socket, and each connection would get either protocol at random.
		return nil, fmt.Errorf("%s is already in use for HTTP", cfg.SelfSignedHTTPS)
	}
	file := filepath.Join(filepath.Dir(cfg.TokenFile), "https.pem")
	err := ensureCertificate(file, cfg.Access.Hosts)
	var o autoHTTPS
	if err == nil {
		o.tls, err = certs.ServerConfig(certs.Files{Certificate: file, Key: file}, tls.VersionTLS12, cfg.Log)
	}
	if err == nil {
		o.listener, err = cfg.Ports.listen(cfg.SelfSignedHTTPS)
	}
	if err != nil {
		return nil, err
	}
	return &o, nil
}

// ensureCertificate creates this host's self-signed certificate if it does not exist. It is valid for the
// given names and the host's current addresses. It is never replaced, because clients may have pinned it.
func ensureCertificate(file string, names []string) error {
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("cannot determine the host name: %w", err)
	}
	addresses, _, err := listenerHosts("[::]:0")
	if err != nil {
		return err
	}
	text, err := certs.SelfSigned(host, time.Now(), slices.Concat(names, addresses, []string{"127.0.0.1", "::1"})...)
	if err != nil {
		return err
	}
	return atomicfile.Write(file, text)
}

// serveIfOpen serves the listener, if there is one.
func (o *autoHTTPS) serveIfOpen(ctx context.Context, g *errgroup.Group, cfg Config, h http.Handler, endStreams func()) {
	if o != nil {
		cfg.Ready = nil
		serve(ctx, g, cfg, o.listener, o.tls, h, endStreams)
	}
}

// close closes a listener that was never served.
func (o *autoHTTPS) close() error {
	if o == nil {
		return nil
	}
	return o.listener.Close()
}

// redirectPythonClient redirects the Python client from HTTP to HTTPS if it must authenticate. Other clients are
// not redirected, because most of them reject a self-signed certificate. The Python client is recognized by its
// first request: it asks for the version, without a User-Agent and without accepting compression.
func (o *autoHTTPS) redirectPythonClient(plain http.Handler) http.Handler {
	if o == nil {
		return plain
	}
	_, port, _ := net.SplitHostPort(o.listener.Addr().String())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		looksLikePython := r.UserAgent() == "" && r.Header.Get("Accept-Encoding") == "identity"
		if r.URL.Path == "/v1/controller/version" && looksLikePython && r.Header.Get(headerFrom) == "" {
			w = challengeRedirector{w, r, port}
		}
		plain.ServeHTTP(w, r)
	})
}

// challengeRedirector turns a response that asks for credentials into a redirect. A standby knows only from the
// leader's response whether credentials are needed.
type challengeRedirector struct {
	http.ResponseWriter
	request *http.Request
	port    string
}

func (c challengeRedirector) WriteHeader(status int) {
	if status == http.StatusOK && c.Header().Get("WWW-Authenticate") == "" {
		c.ResponseWriter.WriteHeader(status)
		return
	}
	redirect(c.ResponseWriter, c.request, c.port)
}

func (c challengeRedirector) Unwrap() http.ResponseWriter { return c.ResponseWriter }
