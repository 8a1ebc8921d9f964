//go:build linux

package oshost

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
)

// DeviceUse describes a user of a block device other than this process, or returns "" if it finds none. It opens the
// device exclusively for a moment, which detects mounts in all namespaces.
func (*Host) DeviceUse(path string) string {
	if _, isDevice := deviceNumber(path); !isDevice {
		return ""
	}
	f, err := os.OpenFile(path, os.O_RDONLY|os.O_EXCL, 0)
	if errors.Is(err, syscall.EBUSY) {
		return path + " is mounted or open"
	}
	if err == nil {
		_ = f.Close() // read-only
	}
	if process := FindOpener(path); process != "" {
		return path + " is open in " + process
	}
	return ""
}

// probingTools matches the processes that open any device for a moment at any time, also in the satellite's own scans.
var probingTools = regexp.MustCompile(`udev|^(losetup|blkid|lsblk|lvs|vgs|pvs)\n$`)

// FindOpener names another process that has a block device open, or returns "". Hypervisors do not open their disks
// exclusively. It sees only the processes in its PID namespace, and ignores those that only probe devices.
func FindOpener(path string) string {
	device, isDevice := deviceNumber(path)
	if !isDevice {
		return ""
	}
	self, _ := os.Readlink("/proc/self")
	files, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, file := range files {
		pid := strings.Split(file, "/")[2]
		// Other files are not examined, because they may be on a file system that hangs.
		if target, _ := os.Readlink(file); pid == self || !strings.HasPrefix(target, "/dev/") {
			continue
		}
		if number, ok := deviceNumber(file); !ok || number != device {
			continue
		}
		if name, err := os.ReadFile("/proc/" + pid + "/comm"); err == nil && !probingTools.Match(name) {
			return fmt.Sprintf("process %s (%s)", pid, bytes.TrimSpace(name))
		}
	}
	return ""
}

func deviceNumber(path string) (number uint64, isBlockDevice bool) {
	var st syscall.Stat_t
	err := syscall.Stat(path, &st)
	return st.Rdev, err == nil && st.Mode&syscall.S_IFMT == syscall.S_IFBLK
}
