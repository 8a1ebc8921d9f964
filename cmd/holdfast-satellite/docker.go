package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/platform/daemon"
	"github.com/holdfast-storage/holdfast/internal/platform/logging"
	"github.com/holdfast-storage/holdfast/internal/satellite/docker"
	"github.com/holdfast-storage/holdfast/internal/satellite/oshost"
)

// dockerCommand is the volume driver for the Docker daemon of this host.
const dockerCommand = "docker-volume"

const (
	// dockerPlugins is where the Docker daemon looks for drivers: NAME.sock is the driver NAME.
	dockerPlugins = "/run/docker/plugins"
	dockerRoot    = "/run/holdfast-docker"
)

// dockerVolume serves volumes to Docker until it is told to stop. What is mounted stays.
func dockerVolume(st daemon.Streams, args []string) int {
	words := flag.NewFlagSet(program+" "+dockerCommand, flag.ContinueOnError)
	words.SetOutput(st.Err)
	name := words.String("name", "linstor", "name of the volume driver; linbit/linstor-docker-volume takes over volumes of LINSTOR's plugin")
	file := words.String("config", "/etc/linstor/docker-volume.conf", "file with the controllers and the defaults of volumes")
	if err := words.Parse(args); err != nil {
		if errors.Is(err, flag.ErrHelp) {
			return daemon.ExitOK
		}
		return daemon.ExitUsage
	}
	if words.NArg() > 0 || !filepath.IsLocal(*name) {
		return daemon.Fail(st.Err, daemon.ExitUsage, program, fmt.Errorf("%s takes the options --name, which is a name and no path, and --config", dockerCommand))
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	cfg, err := dockerConfig(*file, os.Getenv)
	if err != nil {
		return daemon.Fail(st.Err, daemon.ExitConfig, program, err)
	}
	cfg.Log = logging.New(st.Err, logging.Resolve(logging.Format("auto"), os.Getenv("JOURNAL_STREAM"), os.Stderr), slog.LevelInfo)
	if err := serveDocker(ctx, cfg, filepath.Join(dockerPlugins, *name+".sock")); err != nil {
		return daemon.Fail(st.Err, daemon.ExitCritical, program, err)
	}
	return daemon.ExitOK
}

func dockerConfig(file string, getenv func(string) string) (docker.Config, error) {
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return docker.Config{}, err
	}
	s, err := docker.ParseSettings(string(text), getenv)
	if err != nil {
		return docker.Config{}, fmt.Errorf("%s: %w", file, err)
	}
	trust, err := dockerTLS(s)
	if err != nil {
		return docker.Config{}, fmt.Errorf("%s: %w", file, err)
	}
	if own, err := os.ReadFile(cmp.Or(getenv(client.TokenFileEnv), client.TokenFile)); err == nil && s.Token == "" {
		s.Token = client.ParseToken(own)
	}
	host, err := os.Hostname()
	if err != nil {
		return docker.Config{}, err
	}
	if set, err := load(nil); err == nil {
		host = cmp.Or(set.Node, host)
	}
	api, err := client.New(client.Config{Controllers: s.Controllers, User: s.User, Password: s.Password, Token: s.Token, TLS: trust, UserAgent: program})
	return docker.Config{API: api, Host: oshost.New(), Node: cmp.Or(s.Node, host), Root: dockerRoot, Defaults: s.Volumes}, err
}

// dockerTLS checks the controller's certificate where an authority is given, as the command line
// does: clusters use certificates of their own making.
func dockerTLS(s docker.Settings) (*tls.Config, error) {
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

// serveDocker listens at a socket that root alone can use.
func serveDocker(ctx context.Context, cfg docker.Config, socket string) error {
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
	srv := &http.Server{Handler: docker.New(cfg).Handler(), ReadHeaderTimeout: time.Minute}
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
