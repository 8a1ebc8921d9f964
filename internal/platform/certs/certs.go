// Package certs makes TLS configurations from PEM files or keystores and follows the files
// when they change, so that a renewed certificate needs no restart.
//
// Invariant: a pair that cannot be read never replaces one that works; the old
// one stays and the log says why. Private keys never reach a log or an error.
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

// Files are the PEM files of one end.
type Files struct {
	Certificate string
	Key         string
	// CA are the authorities that the other end's certificate must come from.
	CA string
}

// Source is where one end has its certificates: Files or Keystores.
type Source interface {
	load() (loaded, error)
	// paths are the files that are looked at for changes.
	paths() [3]string
}

func (f Files) paths() [3]string { return [3]string{f.Certificate, f.Key, f.CA} }

// Server makes the configuration of a listener. With a CA, clients must have a
// certificate of it.
func Server(f Source, oldest uint16, log *slog.Logger) (*tls.Config, error) {
	w, err := watch(f, log)
	if err != nil {
		return nil, err
	}
	base := &tls.Config{MinVersion: max(oldest, tls.VersionTLS12), NextProtos: []string{"h2", "http/1.1"}}
	base.GetCertificate = func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return w.now().pair, nil }
	if w.now().pool != nil {
		base.ClientAuth = tls.RequireAndVerifyClientCert
		base.ClientCAs = w.now().pool
		// Tickets of the inner configurations would not be shared, and a resumed
		// session is not checked against a changed CA.
		base.SessionTicketsDisabled = true
		base.GetConfigForClient = func(*tls.ClientHelloInfo) (*tls.Config, error) {
			c := base.Clone()
			c.GetConfigForClient = nil
			c.ClientCAs = w.now().pool
			return c, nil
		}
	}
	return base, nil
}

// Client makes the configuration of a caller that shows a certificate. The other end's must
// come from the trusted authorities; which name it bears is of no matter, as with Java's
// keystores, for hosts are known by their keys.
func Client(f Source, log *slog.Logger) (*tls.Config, error) {
	w, err := watch(f, log)
	if err != nil {
		return nil, err
	}
	if w.now().pool == nil {
		return nil, errors.New("no authorities are given that the other end's certificate must come from")
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true, VerifyConnection: w.verify,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return w.now().pair, nil }}, nil
}

// verify checks a server's certificate against the authorities.
func (w *watcher) verify(s tls.ConnectionState) error {
	o := x509.VerifyOptions{Roots: w.now().pool, Intermediates: x509.NewCertPool()}
	for _, c := range s.PeerCertificates[1:] {
		o.Intermediates.AddCert(c)
	}
	if _, err := s.PeerCertificates[0].Verify(o); err != nil {
		return fmt.Errorf("the certificate of the other end: %w", err)
	}
	return nil
}

// loaded is what the files held when they were last good.
type loaded struct {
	pair *tls.Certificate
	pool *x509.CertPool
}

// stamp tells whether a file was changed.
type stamp struct {
	mtime time.Time
	size  int64
}

type watcher struct {
	files Source
	log   *slog.Logger

	mu     sync.Mutex
	good   loaded
	stamps [3]stamp
}

func watch(f Source, log *slog.Logger) (*watcher, error) {
	w := &watcher{files: f, log: log, stamps: stampsOf(f)}
	var err error
	w.good, err = f.load()
	return w, err
}

// now is the newest good content; the files are looked at on every handshake.
func (w *watcher) now() loaded {
	w.mu.Lock()
	defer w.mu.Unlock()
	s := stampsOf(w.files)
	if s == w.stamps {
		return w.good
	}
	// Also after a failure: the same broken files are reported once.
	w.stamps = s
	fresh, err := w.files.load()
	if err != nil {
		w.log.Error("changed certificate files cannot be used; the old certificate stays", "err", err)
		return w.good
	}
	w.good = fresh
	w.log.Info("certificate files were read again", "op", w.files.paths()[0])
	return w.good
}

func stampsOf(f Source) (s [3]stamp) {
	for i, path := range f.paths() {
		// A missing file is a zero stamp; load says what is wrong.
		if info, err := os.Stat(path); err == nil {
			s[i] = stamp{info.ModTime(), info.Size()}
		}
	}
	return s
}

func (f Files) load() (loaded, error) {
	pair, err := tls.LoadX509KeyPair(f.Certificate, f.Key)
	if err != nil {
		return loaded{}, fmt.Errorf("read certificate %s and key %s: %w", f.Certificate, f.Key, err)
	}
	l := loaded{pair: &pair}
	if f.CA == "" {
		return l, nil
	}
	pem, err := os.ReadFile(f.CA)
	if err != nil {
		return loaded{}, fmt.Errorf("read certificate authorities: %w", err)
	}
	l.pool = x509.NewCertPool()
	if !l.pool.AppendCertsFromPEM(pem) {
		return loaded{}, fmt.Errorf("%s holds no certificate in PEM form", f.CA)
	}
	return l, nil
}
