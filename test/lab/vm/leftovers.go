package vm

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// namespaceOf derives the namespace's name from the cache directory, so that labs with different caches do
// not conflict and a lab can find its own leftovers.
func namespaceOf(c Config) netns { return netns("holdfast-lab-" + keyOf(c.CacheDir)[:8]) }

// ErrRunning means that another lab with the same cache directory is running.
var ErrRunning = errors.New("another lab is running with this cache directory")

func lockCache(c Config) (*os.File, error) {
	path := filepath.Join(c.CacheDir, "lock")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, fmt.Errorf("lock the cache directory: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		f.Close()
		if errors.Is(err, unix.EWOULDBLOCK) {
			return nil, fmt.Errorf("%w: %s; wait for it to finish, or set HOLDFAST_LAB_CACHE to another directory",
				ErrRunning, c.CacheDir)
		}
		return nil, fmt.Errorf("lock %s: %w", path, err)
	}
	return f, nil
}

// removeLeftovers cleans up after an earlier run that was killed. The caller holds the cache lock, which
// proves that the earlier run has ended.
func removeLeftovers(ctx context.Context, c Config) error {
	ns := namespaceOf(c)
	if err := killRecorded(runDirOf(c)); err != nil {
		return err
	}
	if ns.exists() {
		if err := killInside(ctx, ns); err != nil {
			return err
		}
		if err := ns.remove(ctx); err != nil {
			return err
		}
	}
	var stale []string
	for _, pattern := range []string{"build-*", "warm-*.tmp", "initrd-*.tmp"} {
		found, err := filepath.Glob(filepath.Join(c.CacheDir, pattern))
		if err != nil {
			return fmt.Errorf("look for leftovers: %w", err)
		}
		stale = append(stale, found...)
	}
	for _, path := range append(stale, runDirOf(c)) {
		if err := os.RemoveAll(path); err != nil {
			return fmt.Errorf("remove leftovers: %w", err)
		}
	}
	return nil
}

// killRecorded kills the processes named in the PID files. It first checks that each is still a QEMU of this
// run directory, because the PID may have been reused.
func killRecorded(runDir string) error {
	files, err := filepath.Glob(filepath.Join(runDir, "*.pid"))
	if err != nil {
		return fmt.Errorf("look for leftover processes: %w", err)
	}
	for _, path := range files {
		data, err := os.ReadFile(path)
		if err != nil {
			return fmt.Errorf("look for leftover processes: %w", err)
		}
		pid, err := strconv.Atoi(strings.TrimSpace(string(data)))
		if err != nil || pid <= 1 {
			continue
		}
		line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
		if err == nil && strings.HasPrefix(string(line), "qemu-system") && strings.Contains(string(line), runDir) {
			if err := killProcess(pid); err != nil {
				return err
			}
		}
	}
	return nil
}

// killInside kills all processes in the lab's network namespace.
func killInside(ctx context.Context, ns netns) error {
	out, err := run(ctx, "ip", "netns", "pids", string(ns))
	if err != nil {
		return fmt.Errorf("look for leftover processes: %w", err)
	}
	for word := range strings.FieldsSeq(out) {
		pid, err := strconv.Atoi(word)
		if err != nil {
			return fmt.Errorf("look for leftover processes: %w", err)
		}
		if err := killProcess(pid); err != nil {
			return err
		}
	}
	return nil
}

// killProcess kills a process and waits for it to exit.
func killProcess(pid int) error {
	fd, err := unix.PidfdOpen(pid, 0)
	if errors.Is(err, unix.ESRCH) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("open leftover process %d: %w", pid, err)
	}
	defer unix.Close(fd)
	if err := unix.PidfdSendSignal(fd, unix.SIGKILL, nil, 0); err != nil && !errors.Is(err, unix.ESRCH) {
		return fmt.Errorf("kill leftover process %d: %w", pid, err)
	}
	const timeoutMillis = 10_000
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, timeoutMillis)
		if errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil || n == 0 {
			return fmt.Errorf("leftover process %d does not exit: %w", pid, err)
		}
		return nil
	}
}

// removeDisks deletes the disk images of the VMs and keeps the logs.
func removeDisks(runDir string) error {
	var errs []error
	for _, pattern := range []string{"*.qcow2", "*.img", "*.pid"} {
		files, err := filepath.Glob(filepath.Join(runDir, pattern))
		errs = append(errs, err)
		for _, path := range files {
			errs = append(errs, os.Remove(path))
		}
	}
	return errors.Join(errs...)
}

// Clean removes the cache and the leftovers of a killed run.
func Clean(ctx context.Context, c Config) error {
	if _, err := os.Stat(c.CacheDir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	lock, err := lockCache(c)
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := removeLeftovers(ctx, c); err != nil {
		return err
	}
	// Remove only the lab's own files: the user chose the directory, and it may contain others.
	for _, pattern := range []string{"image-*", "warm-*", "initrd-*", "accel-*", "agent", "lock"} {
		files, err := filepath.Glob(filepath.Join(c.CacheDir, pattern))
		if err != nil {
			return fmt.Errorf("clean the cache: %w", err)
		}
		for _, path := range files {
			if err := os.RemoveAll(path); err != nil {
				return fmt.Errorf("clean the cache: %w", err)
			}
		}
	}
	return nil
}
