package mount

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"
)

// Host is the Mounter for the local host.
type Host struct{}

// Targets implements Mounter.
func (Host) Targets(device string) ([]string, error) {
	id, err := deviceNumber(device)
	if err != nil {
		return nil, err
	}
	all, err := mountinfo.GetMounts(nil)
	if err != nil {
		return nil, fmt.Errorf("cannot read the mount table: %w", err)
	}
	var out []string
	for _, m := range all {
		if isMountOf(m, id) {
			out = append(out, m.Mountpoint)
		}
	}
	return out, nil
}

// isMountOf reports whether a mount belongs to a device, either as its file system or as a bind mount of the
// device node.
func isMountOf(m *mountinfo.Info, id uint64) bool {
	if unix.Mkdev(uint32(m.Major), uint32(m.Minor)) == id {
		return true
	}
	if (m.FSType != "devtmpfs" && m.FSType != "tmpfs") || m.Root == "/" {
		return false
	}
	raw, err := deviceNumber(m.Mountpoint)
	return err == nil && raw == id
}

// deviceNumber returns the device number of a block device.
func deviceNumber(path string) (uint64, error) {
	var st unix.Stat_t
	if err := unix.Stat(path, &st); err != nil {
		return 0, fmt.Errorf("cannot stat %s: %w", path, err)
	}
	if st.Mode&unix.S_IFMT != unix.S_IFBLK {
		return 0, fmt.Errorf("%s is not a block device", path)
	}
	return uint64(st.Rdev), nil //nolint:unconvert // its type differs between architectures
}

func mountAt(target string) (*mountinfo.Info, error) {
	all, err := mountinfo.GetMounts(mountinfo.SingleEntryFilter(target))
	if err != nil {
		return nil, fmt.Errorf("cannot read the mount table: %w", err)
	}
	if len(all) == 0 {
		return nil, nil
	}
	return all[0], nil
}

// Source implements Mounter.
func (Host) Source(target string) (string, error) {
	m, err := mountAt(target)
	if err != nil || m == nil {
		return "", err
	}
	if _, err := deviceNumber(target); err == nil {
		return target, nil // a raw device
	}
	return m.Source, nil
}

// Mount implements Mounter.
func (h Host) Mount(ctx context.Context, r Request) error {
	o, err := h.inspectDevice(ctx, r)
	if err != nil {
		return err
	}
	if !r.ReadOnly || o.needsReplay {
		if err := clearReadOnly(r.Device); err != nil {
			return err
		}
	}
	if r.FS == "" {
		return h.bind(ctx, r)
	}
	if err := os.MkdirAll(r.Target, 0o750); err != nil {
		return fmt.Errorf("cannot create the mount point: %w", err)
	}
	settings, err := XFSSettings(r.XFSCommands)
	if err != nil {
		return fmt.Errorf("postMountXfsOpts: %w", err)
	}
	steps, err := mountCommands(r, o)
	if err != nil {
		return err
	}
	for _, c := range steps {
		if err := execute(ctx, c); err != nil {
			return err
		}
	}
	if r.FS != "xfs" || r.ReadOnly || r.StagingPath != "" {
		return nil
	}
	return h.finishXFSMount(ctx, r.Target, settings)
}

func (h Host) inspectDevice(ctx context.Context, r Request) (deviceState, error) {
	targets, err := h.Targets(r.Device)
	o := deviceState{inUse: len(targets) > 0}
	switch {
	case err != nil, r.FS == "", o.inUse: // nothing more to inspect
	case r.ReadOnly:
		o.needsReplay, err = needsReplay(ctx, r.FS, r.Device)
	default:
		o.needsGrow, err = needsGrow(r.Device)
	}
	return o, err
}

func (h Host) finishXFSMount(ctx context.Context, target string, settings []string) error {
	if err := h.Grow(ctx, target); err != nil {
		return err
	}
	for _, c := range settings {
		if err := execute(ctx, command{args: []string{"xfs_io", "-c", c, target}}); err != nil {
			return err
		}
	}
	return nil
}

// bind bind-mounts a raw device onto a file.
func (Host) bind(ctx context.Context, r Request) error {
	if err := os.MkdirAll(filepath.Dir(r.Target), 0o750); err != nil {
		return fmt.Errorf("cannot create the parent directory of the mount point: %w", err)
	}
	f, err := os.OpenFile(r.Target, os.O_CREATE, 0o640)
	if err != nil {
		return fmt.Errorf("cannot create the mount point: %w", err)
	}
	if err := f.Close(); err != nil {
		return fmt.Errorf("cannot create the mount point: %w", err)
	}
	return execute(ctx, command{args: []string{"mount", "--bind", r.Device, r.Target}})
}

// clearReadOnly clears the read-only flag that an earlier read-only use left on a device.
func clearReadOnly(device string) error {
	f, err := os.Open(device)
	if err != nil {
		return fmt.Errorf("cannot open the device: %w", err)
	}
	defer f.Close()
	if err := unix.IoctlSetPointerInt(int(f.Fd()), unix.BLKROSET, 0); err != nil && !errors.Is(err, unix.EACCES) {
		return fmt.Errorf("cannot make %s writable: %w", device, err)
	}
	return nil
}

// needsGrow reports whether an ext file system is smaller than its device by at least 64 KiB, the largest
// block size.
func needsGrow(device string) (bool, error) {
	sb, size, err := readSuperblock(device)
	have := extSizeBytes(sb)
	return have > 0 && size-have >= 64<<10, err
}

// readSuperblock returns the bytes at the offset of an ext superblock, and the size of the device in bytes.
func readSuperblock(device string) (sb []byte, size int64, err error) {
	f, err := os.Open(device)
	if err != nil {
		return nil, 0, fmt.Errorf("cannot open the device: %w", err)
	}
	defer f.Close()
	sb = make([]byte, extSuperblockLength)
	if _, err := f.ReadAt(sb, extSuperblockOffset); err != nil {
		return nil, 0, fmt.Errorf("cannot read the superblock on %s: %w", device, err)
	}
	if size, err = f.Seek(0, 2); err != nil {
		return nil, 0, fmt.Errorf("cannot get the size of %s: %w", device, err)
	}
	return sb, size, nil
}

// Unmount implements Mounter.
func (h Host) Unmount(ctx context.Context, target string) error {
	submounts, err := mountinfo.GetMounts(func(m *mountinfo.Info) (skip, stop bool) {
		return !strings.HasPrefix(m.Mountpoint, target+"/"), false
	})
	if err != nil {
		return fmt.Errorf("cannot read the mount table: %w", err)
	}
	if len(submounts) > 0 {
		if err := h.Unmount(ctx, submounts[len(submounts)-1].Mountpoint); err != nil {
			return err
		}
		return h.Unmount(ctx, target)
	}
	for {
		m, err := mountAt(target)
		if err != nil {
			return err
		}
		if m == nil {
			break
		}
		if err := execute(ctx, command{args: []string{"umount", target}}); err != nil {
			return err
		}
	}
	// This removes only an empty directory, or the file onto which a raw device was bind-mounted.
	if err := os.Remove(target); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("cannot remove the mount point: %w", err)
	}
	return nil
}

// Grow implements Mounter.
func (Host) Grow(ctx context.Context, target string) error {
	m, err := mountAt(target)
	if err != nil {
		return err
	}
	if m == nil {
		return fmt.Errorf("nothing is mounted at %s", target)
	}
	if _, err := deviceNumber(target); err == nil {
		return nil // a raw device already has its new size
	}
	if strings.HasPrefix(m.FSType, "ext") {
		if larger, err := needsGrow(m.Source); err != nil || !larger {
			return err
		}
	}
	c, err := growCommand(m.FSType, m.Source, target)
	if err != nil {
		return err
	}
	return execute(ctx, c)
}

// Usage implements Mounter.
func (Host) Usage(target string) (Usage, error) {
	if _, err := deviceNumber(target); err == nil {
		f, err := os.Open(target)
		if err != nil {
			return Usage{}, fmt.Errorf("cannot open the device: %w", err)
		}
		defer f.Close()
		size, err := f.Seek(0, 2)
		if err != nil {
			return Usage{}, fmt.Errorf("cannot get the size of %s: %w", target, err)
		}
		return Usage{Bytes: size, Raw: true}, nil
	}
	var st unix.Statfs_t
	if err := unix.Statfs(target, &st); err != nil {
		return Usage{}, fmt.Errorf("cannot stat %s: %w", target, err)
	}
	unit := int64(st.Bsize)
	return Usage{
		Bytes:      int64(st.Blocks) * unit,
		BytesFree:  int64(st.Bavail) * unit,
		BytesUsed:  int64(st.Blocks-st.Bfree) * unit,
		Inodes:     int64(st.Files),
		InodesFree: int64(st.Ffree),
		InodesUsed: int64(st.Files - st.Ffree),
	}, nil
}

// execute runs a command to completion, even if ctx is canceled. Interrupting the repair or resize of a file
// system could destroy it.
func execute(ctx context.Context, c command) error {
	out, err := exec.CommandContext(context.WithoutCancel(ctx), c.args[0], c.args[1:]...).CombinedOutput()
	var exit *exec.ExitError
	if errors.As(err, &exit) && slices.Contains(c.okCodes, exit.ExitCode()) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("%s: %w: %s", strings.Join(c.args, " "), err, strings.TrimSpace(string(out)))
	}
	return nil
}
