package simhost

import (
	"maps"
	"slices"
)

// ResourceNames returns the sorted names of the resources in the machine's kernel.
func (d *DRBD) ResourceNames() (out []string) {
	d.m.withLock(func() { out = slices.Sorted(maps.Keys(d.res)) })
	return out
}

// DiskView is the kernel state of one volume on a machine.
type DiskView struct {
	// Path is the device path; empty if the volume is not in the kernel.
	Path string
	// Disk is the state of the local disk.
	Disk string
	// Data is the user data (KeyUserData) on the local disk, regardless of the peers' data. It is empty for a
	// diskless volume.
	Data string
	// HasQuorum is set if the volume has quorum.
	HasQuorum bool
	// HasUnsyncedArea is set if the volume has grown over DRBD's old metadata without a resync. That area
	// differs between the nodes, so an online verification would find differences.
	HasUnsyncedArea bool
	// Primary is set if the resource is Primary on this node.
	Primary bool
}

// Inspect returns the kernel state of a volume.
func (d *DRBD) Inspect(resource string, volume int) (out DiskView) {
	d.m.withLock(func() {
		r := d.res[resource]
		if r == nil || r.vols[volume] == nil {
			return
		}
		v := r.vols[volume]
		out = DiskView{Path: v.dev.Path, Disk: v.disk, HasQuorum: v.quorum, Primary: r.role() == rolePrimary}
		if v.md != nil {
			out.Data, out.HasUnsyncedArea = v.lowerContent().Get(KeyUserData), v.md.DiffersAtKiB > 0
		}
	})
	return out
}

// OpenContainers returns the sorted names of the machine's open LUKS containers.
func (l *LUKS) OpenContainers() (out []string) {
	l.m.withLock(func() { out = slices.Sorted(maps.Keys(l.open)) })
	return out
}
