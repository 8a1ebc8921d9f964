package sqlite

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// lock is the sidecar file <db>.lock. Its flock immediately excludes a second controller on the same host.
// The file records the holder and the watermark, which is the last acknowledged revision and epoch. The
// watermark is written after each commit, so it is never ahead of the database; a database that is behind it
// has lost data.
type lock struct {
	f          *os.File
	rev, epoch uint64
	// deadHolderEpoch is the epoch of a previous holder that ran on this host and must have exited, because
	// the lock was free. It is 0 if there is no such holder.
	deadHolderEpoch uint64
}

// watermark is the last revision and epoch known to have been acknowledged.
type watermark struct{ rev, epoch uint64 }

// Locking is retried, because a reader may hold the lock briefly to test whether it is free.
const (
	lockAttempts   = 10
	lockRetryDelay = 10 * time.Millisecond
)

func takeLock(path string) (*lock, error) {
	name := path + ".lock"
	f, err := os.OpenFile(name, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, inaccessibleError(path, err)
	}
	for try := 1; ; try++ {
		err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil || !errors.Is(err, unix.EWOULDBLOCK) || try == lockAttempts {
			break
		}
		time.Sleep(lockRetryDelay)
	}
	if errors.Is(err, unix.EWOULDBLOCK) {
		heldBy := lockHolder(f)
		_ = f.Close()
		return nil, inUseError(path, heldBy)
	}
	if err != nil {
		_ = f.Close()
		return nil, fmt.Errorf("cannot lock %s: %w", name, err)
	}
	l := &lock{f: f}
	mark := readWatermark(f)
	l.rev, l.epoch = mark.rev, mark.epoch
	if boot := bootID(); boot != "" && lockBootID(f) == boot {
		l.deadHolderEpoch = mark.epoch
	}
	l.save()
	return l, nil
}

func inUseError(path, heldBy string) error {
	return apierror.New(v1.FailSQL, "The database %s is in use.", path).
		Because("%s holds its lock.", heldBy).
		Fix("Stop that process first; only one controller may use a database file.").
		Wrap(store.ErrLeaseHeld)
}

// raiseWatermark raises the watermark. The file is not synced: it only has to survive the process, and an
// older watermark after a power failure is still valid.
func (l *lock) raiseWatermark(rev, epoch uint64) {
	l.rev, l.epoch = max(l.rev, rev), max(l.epoch, epoch)
	l.save()
}

func (l *lock) save() {
	var s checksummer
	text := fmt.Sprintf("rev=%020d epoch=%020d", l.rev, l.epoch)
	line := fmt.Sprintf("%s sum=%016x\n%-10d %.64s %s\n",
		text, uint64(s.meta("mark", text)), os.Getpid(), filepath.Base(os.Args[0]), bootID())
	// Failing to write the watermark only makes a later loss harder to detect.
	_, _ = l.f.WriteAt([]byte(line), 0)
}

func (l *lock) release() error { return l.f.Close() }

// readWatermark returns the watermark in a lock file, or zero if it is missing or damaged.
func readWatermark(f *os.File) watermark {
	var m watermark
	var sum uint64
	var s checksummer
	line := readLines(f)[0]
	if n, err := fmt.Sscanf(line, "rev=%d epoch=%d sum=%x", &m.rev, &m.epoch, &sum); n != 3 || err != nil {
		return watermark{}
	}
	text, _, _ := strings.Cut(line, " sum=")
	if uint64(s.meta("mark", text)) != sum {
		return watermark{}
	}
	return m
}

func lockHolder(f *os.File) string {
	fields := strings.Fields(readLines(f)[1])
	if len(fields) < 2 {
		return "Another process"
	}
	return fmt.Sprintf("Process %s (%s)", fields[0], fields[1])
}

// lockBootID returns the boot ID of the host on which the lock was last held.
func lockBootID(f *os.File) string {
	fields := strings.Fields(readLines(f)[1])
	if len(fields) < 3 {
		return ""
	}
	return fields[len(fields)-1]
}

// bootID returns an ID that identifies this host until its next reboot, or "" if it is unknown.
var bootID = sync.OnceValue(func() string {
	data, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
})

// readLines returns the lines of the lock file, padded to at least two.
func readLines(f *os.File) []string {
	buf := make([]byte, 256)
	n, _ := f.ReadAt(buf, 0)
	return append(strings.Split(string(buf[:n]), "\n"), "", "")
}

// probeLock returns the process that holds the database lock, or "" if it is free, and the watermark. It does
// not disturb the holder.
func probeLock(path string) (string, watermark) {
	f, err := os.Open(path + ".lock")
	if err != nil {
		return "", watermark{}
	}
	defer f.Close()
	if err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB); err != nil {
		return lockHolder(f), readWatermark(f)
	}
	return "", readWatermark(f)
}
