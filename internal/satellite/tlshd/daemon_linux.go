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
	files := &handshake.Credentials{CertificatePath: filepath.Join(dir, certificateFile),
		KeyPath: filepath.Join(dir, keyFile), TrustPath: filepath.Join(dir, trustFile)}
	log.Info("starting as soon as the satellite has provided a certificate")
	for ; ctx.Err() == nil; time.Sleep(pollInterval) {
		if _, err := os.Stat(files.CertificatePath); err == nil {
			break
		}
	}
	lock, err := os.OpenFile(filepath.Join(dir, lockFile), os.O_CREATE|os.O_RDWR, 0o600)
	if err == nil {
		defer lock.Close()
		err = unix.Flock(int(lock.Fd()), unix.LOCK_EX)
	}
	if err != nil {
		return fmt.Errorf("cannot lock %s in %s: %w", lockFile, dir, err)
	}
	return serve(ctx, host, files, log)
}

// ServeOwnCertificates is the daemon, with the user's files ca.crt, tls.crt and tls.key in dir. To the satellite, it is
// an administrator's daemon. It returns only an error.
func ServeOwnCertificates(ctx context.Context, host hostio.Host, dir string, log *slog.Logger) error {
	files := &handshake.Credentials{CertificatePath: filepath.Join(dir, "tls.crt"),
		KeyPath: filepath.Join(dir, "tls.key"), TrustPath: filepath.Join(dir, "ca.crt")}
	// A daemon that runs counts as ready, and the switch to TLS would close connections that cannot return.
	hostName, err := os.Hostname()
	if err == nil {
		err = files.Check(hostName)
	}
	if err != nil {
		return err
	}
	return serve(ctx, host, files, log)
}

// serve does not give way to other daemons, because any user can pose as one. The satellite reports that there are two.
func serve(ctx context.Context, host hostio.Host, files *handshake.Credentials, log *slog.Logger) error {
	// They may be built in, or be loaded by another container.
	_, _ = host.Run(ctx, hostio.Command("modprobe", "--all", "--quiet", "tls", "handshake"))
	return handshake.Serve(ctx, files, log)
}
