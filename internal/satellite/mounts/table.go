// Package mounts makes volumes usable on this host. It implements the satellite's part of 'holdfast volume mount'
// and 'holdfast volume unmount', mounts those volumes again after a boot, grows their file systems, and maintains
// a stable link to every device.
//
// The mounts are not in /etc/fstab, because a volume may be locked, deleted or in use on another node at boot, and
// because its clones have the same file system UUID.
//
// Invariants:
//   - A volume is formatted only by the command, and only if all of its bytes have been read as zeros.
//   - After a boot, only the volume with the recorded UUID is mounted, and only once.
package mounts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Entry records that a volume belongs on a directory.
type Entry struct {
	Resource string `json:"resource"`
	Number   int    `json:"volume"`
	// UUID is that of the volume of this host's replica. A later volume with the same name has another.
	UUID string `json:"uuid"`
	Dir  string `json:"directory"`
	// AtBoot is false if the host cannot know without a controller whether another host uses the volume.
	AtBoot bool `json:"at_boot"`
	// Boot is the last boot in which the entry was handled, and Device the volume's device in that boot.
	Boot   string `json:"boot"`
	Device string `json:"device"`
	// HidesFiles is set if the directory was not empty when the volume was mounted after that boot.
	HidesFiles bool `json:"hides_files,omitempty"`
}

func (e Entry) key() string { return fmt.Sprintf("%s.%d", strings.ToLower(e.Resource), e.Number) }

// name returns the volume as the commands take it.
func (e Entry) name() string {
	if e.Number == 0 {
		return e.Resource
	}
	return fmt.Sprintf("%s --volume-number %d", e.Resource, e.Number)
}

// Table stores the entries of a host, one in each file. The commands and the satellite share it.
type Table struct {
	Dir  string
	Host hostio.Host
	// Boot identifies the current boot.
	Boot string
}

// NewTable returns the table in a satellite's state directory.
func NewTable(stateDir string, h hostio.Host) (Table, error) {
	id, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	stat, statErr := os.ReadFile("/proc/1/stat")
	// The start time of process 1, which is field 22, also changes when a container restarts.
	const startTime = 22 - 3
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if err != nil || len(fields) <= startTime {
		return Table{}, fmt.Errorf("cannot identify the current boot: %w", errors.Join(err, statErr))
	}
	boot := strings.TrimSpace(string(id)) + "/" + fields[startTime]
	return Table{Dir: filepath.Join(stateDir, "mounts"), Host: h, Boot: boot}, nil
}

func (t Table) path(e Entry) string { return filepath.Join(t.Dir, e.key()+".json") }

// entries returns the entries that can be read, even with an error. A directory precedes those within it.
func (t Table) entries() (out []Entry, errs error) {
	files, err := os.ReadDir(t.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for _, f := range files {
		if filepath.Ext(f.Name()) != ".json" {
			continue
		}
		var e Entry
		path := filepath.Join(t.Dir, f.Name())
		data, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(data, &e)
		}
		if err != nil {
			errs = errors.Join(errs, fmt.Errorf("cannot read %s (%w); remove that file", path, err))
			continue
		}
		out = append(out, e)
	}
	slices.SortFunc(out, func(a, b Entry) int { return strings.Compare(a.Dir, b.Dir) })
	return out, errs
}

func (t Table) put(e Entry) error {
	data, err := json.Marshal(e)
	if err != nil {
		return err
	}
	return atomicfile.Write(t.path(e), data)
}

// lock excludes other processes until the result is closed. Without wait, it may fail with syscall.EAGAIN.
func (t Table) lock(wait bool) (*os.File, error) {
	f, err := os.Open(t.Dir)
	if err != nil {
		return nil, err
	}
	if err := flock(f, wait); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// mountList holds the mounted file systems, oldest first.
type mountList []hostio.Mount

func (t Table) mounts(ctx context.Context) (mountList, error) { return hostio.Mounts(ctx, t.Host) }

// on returns the mount that is visible on a directory.
func (l mountList) on(dir string) (hostio.Mount, bool) {
	for _, m := range slices.Backward(l) {
		if m.Dir == dir {
			return m, true
		}
	}
	return hostio.Mount{}, false
}

// dirsOf returns the directories on which a device is mounted.
func (l mountList) dirsOf(device string) (out []string) {
	device = resolve(device)
	for _, m := range l {
		if filepath.IsAbs(m.Source) && resolve(m.Source) == device {
			out = append(out, m.Dir)
		}
	}
	return out
}

// shows reports whether a device is the one that is visible on a directory.
func (l mountList) shows(device, dir string) bool {
	m, ok := l.on(dir)
	return ok && resolve(m.Source) == resolve(device)
}

// resolve follows the symbolic links in the part of a path that exists.
func resolve(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(resolve(parent), filepath.Base(path))
	}
	return path
}
