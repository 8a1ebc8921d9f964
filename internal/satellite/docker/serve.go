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
	"github.com/holdfast-storage/holdfast/internal/platform/httplimit"
)

// LoadConfig reads the driver's configuration file, which may be missing, and creates the API client. The
// parameter node is the node name unless the file overrides it. The caller must set Host, Root and Log.
func LoadConfig(file, node string, getenv func(string) string) (Config, error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Config{}, err
	}
	s, err := ParseSettings(string(text), getenv)
	if err != nil {
		return Config{}, fmt.Errorf("%s: %w", file, err)
	}
	tlsConfig, err := clientTLS(s)
	if err != nil {
		return Config{}, fmt.Errorf("%s: %w", file, err)
	}
	if tokenFile, err := os.ReadFile(cmp.Or(getenv(client.TokenFileEnv), client.TokenFile)); err == nil &&
		s.Token == "" {
		s.Token = client.ParseToken(tokenFile)
	}
	api, err := client.New(client.Config{
		Controllers: s.Controllers,
		User:        s.User,
		Password:    s.Password,
		Token:       s.Token,
		TLS:         tlsConfig,
		UserAgent:   "holdfast-satellite",
	})
	return Config{API: api, Node: cmp.Or(s.Node, node), Groups: s.Groups, Defaults: s.VolumeDefaults}, err
}

// clientTLS returns the TLS configuration for the API client. Like the CLI, it verifies the controller's
// certificate only if a CA is configured, because clusters use self-signed certificates.
func clientTLS(s Settings) (*tls.Config, error) {
	out := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: s.CAFile == ""} //nolint:gosec // see above
	if s.CAFile != "" {
		pem, err := os.ReadFile(s.CAFile)
		if err != nil {
			return nil, err
		}
		out.RootCAs = x509.NewCertPool()
		if !out.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s contains no PEM certificate", s.CAFile)
		}
	}
	if s.CertificateFile != "" {
		cert, err := tls.LoadX509KeyPair(s.CertificateFile, cmp.Or(s.KeyFile, s.CertificateFile))
		if err != nil {
			return nil, err
		}
		out.Certificates = []tls.Certificate{cert}
	}
	return out, nil
}

// Serve serves the driver on a Unix socket that only root can access.
func Serve(ctx context.Context, cfg Config, socket string) error {
	for _, dir := range []string{filepath.Dir(socket), cfg.Root} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
	}
	// A stale socket from an earlier run would make Listen fail.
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
	srv, limited := httplimit.NewServer(l, New(cfg).Handler(), time.Hour, cfg.Log)
	go func() {
		<-ctx.Done()
		// Let running operations, such as a mount, complete.
		_ = srv.Shutdown(context.WithoutCancel(ctx))
	}()
	cfg.Log.Info("serving volumes to Docker", "driver", strings.TrimSuffix(filepath.Base(socket), ".sock"),
		"node", cfg.Node)
	if err := srv.Serve(limited); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}
