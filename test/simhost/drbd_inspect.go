package simhost

import (
	"maps"
	"slices"
)

// Running returns the sorted names of the resources in the machine's kernel.
func (d *DRBD) Running() (out []string) {
	d.m.do(func() { out = slices.Sorted(maps.Keys(d.res)) })
	return out
}

// DiskView is the kernel state of one volume on a machine.
type DiskView struct {
	// Path is the device path; empty if the volume is not in the kernel.
	Path string
	// Disk is the state of the local disk.
	Disk string
	// Data is the user data mark on the local disk, regardless of the peers' data. It is empty for a diskless
	// volume.
	Data string
	// Quorum is set if the volume has quorum.
	Quorum bool
	// Differs is set if an online verification would find differences, because space that held DRBD's
	// metadata has become data without a resync.
	Differs bool
	// Primary is set if the resource is Primary on this node.
	Primary bool
}

// Inspect returns the kernel state of a volume.
func (d *DRBD) Inspect(resource string, volume int) (out DiskView) {
	d.m.do(func() {
		r := d.res[resource]
		if r == nil || r.vols[volume] == nil {
			return
		}
		v := r.vols[volume]
		out = DiskView{Path: v.dev.Path, Disk: v.disk, Quorum: v.quorum, Primary: r.role() == rolePrimary}
		if v.md != nil {
			out.Data, out.Differs = v.lowerContent().Get(MarkData), v.md.DiffersAtKiB > 0
		}
	})
	return out
}

// Mappings returns the sorted names of the machine's open LUKS containers.
func (l *LUKS) Mappings() (out []string) {
	l.m.do(func() { out = slices.Sorted(maps.Keys(l.open)) })
	return out
}
