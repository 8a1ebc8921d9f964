//go:build linux

package oshost

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// FIFREEZE and FITHAW from linux/fs.h.
const (
	ioctlFreeze = 0xc0045877
	ioctlThaw   = 0xc0045878
)

// kernelName returns the name of a block device in /sys, such as dm-3.
func kernelName(device string) (string, error) {
	var st unix.Stat_t
	if err := unix.Stat(device, &st); err != nil {
		return "", fmt.Errorf("cannot inspect %s: %w", device, err)
	}
	target, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", unix.Major(st.Rdev), unix.Minor(st.Rdev)))
	if err != nil {
		return "", fmt.Errorf("cannot inspect %s: %w", device, err)
	}
	return filepath.Base(target), nil
}

// fileSystemOf returns the type of the file system that is mounted from a device in any mount namespace, or "".
func fileSystemOf(name string) string {
	for _, kind := range []string{"ext4", "xfs"} {
		if _, err := os.Stat(filepath.Join("/sys/fs", kind, name)); err == nil {
			return kind
		}
	}
	return ""
}

// isLogicalVolume reports whether LVM owns the device. LVM freezes the file system for its snapshot, and
// fails on kernels before 6.6 if it is frozen already.
func isLogicalVolume(name string) bool {
	uuid, _ := os.ReadFile(filepath.Join("/sys/class/block", name, "dm/uuid")) // missing for other devices
	return strings.HasPrefix(string(uuid), "LVM-")
}

// superblock is an open file system, reached through a mount that is not attached to any directory.
type superblock struct{ mount, root int }

// openFileSystem opens the file system that is mounted from a device. A second mount of a device shares the
// first mount's superblock. It returns nil if the device is not mounted or is mounted read-only.
func openFileSystem(name string) (*superblock, error) {
	kind := fileSystemOf(name)
	if kind == "" {
		return nil, nil
	}
	config, err := unix.Fsopen(kind, unix.FSOPEN_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("cannot open the file system on %s (requires Linux 5.2): %w", name, err)
	}
	defer unix.Close(config)
	if err = unix.FsconfigSetString(config, "source", "/dev/"+name); err == nil {
		err = unix.FsconfigCreate(config)
	}
	if errors.Is(err, unix.EBUSY) {
		return nil, nil // the kernel refuses to change a read-only superblock
	}
	var s superblock
	if err == nil {
		s.mount, err = unix.Fsmount(config, unix.FSMOUNT_CLOEXEC, 0)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot open the file system on %s: %w", name, err)
	}
	if s.root, err = unix.Openat(s.mount, ".", unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot open the root directory on %s: %w", name, err), unix.Close(s.mount))
	}
	return &s, nil
}

func (s *superblock) close() {
	_, _ = unix.Close(s.root), unix.Close(s.mount) // nothing was written through them
}

func syncFileSystem(name string) error {
	s, err := openFileSystem(name)
	if s == nil {
		return err
	}
	defer s.close()
	return unix.Syncfs(s.root)
}

// freezeUntil keeps the file system frozen until ctx ends. The record file exists for as long as the file
// system may be frozen. onFrozen is called once the freeze has succeeded.
func (s *superblock) freezeUntil(ctx context.Context, record string, onFrozen func()) error {
	// Writers are not blocked yet, so this leaves little for the freeze to write.
	if err := unix.Syncfs(s.root); err != nil {
		return fmt.Errorf("cannot sync the file system: %w", err)
	}
	if err := errors.Join(ctx.Err(), os.MkdirAll(filepath.Dir(record), 0o700)); err != nil {
		return err
	}
	lock, err := lockRecord(record)
	if err != nil {
		return fmt.Errorf("another snapshot may be freezing the file system: %w", err)
	}
	defer lock.Close()
	switch err := unix.IoctlSetInt(s.root, ioctlFreeze, 0); {
	case errors.Is(err, unix.EBUSY):
		return os.Remove(record) // the user has frozen it, and will thaw it
	case err != nil:
		return errors.Join(fmt.Errorf("cannot freeze the file system: %w", err), os.Remove(record))
	}
	onFrozen()
	<-ctx.Done()
	return s.thaw(record)
}

func (s *superblock) thaw(record string) error {
	// EINVAL means that it is not frozen.
	if err := unix.IoctlSetInt(s.root, ioctlThaw, 0); err != nil && !errors.Is(err, unix.EINVAL) {
		return fmt.Errorf("cannot thaw the file system on %s: %w", filepath.Base(record), err)
	}
	return os.RemoveAll(record)
}

// lockRecord creates and locks a record file. If a record file is not locked, its helper process has died.
func lockRecord(record string) (*os.File, error) {
	f, err := os.OpenFile(record, os.O_CREATE|os.O_WRONLY, 0o600)
	if errors.Is(err, unix.EROFS) { // must not prevent a thaw
		f, err = os.OpenFile(record, os.O_CREATE|os.O_RDONLY, 0o600)
	}
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(fmt.Errorf("cannot lock %s: %w", record, err), f.Close())
	}
	return f, nil
}

// DeviceNumber returns the major and the minor number of a block device, without opening it.
func (*Host) DeviceNumber(path string) (number [2]uint32, ok bool) {
	var st unix.Stat_t
	if unix.Stat(path, &st) != nil || st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return number, false
	}
	return [2]uint32{unix.Major(st.Rdev), unix.Minor(st.Rdev)}, true
}
