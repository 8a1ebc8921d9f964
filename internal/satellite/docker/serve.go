package docker

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/client"
)

// LoadConfig reads the driver's configuration file, which may be missing, and creates the API client.
// node is the node's name unless the file sets another. The caller sets Host, Root and Log.
func LoadConfig(file, node string, getenv func(string) string) (Config, error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Config{}, err
	}
	s, err := ParseSettings(string(text), getenv)
	if err != nil {
		return Config{}, fmt.Errorf("%s: %w", file, err)
	}
	trust, err := clientTLS(s)
	if err != nil {
		return Config{}, fmt.Errorf("%s: %w", file, err)
	}
	if own, err := os.ReadFile(cmp.Or(getenv(client.TokenFileEnv), client.TokenFile)); err == nil && s.Token == "" {
		s.Token = client.ParseToken(own)
	}
	api, err := client.New(client.Config{Controllers: s.Controllers, User: s.User, Password: s.Password, Token: s.Token, TLS: trust, UserAgent: "holdfast-satellite"})
	return Config{API: api, Node: cmp.Or(s.Node, node), Defaults: s.Volumes}, err
}

// clientTLS checks the controller's certificate where an authority is given, as the command line
// does: clusters use certificates of their own making.
func clientTLS(s Settings) (*tls.Config, error) {
	out := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: s.CAFile == ""} //nolint:gosec // see above
	if s.CAFile != "" {
		pem, err := os.ReadFile(s.CAFile)
		if err != nil {
			return nil, err
		}
		out.RootCAs = x509.NewCertPool()
		if !out.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s holds no certificate in PEM form", s.CAFile)
		}
	}
	if s.CertificateFile != "" {
		own, err := tls.LoadX509KeyPair(s.CertificateFile, cmp.Or(s.KeyFile, s.CertificateFile))
		if err != nil {
			return nil, err
		}
		out.Certificates = []tls.Certificate{own}
	}
	return out, nil
}

// Serve listens at a socket that root alone can use.
func Serve(ctx context.Context, cfg Config, socket string) error {
	for _, dir := range []string{filepath.Dir(socket), cfg.Root} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	// One that an earlier run has left would keep this one from listening.
	if err := os.Remove(socket); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	l, err := net.Listen("unix", socket)
	if err != nil {
		return err
	}
	if err := os.Chmod(socket, 0o600); err != nil {
		return errors.Join(err, l.Close())
	}
	srv := &http.Server{Handler: New(cfg).Handler(), ReadHeaderTimeout: time.Minute}
	go func() {
		<-ctx.Done()
		// What was begun, such as a mount, comes to its end.
		_ = srv.Shutdown(context.WithoutCancel(ctx))
	}()
	cfg.Log.Info("serving volumes to Docker", "driver", strings.TrimSuffix(filepath.Base(socket), ".sock"), "node", cfg.Node)
	if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
