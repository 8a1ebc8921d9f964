package tlshd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-storage/holdfast/internal/satellite/tlshd/handshake"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// lockFile is locked for as long as the daemon runs with the cluster's certificates. That shows also in another
// container.
const lockFile = "tlshd.lock"

// Probe inspects the daemons of this network namespace. dir is the satellite's state directory.
func Probe(dir string) (d Daemons, err error) {
	// Ours must not be mistaken for another one if it starts or ends in between.
	wasRunning := isLocked(dir)
	if d.Listening, err = handshake.CountListeners(); err != nil && !errors.Is(err, handshake.ErrNoService) {
		return d, err
	}
	d.IsOursRunning = wasRunning || isLocked(dir)
	return d, nil
}

func isLocked(dir string) bool {
	f, err := os.Open(filepath.Join(dir, lockFile))
	if err != nil {
		return false
	}
	defer f.Close()
	return errors.Is(unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB), unix.EWOULDBLOCK)
}

// Serve is the daemon, with the files that the satellite writes to its state directory dir. It returns only an error.
func Serve(ctx context.Context, host hostio.Host, dir string, log *slog.Logger) error {
	files := handshake.Files{Certificate: filepath.Join(dir, certificateFile), Key: filepath.Join(dir, keyFile),
		Trust: filepath.Join(dir, trustFile)}
	awaitTurn(ctx, host, files, log)
	lock, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err == nil {
		defer lock.Close()
		err = unix.Flock(int(lock.Fd()), unix.LOCK_EX)
	}
	if err != nil {
		return fmt.Errorf("cannot lock %s in %s: %w", lockFile, dir, err)
	}
	return handshake.Serve(ctx, files, log)
}

// ServeOwnCertificates is the daemon, with the user's files ca.crt, tls.crt and tls.key in dir. To the satellite, it is
// an administrator's daemon. It returns only an error.
func ServeOwnCertificates(ctx context.Context, host hostio.Host, dir string, log *slog.Logger) error {
	files := handshake.Files{Certificate: filepath.Join(dir, "tls.crt"), Key: filepath.Join(dir, "tls.key"),
		Trust: filepath.Join(dir, "ca.crt")}
	for _, path := range []string{files.Trust, files.Certificate, files.Key} {
		if _, err := os.Stat(path); err != nil {
			return fmt.Errorf("the directory needs the files ca.crt, tls.crt and tls.key: %w", err)
		}
	}
	awaitTurn(ctx, host, files, log)
	return handshake.Serve(ctx, files, log)
}

// awaitTurn waits until there is a certificate and no other daemon runs.
func awaitTurn(ctx context.Context, host hostio.Host, files handshake.Files, log *slog.Logger) {
	// They may be built in, or be loaded by another container.
	_, _ = host.Run(ctx, hostio.Command("modprobe", "--all", "--quiet", "tls", "handshake"))
	for logged := ""; ctx.Err() == nil; time.Sleep(pollInterval) {
		reason := whyWait(files.Certificate)
		if reason == "" {
			log.Info("performing TLS handshakes", "certificate", files.Certificate)
			return
		}
		if reason != logged {
			log.Info("waiting to perform TLS handshakes", "reason", reason)
			logged = reason
		}
	}
}

func whyWait(certificatePath string) string {
	if _, err := os.Stat(certificatePath); err != nil {
		return "the satellite has provided no certificate"
	}
	switch n, err := handshake.CountListeners(); {
	case errors.Is(err, handshake.ErrNoService):
		return err.Error()
	case n > 0:
		return "another tlshd is running"
	}
	return "" // another error must not prevent reconnects, and the satellite reports it
}
