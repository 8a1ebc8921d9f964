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

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// lockFile is locked for as long as Holdfast's daemon runs. That shows also in another container.
const lockFile = "tlshd.lock"

// Probe inspects the daemons of this network namespace. dir is the satellite's state directory.
func Probe(dir string) (d Daemons, err error) {
	// Ours must not be mistaken for another one if it starts or ends in between.
	wasRunning := isLocked(dir)
	if d.Listening, err = countListeners(); err != nil && !errors.Is(err, errNoService) {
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

// Become replaces the process with tlshd as soon as dir has a configuration and no other daemon runs. It returns only
// an error.
func Become(ctx context.Context, host hostio.Host, dir string, log *slog.Logger) error {
	// They may be built in, or be loaded by another container.
	_, _ = host.Run(ctx, hostio.Command("modprobe", "--all", "--quiet", "tls", "handshake"))
	path := filepath.Join(dir, configFile)
	for logged := ""; ; time.Sleep(pollInterval) {
		reason := whyWait(path)
		if reason == "" {
			break
		}
		if reason != logged {
			log.Info("waiting to start tlshd", "reason", reason)
			logged = reason
		}
	}
	// tlshd inherits the descriptor, and with it the lock.
	fd, err := unix.Open(filepath.Join(dir, lockFile), unix.O_CREAT|unix.O_RDWR, 0o600)
	if err == nil {
		err = unix.Flock(fd, unix.LOCK_EX)
	}
	if err != nil {
		return fmt.Errorf("cannot lock %s in %s: %w", lockFile, dir, err)
	}
	argv := []string{"env", "tlshd", "-s", "-c", path} // env searches the PATH
	return fmt.Errorf("cannot run tlshd: %w", unix.Exec("/usr/bin/env", argv, os.Environ()))
}

func whyWait(configPath string) string {
	if _, err := os.Stat(configPath); err != nil {
		return "the satellite has not configured it"
	}
	switch n, err := countListeners(); {
	case errors.Is(err, errNoService):
		return err.Error()
	case n > 0:
		return "another tlshd is running"
	}
	return "" // another error must not prevent reconnects, and the satellite reports it
}
