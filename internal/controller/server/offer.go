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
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/platform/certs"
)

// offer is HTTPS beside plain HTTP, with a certificate of this host's own, where nobody has set
// it up: some clients show their token to nobody else.
type offer struct {
	listener net.Listener
	tls      *tls.Config
}

// offerHTTPS listens on the address; nil where that is not wanted or does not work, for the
// API is there all the same.
func offerHTTPS(cfg Config) *offer {
	if cfg.OfferHTTPS == "" || cfg.TokenFile == "" {
		return nil
	}
	file := filepath.Join(filepath.Dir(cfg.TokenFile), "https.pem")
	err := ownCertificate(file)
	var o offer
	if err == nil {
		o.tls, err = certs.Server(certs.Files{Certificate: file, Key: file}, tls.VersionTLS12, cfg.Log)
	}
	if err == nil {
		o.listener, err = cfg.Ports.listen(cfg.OfferHTTPS)
	}
	if err != nil {
		cfg.Log.Warn("HTTPS is not offered; the Python client shows its token only there", "err", err)
		return nil
	}
	return &o
}

// ownCertificate makes this host's certificate where there is none yet.
func ownCertificate(file string) error {
	if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	host, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("find this host's name: %w", err)
	}
	text, err := certs.Own(host, time.Now())
	if err != nil {
		return err
	}
	return atomicfile.Write(file, text)
}

// serve answers on the offered port.
func (o *offer) serve(ctx context.Context, g *errgroup.Group, cfg Config, h http.Handler, endStreams func()) {
	if o != nil {
		cfg.Ready = nil
		serve(ctx, g, cfg, o.listener, o.tls, h, endStreams)
	}
}

// close gives the port back where nothing is served.
func (o *offer) close() error {
	if o == nil {
		return nil
	}
	return o.listener.Close()
}

// beside leads the Python client from plain HTTP to what is offered, and no other one: most
// refuse a certificate that nobody vouches for. It asks for the version before anything else,
// and says of itself only that it takes no compression.
func (o *offer) beside(plain http.Handler) http.Handler {
	if o == nil {
		return plain
	}
	_, port, _ := net.SplitHostPort(o.listener.Addr().String())
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/controller/version" && r.UserAgent() == "" && r.Header.Get("Accept-Encoding") == "identity" && r.Header.Get(headerFrom) == "" {
			sendTo(w, r, port)
			return
		}
		plain.ServeHTTP(w, r)
	})
}
