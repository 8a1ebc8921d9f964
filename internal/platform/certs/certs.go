// Package certs builds TLS configurations from PEM files or Java keystores. It reloads the files when they
// change, so that renewing a certificate does not require a restart.
//
// Invariants: a key pair that cannot be loaded never replaces a working one; the error is logged instead.
// Private keys never appear in logs or errors.
package certs

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"time"
)

// Files names the PEM files of a TLS endpoint.
type Files struct {
	Certificate string
	Key         string
	// CA contains the certificate authorities that are trusted to sign the peer's certificate.
	CA string
}

// Source supplies the certificates of a TLS endpoint. It is implemented by Files and Keystores.
type Source interface {
	load() (certificates, error)
	// paths returns the files to check for changes.
	paths() [3]string
}

func (f Files) paths() [3]string { return [3]string{f.Certificate, f.Key, f.CA} }

// ServerConfig returns the TLS configuration for a listener. If the source has a CA, clients must present a
// certificate signed by it.
func ServerConfig(f Source, minVersion uint16, log *slog.Logger) (*tls.Config, error) {
	w, err := newWatcher(f, log)
	if err != nil {
		return nil, err
	}
	base := &tls.Config{MinVersion: max(minVersion, tls.VersionTLS12), NextProtos: []string{"h2", "http/1.1"}}
	base.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return w.current().pair, nil }
	if w.current().pool != nil {
		base.ClientAuth = tls.RequireAndVerifyClientCert
		base.ClientCAs = w.current().pool
		// The per-connection configurations would not share session tickets, and a resumed session is not
		// verified against a changed CA.
		base.SessionTicketsDisabled = true
		base.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			c := base.Clone()
			c.GetConfigForClient = nil
			c.ClientCAs = w.current().pool
			return c, nil
		}
	}
	return base, nil
}

// ClientConfig returns the TLS configuration for a client that presents a certificate. The server's certificate
// must be signed by a trusted CA. As with Java keystores, its host name is not verified, because hosts are
// identified by their keys.
func ClientConfig(f Source, log *slog.Logger) (*tls.Config, error) {
	w, err := newWatcher(f, log)
	if err != nil {
		return nil, err
	}
	if w.current().pool == nil {
		return nil, errors.New("no certificate authority is configured to verify the server's certificate")
	}
	return &tls.Config{
		MinVersion:         tls.VersionTLS12,
		InsecureSkipVerify: true,
		VerifyConnection:   w.verify,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return w.current().pair, nil
		},
	}, nil
}

// verify checks the server's certificate against the trusted CAs.
func (w *watcher) verify(s tls.ConnectionState) error {
	o := x509.VerifyOptions{Roots: w.current().pool, Intermediates: x509.NewCertPool()}
	for _, c := range s.PeerCertificates[1:] {
		o.Intermediates.AddCert(c)
	}
	if _, err := s.PeerCertificates[0].Verify(o); err != nil {
		return fmt.Errorf("cannot verify the server's certificate: %w", err)
	}
	return nil
}

// certificates is the parsed content of a Source.
type certificates struct {
	pair *tls.Certificate
	pool *x509.CertPool
}

// stamp holds the file attributes that are compared to detect a change.
type stamp struct {
	mtime time.Time
	size  int64
}

type watcher struct {
	files Source
	log   *slog.Logger

	mu        sync.Mutex
	lastValid certificates
	stamps    [3]stamp
}

func newWatcher(f Source, log *slog.Logger) (*watcher, error) {
	w := &watcher{files: f, log: log, stamps: stampsOf(f)}
	var err error
	w.lastValid, err = f.load()
	return w, err
}

// current returns the most recent valid certificates. It is called for every handshake and reloads the files
// if they have changed.
func (w *watcher) current() certificates {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := stampsOf(w.files)
	if s == w.stamps {
		return w.lastValid
	}
	// Update the stamps even if loading fails, so that the same invalid files are reported only once.
	w.stamps = s
	fresh, err := w.files.load()
	if err != nil {
		w.log.Error("cannot load the changed certificate files; keeping the old certificate", "err", err)
		return w.lastValid
	}
	w.lastValid = fresh
	w.log.Info("reloaded certificate files", "op", w.files.paths()[0])
	return w.lastValid
}

func stampsOf(f Source) (s [3]stamp) {
	for i, path := range f.paths() {
		// A missing file has a zero stamp; load reports the error.
		if info, err := os.Stat(path); err == nil {
			s[i] = stamp{info.ModTime(), info.Size()}
		}
	}
	return s
}

func (f Files) load() (certificates, error) {
	pair, err := tls.LoadX509KeyPair(f.Certificate, f.Key)
	if err != nil {
		return certificates{}, fmt.Errorf("cannot read certificate %s and key %s: %w", f.Certificate, f.Key, err)
	}
	l := certificates{pair: &pair}
	if f.CA == "" {
		return l, nil
	}
	pem, err := os.ReadFile(f.CA)
	if err != nil {
		return certificates{}, fmt.Errorf("cannot read certificate authorities: %w", err)
	}
	l.pool = x509.NewCertPool()
	if !l.pool.AppendCertsFromPEM(pem) {
		return certificates{}, fmt.Errorf("%s contains no PEM certificate", f.CA)
	}
	return l, nil
}
