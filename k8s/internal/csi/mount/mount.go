// Package mount defines the interface to a node's mounts, and plans the commands that a mount requires.
//
// Invariant: this package never creates a file system. The storage controller creates it. A device without a
// file system is an error, because it may hold data.
package mount

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Request describes a volume to mount at a path.
type Request struct {
	Device, Target string
	// FS is the file system type. It is empty for a raw block device.
	FS       string
	Options  []string
	ReadOnly bool
	// StagingPath is a path at which the file system is already mounted. If it is set, Target becomes a bind mount
	// of it.
	StagingPath string
	// XFSCommands are xfs_io commands, separated by ';', that run after the mount.
	XFSCommands string
}

// Usage is the space and inode usage of a mounted volume. For a raw device, only Bytes is known.
type Usage struct {
	Bytes, BytesUsed, BytesFree    int64
	Inodes, InodesUsed, InodesFree int64
	Raw                            bool
}

// Mounter inspects and changes the mounts of a node.
type Mounter interface {
	// Targets returns the paths at which a device is mounted or bind-mounted.
	Targets(device string) ([]string, error)
	// Source returns the device mounted at a path, or "" if nothing is mounted there.
	Source(target string) (string, error)
	// Failure describes why the file system at a path no longer works until it is mounted again. It returns ""
	// if the file system works, or if no local file system is mounted there.
	Failure(target string) (string, error)
	Mount(ctx context.Context, r Request) error
	// MountNFS mounts an NFS export.
	MountNFS(ctx context.Context, n NFS) error
	// Unmount unmounts a path, after any mounts below it, and removes the path. A missing path is not an
	// error.
	Unmount(ctx context.Context, target string) error
	// Grow grows the file system at a path to the size of its device.
	Grow(ctx context.Context, target string) error
	Usage(target string) (Usage, error)
}

// command is a command line. okCodes lists the exit codes that count as success.
type command struct {
	args    []string
	okCodes []int
}

// deviceState is the state of a device before it is mounted.
type deviceState struct {
	// inUse is set if the device is mounted elsewhere on the node.
	inUse bool
	// needsGrow is set if the device has grown beyond its ext file system.
	needsGrow bool
	// needsReplay is set if the journal has to be replayed. It is determined only for read-only mounts.
	needsReplay bool
}

// mountCommands returns the commands that mount a file system. An ext4 file system that is smaller than its
// device is grown before it is mounted, which requires no kernel privilege.
func mountCommands(r Request, o deviceState) ([]command, error) {
	if strings.HasPrefix(r.Device, "-") || strings.HasPrefix(r.Target, "-") || strings.HasPrefix(r.StagingPath, "-") {
		return nil, fmt.Errorf("the paths %q, %q and %q must be absolute", r.Device, r.Target, r.StagingPath)
	}
	if r.StagingPath != "" {
		bind := "bind"
		if r.ReadOnly {
			bind = "bind,ro"
		}
		return []command{{args: []string{"mount", "-o", bind, r.StagingPath, r.Target}}}, nil
	}
	opts := append([]string{"_netdev"}, r.Options...)
	if r.FS == "xfs" {
		opts = append(opts, "nouuid") // a clone has the same UUID as its source
	}
	mount := func(access string, extraOpts ...string) command {
		return command{
			args: []string{"mount", "-t", r.FS, "-o", strings.Join(slices.Concat(opts, extraOpts), ","), access,
				r.Device, r.Target},
		}
	}
	var out []command
	if r.ReadOnly {
		// With a read-only mount, DRBD stays Secondary, so the kernel cannot replay the journal. It is
		// replayed beforehand.
		if o.needsReplay {
			out = replayCommands(r, mount("-w"))
		}
		return append(out, mount("-r", "ro", "norecovery")), nil
	}
	if strings.HasPrefix(r.FS, "ext") && !o.inUse {
		check := []string{"e2fsck", "-p", r.Device}
		if o.needsGrow {
			check = []string{"e2fsck", "-f", "-p", r.Device}
		}
		out = append(out, command{args: check, okCodes: []int{0, 1}})
		if o.needsGrow {
			out = append(out, command{args: []string{"resize2fs", r.Device}})
		}
	}
	return append(out, mount("-w")), nil
}

// replayCommands returns the commands that replay the journal of an unmounted file system. For XFS, only the
// kernel can do that.
func replayCommands(r Request, writableMount command) []command {
	if r.FS == "xfs" {
		return []command{writableMount, {args: []string{"umount", r.Target}}}
	}
	return []command{{args: []string{"e2fsck", "-p", r.Device}, okCodes: []int{0, 1}}}
}

// xfsSetting matches the xfs_io commands that set an attribute of the mounted directory. Other commands could
// open and write any file or device on the node.
var xfsSetting = regexp.MustCompile(`^(extsize|cowextsize|chattr|chproj)( +[-+]?[A-Za-z0-9]+)+$`)

// XFSSettings splits a list of xfs_io commands at ';' and rejects commands that do not set an attribute.
func XFSSettings(commands string) ([]string, error) {
	var out []string
	for c := range strings.SplitSeq(commands, ";") {
		if c = strings.TrimSpace(c); c == "" {
			continue
		}
		if !xfsSetting.MatchString(c) {
			return nil, fmt.Errorf(`%q is not allowed after a mount; use extsize, cowextsize, chattr or chproj, `+
				`such as "extsize 2m"`, c)
		}
		out = append(out, c)
	}
	return out, nil
}

// growCommand returns the command that grows a mounted file system.
func growCommand(fs, device, target string) (command, error) {
	switch fs {
	case "xfs":
		return command{args: []string{"xfs_growfs", "-d", target}}, nil
	case "ext2", "ext3", "ext4":
		return command{args: []string{"resize2fs", device}}, nil
	}
	return command{}, fmt.Errorf("cannot grow the file system %s at %s", fs, target)
}
