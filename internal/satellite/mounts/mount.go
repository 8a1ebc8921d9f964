package mounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/platform/atomicfile"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Mount mounts e.Device on e.Dir and records the entry. It reports whether it has created the file system. Repeating
// it is harmless. Warnings and hints about slow steps go to notes.
func (t Table) Mount(ctx context.Context, e Entry, notes io.Writer) (formatted bool, err error) {
	e.Boot = t.Boot
	if err := os.MkdirAll(t.Dir, 0o700); err != nil {
		return false, err
	}
	// The lock is not held while the volume is read, which can take minutes.
	isMounted, err := t.check(ctx, e)
	if err == nil && !isMounted {
		formatted, err = t.ensureFileSystem(ctx, e, notes)
	}
	if err != nil {
		return formatted, err
	}
	lock, err := t.lock(true)
	if err != nil {
		return formatted, err
	}
	defer lock.Close()
	if isMounted, err = t.check(ctx, e); err == nil && !isMounted {
		if err = os.MkdirAll(e.Dir, 0o755); err == nil {
			err = t.mount(ctx, e)
		}
	}
	if err != nil {
		return formatted, err
	}
	if err := t.put(e); err != nil {
		return formatted, fmt.Errorf("the volume is mounted, but will not be after a boot: %w; repeat the command", err)
	}
	// The satellite does this too, but reports a failure only later, as an alert.
	return formatted, t.growAfterMount(ctx, e, !isMounted, notes)
}

// check returns an error if the volume or the directory is taken. It reports whether the mount exists already.
func (t Table) check(ctx context.Context, e Entry) (isMounted bool, err error) {
	mounts, err := t.mounts(ctx)
	entries, tableErr := t.entries()
	if err := errors.Join(err, tableErr); err != nil {
		return false, err
	}
	for _, other := range entries {
		if other.Dir == e.Dir && other.key() != e.key() {
			return false, fmt.Errorf("%s is the mount point of the volume '%s'; choose another directory, or run "+
				"'holdfast volume unmount %s'", e.Dir, other.Resource, other.name())
		}
	}
	if mounts.shows(e.Device, e.Dir) {
		return true, nil
	}
	if dirs := mounts.dirsOf(e.Device); len(dirs) > 0 {
		return false, fmt.Errorf("the volume is already mounted on %[1]s; use it there, or run 'umount %[1]s'", dirs[0])
	}
	if m, ok := mounts.on(e.Dir); ok {
		return false, fmt.Errorf("%s is already mounted on %s; choose another directory", m.Source, e.Dir)
	}
	return false, checkEmpty(e.Dir)
}

// checkEmpty accepts a directory that is empty or missing.
func checkEmpty(dir string) error {
	files, err := os.ReadDir(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return fmt.Errorf("%w; choose an empty or a new directory", err)
	case len(files) > 0:
		return fmt.Errorf("the volume would hide the files in %s; choose an empty or a new directory", dir)
	}
	return nil
}

// mount mounts the file system that is on the device.
func (t Table) mount(ctx context.Context, e Entry) error {
	kind, err := t.fileSystem(ctx, e)
	if err != nil {
		return err
	}
	// With _netdev, systemd unmounts before it stops the network, which DRBD needs for the last writes.
	options := "_netdev"
	if kind == xfs {
		options += ",nouuid" // a clone has the same UUID as its source
	}
	// Without --rw, mount would silently fall back to read-only.
	c := hostio.Command("mount", "--rw", "--types", kind, "--options", options, "--source", e.Device, "--target", e.Dir)
	c.Timeout = slowTimeout
	if _, err := hostio.RunChecked(ctx, t.Host, c); err != nil {
		return fmt.Errorf("%w; see 'dmesg' and 'holdfast explain resource %s'", err, e.Resource)
	}
	return nil
}

// Unmount unmounts the volume that is named by e.Resource and e.Number, if necessary, and removes its entry. It
// returns that entry.
func (t Table) Unmount(ctx context.Context, e Entry) (Entry, error) {
	unknown := fmt.Errorf("'%s' was not mounted on this host with 'holdfast volume mount'; run the command on the "+
		"node where 'holdfast volume list' shows it in use, or use umount", e.name())
	lock, err := t.lock(true)
	if errors.Is(err, fs.ErrNotExist) {
		return e, unknown
	}
	if err != nil {
		return e, err
	}
	defer lock.Close()
	entries, err := t.entries()
	i := slices.IndexFunc(entries, func(other Entry) bool { return other.key() == e.key() })
	if i < 0 {
		return e, errors.Join(cmp.Or(explainDirectory(e.Resource, entries), unknown), err)
	}
	e = entries[i]
	if err := t.unmount(ctx, e); err != nil {
		return e, err
	}
	return e, atomicfile.Remove(t.path(e))
}

func (t Table) unmount(ctx context.Context, e Entry) error {
	mounts, err := t.mounts(ctx)
	// After a boot, the recorded device may belong to another volume.
	if err != nil || e.Boot != t.Boot || !slices.Contains(mounts.dirsOf(e.Device), e.Dir) {
		return err
	}
	if m, _ := mounts.on(e.Dir); !mounts.shows(e.Device, e.Dir) {
		return fmt.Errorf("%s is mounted over the volume; run 'umount %s' first", m.Source, e.Dir)
	}
	c := hostio.Command("umount", "--", e.Dir)
	c.Timeout = slowTimeout
	if _, err := hostio.RunChecked(ctx, t.Host, c); err != nil {
		return fmt.Errorf("%w; stop the processes that use it, which 'fuser -vm %s' lists", err, e.Dir)
	}
	return nil
}

// explainDirectory returns an error if the user has named a mount point instead of its volume.
func explainDirectory(word string, entries []Entry) error {
	dir, err := filepath.Abs(word)
	i := slices.IndexFunc(entries, func(e Entry) bool { return e.Dir == resolve(dir) })
	if err != nil || i < 0 {
		return nil
	}
	command := "holdfast volume unmount " + entries[i].Resource
	if entries[i].Number != 0 {
		command += fmt.Sprint(" --volume-number ", entries[i].Number)
	}
	return fmt.Errorf("%s is a directory; name its volume: '%s'", word, command)
}
