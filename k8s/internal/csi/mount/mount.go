// Package mount is the port to a node's mounts, and the plan of commands that a mount
// takes.
//
// Invariant: nothing here makes a file system. The storage controller has made it; a
// device without one is an error, because it may hold data.
package mount

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Request is a volume that shall be at a path.
type Request struct {
	Device, Target string
	// FS is the file system; empty for the raw device.
	FS       string
	Options  []string
	ReadOnly bool
	// Staged is a path at which the file system is mounted already; Target then gets a bind mount of it.
	Staged string
	// XFSCommands are given to xfs_io after the mount, separated by ';'.
	XFSCommands string
}

// Usage is how full a mounted volume is; for a raw device only Bytes is known.
type Usage struct {
	Bytes, BytesUsed, BytesFree    int64
	Inodes, InodesUsed, InodesFree int64
	Raw                            bool
}

// Mounter changes what is mounted on the node.
type Mounter interface {
	// Targets are the paths at which a device is mounted or shown.
	Targets(device string) ([]string, error)
	// Source is the device at a path, "" if nothing is mounted there.
	Source(target string) (string, error)
	Mount(ctx context.Context, r Request) error
	// MountNFS mounts what a server has.
	MountNFS(ctx context.Context, n NFS) error
	// Unmount also removes the path, and first what is mounted below it; that it is not there is no
	// error.
	Unmount(ctx context.Context, target string) error
	// Grow makes the file system at a path as large as its device.
	Grow(ctx context.Context, target string) error
	Usage(target string) (Usage, error)
}

// command is a program with its arguments; codes are the exit codes that are fine.
type command struct {
	args  []string
	codes []int
}

// observed is the state of a device before it is mounted.
type observed struct {
	// inUse reports that it is mounted elsewhere on the node.
	inUse bool
	// larger reports that it has grown beyond its ext file system.
	larger bool
	// dirty reports that its journal has to be replayed. Only read-only mounts need to know.
	dirty bool
}

// mounting returns the commands that mount a file system. An ext4 that is smaller than its device
// grows before it is mounted, which needs no kernel privilege.
func mounting(r Request, o observed) ([]command, error) {
	if strings.HasPrefix(r.Device, "-") || strings.HasPrefix(r.Target, "-") || strings.HasPrefix(r.Staged, "-") {
		return nil, fmt.Errorf("the paths %q, %q and %q must be absolute", r.Device, r.Target, r.Staged)
	}
	if r.Staged != "" {
		bind := "bind"
		if r.ReadOnly {
			bind = "bind,ro"
		}
		return []command{{args: []string{"mount", "-o", bind, r.Staged, r.Target}}}, nil
	}
	opts := append([]string{"_netdev"}, r.Options...)
	if r.FS == "xfs" {
		opts = append(opts, "nouuid") // a clone has the identity of its source
	}
	mount := func(access string, more ...string) command {
		return command{args: []string{"mount", "-t", r.FS, "-o", strings.Join(slices.Concat(opts, more), ","), access, r.Device, r.Target}}
	}
	var out []command
	if r.ReadOnly {
		// The kernel cannot replay a journal on a read-only mount of DRBD, which stays Secondary.
		if o.dirty {
			out = replay(r, mount("-w"))
		}
		return append(out, mount("-r", "ro", "norecovery")), nil
	}
	if strings.HasPrefix(r.FS, "ext") && !o.inUse {
		check := []string{"e2fsck", "-p", r.Device}
		if o.larger {
			check = []string{"e2fsck", "-f", "-p", r.Device}
		}
		out = append(out, command{args: check, codes: []int{0, 1}})
		if o.larger {
			out = append(out, command{args: []string{"resize2fs", r.Device}})
		}
	}
	return append(out, mount("-w")), nil
}

// replay returns the commands that apply the journal of an unmounted file system. Only the kernel can do that for XFS.
func replay(r Request, writableMount command) []command {
	if r.FS == "xfs" {
		return []command{writableMount, {args: []string{"umount", r.Target}}}
	}
	return []command{{args: []string{"e2fsck", "-p", r.Device}, codes: []int{0, 1}}}
}

// xfsSetting matches the commands of xfs_io that set an attribute of the mounted folder. Other commands
// open and write any file or device of the node.
var xfsSetting = regexp.MustCompile(`^(extsize|cowextsize|chattr|chproj)( +[-+]?[A-Za-z0-9]+)+$`)

// XFSSettings splits commands for xfs_io at ';', and refuses those that are no settings.
func XFSSettings(commands string) ([]string, error) {
	var out []string
	for c := range strings.SplitSeq(commands, ";") {
		if c = strings.TrimSpace(c); c == "" {
			continue
		}
		if !xfsSetting.MatchString(c) {
			return nil, fmt.Errorf("%q is not run after a mount; use extsize, cowextsize, chattr or chproj, such as \"extsize 2m\"", c)
		}
		out = append(out, c)
	}
	return out, nil
}

// growing is the command that grows a mounted file system.
func growing(fs, device, target string) (command, error) {
	switch fs {
	case "xfs":
		return command{args: []string{"xfs_growfs", "-d", target}}, nil
	case "ext2", "ext3", "ext4":
		return command{args: []string{"resize2fs", device}}, nil
	}
	return command{}, fmt.Errorf("the file system %s at %s cannot be grown", fs, target)
}
