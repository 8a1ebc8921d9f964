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

// The daemon locks one of these files for as long as it runs, with the cluster's certificates or with the user's. That
// shows also in another container.
const (
	lockFile    = "tlshd.lock"
	ownLockFile = "tlshd-own.lock"
)

// Probe inspects the daemons of this network namespace. dir is the satellite's state directory.
func Probe(dir string) (d Daemons, err error) {
	// Ours must not be mistaken for another one if it starts or ends in between.
	wasRunning, hadOwn := isLocked(dir, lockFile), isLocked(dir, ownLockFile)
	if d.Listening, err = handshake.CountListeners(); err != nil && !errors.Is(err, handshake.ErrNoService) {
		return d, err
	}
	d.IsOursRunning = wasRunning || isLocked(dir, lockFile)
	d.HasOwnCertificates = hadOwn || isLocked(dir, ownLockFile)
	return d, nil
}

func isLocked(dir, name string) bool {
	f, err := os.Open(filepath.Join(dir, name))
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
	lock, err := takeLock(dir, lockFile)
	if err != nil {
		return err
	}
	defer lock.Close()
	return serve(ctx, host, files, log)
}

func takeLock(dir, name string) (*os.File, error) {
	lock, err := os.OpenFile(filepath.Join(dir, name), os.O_CREATE|os.O_RDWR, 0o600)
	if err == nil {
		if err = unix.Flock(int(lock.Fd()), unix.LOCK_EX); err == nil {
			return lock, nil
		}
		_ = lock.Close() // nothing has been written
	}
	return nil, fmt.Errorf("cannot lock %s in %s: %w", name, dir, err)
}

// ServeOwnCertificates is the daemon, with the user's files ca.crt, tls.crt and tls.key in dir. The satellite with the
// state directory stateDir leaves it alone. It returns only an error.
func ServeOwnCertificates(ctx context.Context, host hostio.Host, stateDir, dir string, log *slog.Logger) error {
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
	// Before the satellite's first start, the directory may be missing. Handshakes matter more than the lock.
	_ = os.MkdirAll(stateDir, 0o700)
	if lock, err := takeLock(stateDir, ownLockFile); err != nil {
		log.Warn("the satellite will report this daemon as foreign", "error", err)
	} else {
		defer lock.Close()
	}
	return serve(ctx, host, files, log)
}

// serve does not give way to other daemons, because any user can pose as one. The satellite reports that there are two.
func serve(ctx context.Context, host hostio.Host, files *handshake.Credentials, log *slog.Logger) error {
	// They may be built in, or be loaded by another container.
	_, _ = host.Run(ctx, hostio.Command("modprobe", "--all", "--quiet", "tls", "handshake"))
	return handshake.Serve(ctx, files, log)
}
