package mount

import (
	"errors"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// Failure implements Mounter.
func (Host) Failure(target string) (string, error) {
	m, err := mountAt(target)
	if err != nil || m == nil {
		return "", err
	}
	if m.FSType != "xfs" && !strings.HasPrefix(m.FSType, "ext") {
		return "", nil // a raw device, or NFS, where the probe would hang while the server is down
	}
	// Unlike stat, this call fails on both XFS and ext4 after a shutdown, and it changes nothing.
	_, err = unix.Getxattr(target, "user.holdfast-probe", nil)
	return failure(m, err), nil
}

// failure describes how a mounted file system has failed, given the result of reading an extended attribute.
// After an error, ext4 shuts down, marks itself emergency_ro, or makes its superblock read-only below a writable
// mount, depending on the kernel version.
func failure(m *mountinfo.Info, probeErr error) string {
	mount, superblock := strings.Split(m.Options, ","), strings.Split(m.VFSOptions, ",")
	wasRemounted := slices.Contains(mount, "rw") && slices.Contains(superblock, "ro")
	switch {
	case errors.Is(probeErr, unix.EIO), slices.Contains(superblock, "shutdown"):
		return "the file system has shut down after an error"
	case wasRemounted, slices.Contains(superblock, "emergency_ro"):
		return "the file system has become read-only after an error"
	}
	return ""
}
