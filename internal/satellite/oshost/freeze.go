//go:build linux

package oshost

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"
)

// FreezeCommand is the first argument with which Freezer starts the calling binary. The binary must pass
// the remaining arguments to RunFreeze.
const FreezeCommand = "freeze-helper"

const frozenLine = "frozen\n"

// Freezer freezes mounted ext4 and XFS file systems for snapshots, in whichever mount namespace they are.
//
// The kernel never thaws automatically, and a freeze can block for as long as the device does. So each
// freeze belongs to a helper process that thaws when the caller releases it, dies or takes too long.
type Freezer struct {
	// Dir contains a record file for each device that may be frozen, so that the device can be thawed if the
	// helper is killed.
	Dir string
	// Helpers starts the helper processes.
	Helpers Helpers
}

// Freeze syncs and freezes the file system on a block device for at most limit. It returns a nil thaw
// if there is nothing to freeze. If ctx ends first, the file system is thawed as soon as the kernel allows.
func (f Freezer) Freeze(
	ctx context.Context, device string, limit time.Duration,
) (thaw func(context.Context) error, err error) {
	name, err := kernelName(device)
	if err != nil || fileSystemOf(name) == "" || isLogicalVolume(name) {
		return nil, err
	}
	p, err := f.Helpers.start(FreezeCommand, filepath.Join(f.Dir, name), limit.String())
	if err != nil {
		return nil, fmt.Errorf("cannot start the freeze helper: %w", err)
	}
	h := watchFreeze(p)
	select {
	case <-h.frozen:
		return h.release, nil
	case <-h.exited:
		return nil, h.err
	case <-ctx.Done():
		_ = h.release(ctx) // does not wait, because ctx is done
		return nil, fmt.Errorf("%s is still writing its cached data: %w", device, ctx.Err())
	}
}

// Sync writes the cached data of the file system on a block device, if one is mounted. It needs no helper, because
// it leaves nothing to undo. If ctx ends first, the kernel continues.
func (Freezer) Sync(ctx context.Context, device string) error {
	name, err := kernelName(device)
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- syncFileSystem(name) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Inspect reports whether a device has a mounted ext4 or XFS file system, and whether LVM freezes it for a snapshot.
func (Freezer) Inspect(device string) (isMounted, freezesItself bool) {
	name, err := kernelName(device)
	return err == nil && fileSystemOf(name) != "", err == nil && isLogicalVolume(name)
}

// ThawAbandoned thaws the file systems whose helper was killed. It blocks while their I/O is suspended.
func (f Freezer) ThawAbandoned() error {
	records, err := os.ReadDir(f.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, r := range records {
		err = errors.Join(err, thawRecorded(filepath.Join(f.Dir, r.Name())))
	}
	return err
}

func thawRecorded(record string) error {
	lock, err := lockRecord(record)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil // its helper is running
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	root, err := openFileSystem(filepath.Base(record))
	if err != nil {
		return err
	}
	if root == nil {
		return os.RemoveAll(record)
	}
	defer root.close()
	return root.thaw(record)
}

// freezeHelper is the state of a process that runs RunFreeze.
type freezeHelper struct {
	stdin          io.Closer
	frozen, exited chan struct{}
	// err is valid once exited is closed.
	err error
}

func watchFreeze(p helperProcess) *freezeHelper {
	h := &freezeHelper{stdin: p.stdin, frozen: make(chan struct{}), exited: make(chan struct{})}
	go func() {
		defer close(h.exited)
		if line, _ := bufio.NewReader(p.stdout).ReadString('\n'); line == frozenLine {
			close(h.frozen)
		}
		if err := p.wait(); err != nil {
			h.err = fmt.Errorf("freeze helper: %w", err)
		}
	}()
	return h
}

// release tells the helper to thaw and waits for it to exit. It may be called more than once.
func (h *freezeHelper) release(ctx context.Context) error {
	_ = h.stdin.Close() // fails if already closed
	select {
	case <-h.exited:
		return h.err
	case <-ctx.Done():
		return fmt.Errorf("failed while waiting for the thaw: %w", ctx.Err())
	}
}

// RunFreeze is the helper's side of Freezer.Freeze. Its arguments are the path of the record, whose base name
// is the kernel's name for the device, and the time limit. It thaws the file system when in is closed.
func RunFreeze(args []string, in io.Reader, out io.Writer) error {
	if len(args) != 2 {
		return errors.New("the freeze helper requires the path of its record and a time limit")
	}
	limit, err := time.ParseDuration(args[1])
	if err != nil {
		return fmt.Errorf("time limit: %w", err)
	}
	// SIGPIPE would otherwise kill the helper between freeze and thaw if the satellite has died.
	ctx, release := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT, syscall.SIGHUP,
		syscall.SIGPIPE)
	defer release()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, in) // EOF and errors both release the freeze
		cancel()
	}()
	root, err := openFileSystem(filepath.Base(args[0]))
	if root == nil {
		return err
	}
	defer root.close()
	return root.freezeUntil(ctx, args[0], func() { _, _ = io.WriteString(out, frozenLine) })
}
