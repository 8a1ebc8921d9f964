// Package physical lists the unused block devices of a node and plans device pools (volume groups, thin pools
// and ZFS pools) on them.
//
// Invariant: a plan touches only devices that appear to be completely empty. The user must clear anything
// that is on a device, even if it looks like a leftover. The tools' own checks apply in addition to this one.
package physical

import (
	"context"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// minDeviceBytes is the size of the smallest device that is listed.
const minDeviceBytes = 1 << 30

// majorDRBD is the major device number of DRBD.
const majorDRBD = "147"

// Disk is one block device of a node.
type Disk struct {
	Path       string
	KernelName string
	SizeBytes  int64
	Rotational bool
	Model      string
	Serial     string
	WWN        string
	// Children are the paths of the devices directly on top of the disk, such as partitions.
	Children []string
	// UnsuitableReasons lists the reasons why this type of device cannot be used for a pool, and Contents
	// describes what is already on it. Both are empty for an unused disk.
	UnsuitableReasons []string
	Contents          []string
}

// IsUnused reports whether a pool may be created on the disk.
func (d Disk) IsUnused() bool { return len(d.UnsuitableReasons)+len(d.Contents) == 0 }

// ToAPI returns the API representation of the disk.
func (d Disk) ToAPI() v1.PhysicalStorageNode {
	return v1.PhysicalStorageNode{Size: d.SizeBytes, Rotational: d.Rotational, Device: d.Path,
		Model: d.Model, Serial: d.Serial, WWN: d.WWN}
}

// ListUnused returns the unused block devices.
func ListUnused(ctx context.Context, h hostio.Host) ([]Disk, error) {
	disks, err := scan(ctx, h)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(disks, func(d Disk) bool { return !d.IsUnused() }), nil
}

// unsuitableReasons returns the reasons why a device cannot be used for a pool, regardless of its content.
func unsuitableReasons(n lsblkEntry) []string {
	var reasons []string
	major, _, _ := strings.Cut(n.MajMin, ":")
	switch {
	case major == majorDRBD || strings.HasPrefix(n.KName, "drbd"):
		reasons = append(reasons, "it is a DRBD device")
	case n.Parent != "":
		reasons = append(reasons, fmt.Sprintf("it is on top of %s; specify an entire device", n.Parent))
	case n.Type != "disk":
		reasons = append(reasons, fmt.Sprintf("it is of type %s", n.Type))
	case isVirtualDisk(n.KName):
		reasons = append(reasons, "it is a RAM disk, a network device or a ZFS volume")
	}
	if n.Size < minDeviceBytes {
		reasons = append(reasons, fmt.Sprintf("it has %d bytes, but at least %d are required",
			n.Size, int64(minDeviceBytes)))
	}
	if n.ReadOnly {
		reasons = append(reasons, "it is read-only")
	}
	return reasons
}

// contentsOf describes what is on a device.
func contentsOf(n lsblkEntry, children []string) []string {
	var contents []string
	if n.Mountpoint != "" {
		contents = append(contents, "it is mounted on "+n.Mountpoint)
	}
	if len(children) > 0 {
		contents = append(contents, "used by "+strings.Join(children, ", "))
	}
	if n.FSType != "" {
		contents = append(contents, "it has the signature "+n.FSType)
	}
	if n.PTType != "" {
		contents = append(contents, "it has a partition table of type "+n.PTType)
	}
	return contents
}

// isVirtualDisk reports whether a device is virtual although lsblk reports it as a disk.
func isVirtualDisk(kname string) bool {
	for _, p := range []string{"zram", "ram", "nbd", "zd", "loop", "md", "dm-", "bcache", "sr", "fd"} {
		rest, found := strings.CutPrefix(kname, p)
		numbered := rest != "" && rest[0] >= '0' && rest[0] <= '9'
		if found && numbered {
			return true
		}
	}
	return false
}
