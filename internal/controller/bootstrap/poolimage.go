package bootstrap

import (
	"context"
	"fmt"
	"strings"
)

// A file pool needs reflinks for snapshots of volumes that are in use. If the host's file system has none, the
// pool gets an XFS file system in an image.
//
// The image is allocated in full. A sparse one would promise space that the host may not have, and XFS shuts down
// if a write fails. If the image is not mounted, the satellite refuses the pool, because it has recorded the
// pool's mount point.
const (
	poolImage = filePoolDir + ".img"
	// poolUnit has the name that systemd derives from filePoolDir.
	poolUnit                 = `var-lib-holdfast\x2dpool.mount`
	minImageMiB, maxImageMiB = 1 << 10, 20 << 10
)

const poolUnitText = `[Unit]
Description=Holdfast storage pool
Before=holdfast-satellite.service

[Mount]
What=` + poolImage + `
Where=` + filePoolDir + `
Type=xfs
Options=loop,nofail,nodev,nosuid

[Install]
WantedBy=holdfast-satellite.service
`

// poolProbeScript is the part of probeScript that concerns the storage pool.
const poolProbeScript = `
d=` + filePoolDir + `; test -d $d || d=/var/lib
echo "free=$(df --output=avail -BM $d | tail -n 1 | tr -dc 0-9)"
case $(stat -f -c %T $d) in
btrfs) echo reflink=yes ;;
xfs) if ! xfs_info "$(stat -c %m $d)" 2>/dev/null | grep -q reflink=0; then echo reflink=yes; fi ;;
esac
if mountpoint -q ` + filePoolDir + `; then echo mounted=yes; fi
if [ -e ` + poolImage + ` ]; then echo image=yes; fi
if command -v mkfs.xfs >/dev/null; then echo mkfs=yes; fi
if grep -qw xfs /proc/filesystems || modprobe -qn xfs 2>/dev/null; then echo xfs=yes; fi
if grep -qw device-mapper /proc/misc || modprobe -qn dm-mod 2>/dev/null; then echo dm=yes; fi
if [ -b "$(losetup -f 2>/dev/null)" ]; then echo loop=yes; fi`

// createImageScript gives the image its name only once it is complete, so an existing image is never formatted.
// Without -K, mkfs would make it sparse.
const createImageScript = `umask 077; f=` + poolImage + `
test ! -e $f || exit 0
trap 'rm -f $f.new' EXIT
rm -f $f.new; fallocate -l "$1"MiB $f.new
mkfs.xfs -q -K -m reflink=1 $f.new
fallocate -l "$1"MiB $f.new; sync $f.new; ln $f.new $f; sync /var/lib`

const (
	prepareMountScript = `mountpoint -q ` + filePoolDir + ` || install -d -m 700 ` + filePoolDir + "\n"
	mountImageScript   = `mountpoint -q ` + filePoolDir + ` || mount -t xfs -o loop,nodev,nosuid ` + poolImage + " " +
		filePoolDir + "\n"
	enableImageScript = `u=/etc/systemd/system/$1
test -e "$u" || { cat >"$u.new"; sync "$u.new"; mv "$u.new" "$u"; systemctl daemon-reload; }
systemctl enable -q --now "$1"
`
	protectPoolScript = "chmod 700 " + filePoolDir
)

// imageMiB returns the size of the image that a host's new pool needs, or 0 if it needs none. Hosts that are added
// later get an image if the first has one, because every replica takes part in a snapshot.
func (in *Installer) imageMiB(h *host) int64 {
	hasPlace := len(h.devices) > 0 || h.hasReflinks || h.hasImage || h.hasPoolFiles || h.hasPoolMount
	if hasPlace || (!in.Local && !in.first().hasImage) {
		return 0
	}
	return max(minImageMiB, min(maxImageMiB, h.freeMiB/2>>10<<10))
}

// imageProblem checks that a host can create its image.
func (in *Installer) imageProblem(h *host) string {
	const why = "its file system has no reflinks, so the pool needs an XFS image, but "
	switch {
	case h.hasImage && h.marker == "":
		return poolImage + " holds the pool of another cluster; move it away"
	case h.hasImage && h.hasPoolFiles && !h.hasPoolMount:
		return "mounting " + poolImage + " would hide the files in " + filePoolDir + "; move them away"
	case in.imageMiB(h) == 0 || h.report.Cluster != "":
		return ""
	case !h.hasMkfsXFS:
		return why + "mkfs.xfs is missing; install the package xfsprogs, or use --device"
	case !h.hasXFS:
		return why + "the kernel has no XFS; install the kernel's modules, or use --device"
	case h.freeMiB < 2*minImageMiB:
		return fmt.Sprintf("%sonly %d MiB are free in /var/lib; free %d MiB, or use --device",
			why, h.freeMiB, 2*minImageMiB-h.freeMiB)
	}
	return ""
}

// prepareFilePool creates the directory of a new file pool.
func (in *Installer) prepareFilePool(ctx context.Context, h *host) error {
	if size := in.imageMiB(h); size > 0 {
		if _, err := in.run(ctx, h, createImageScript, nil, fmt.Sprint(size)); err != nil {
			return err
		}
		h.hasImage = true
	}
	if h.hasImage {
		return in.mountImage(ctx, h)
	}
	_, err := in.run(ctx, h, "install -d -m 700 "+filePoolDir, nil)
	return err
}

// mountImage mounts a host's image, if it has one. With systemd, it is also mounted at boot.
func (in *Installer) mountImage(ctx context.Context, h *host) error {
	if !h.hasImage {
		return nil
	}
	mount := mountImageScript
	if h.hasSystemd {
		mount = enableImageScript
	}
	_, err := in.run(ctx, h, prepareMountScript+mount+protectPoolScript, []byte(poolUnitText), poolUnit)
	return err
}

// describePool says what the installation does about a host's storage pool.
func (in *Installer) describePool(h *host) string {
	switch devices := strings.Join(h.devices, ", "); {
	case in.imageMiB(h) > 0:
		return fmt.Sprintf("reserve %d GiB in %s, an XFS image with reflinks", in.imageMiB(h)>>10, poolImage)
	case len(h.devices) == 0:
		return "files in " + filePoolDir + " (for evaluation; use --device in production)"
	case h.report.PoolExists:
		return "keep the pool on " + devices
	default:
		return "format " + devices + " as an LVM thin pool"
	}
}
