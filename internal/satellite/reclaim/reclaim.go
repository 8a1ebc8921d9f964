// Package reclaim is the space model of the trash on a node. It decides how much of a pool counts as free, and which
// disks are purged when live data needs their space. It is pure; the agent scans and executes.
package reclaim

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Disk is a disk in the trash as a scan found it. Its UsedKiB is the best known value.
type Disk struct {
	link.TrashDisk
	Pool provider.Pool
	// Found lists the devices that have both their name in the trash and their ownership tag.
	Found []provider.ObservedDevice
	// Problem is why the disk cannot be purged now, or "". The space of such a disk is not free.
	Problem string
}

func (d Disk) isPurgeable() bool { return len(d.Found) > 0 && d.Problem == "" }

// Trash is the trash in the pools of one provider, at the time of one scan.
type Trash struct {
	Provider provider.Renamer
	Pools    []provider.Pool
	Observed provider.Observation
	// Disks holds the disks of each readable pool, oldest first.
	Disks []Disk
}

// candidates returns the disks whose destruction frees space for a pool.
func (t Trash) candidates(p provider.Pool) (out []Disk) {
	if st, ok := t.Observed.Pools[p.Name]; !ok || st.DeleteErr() != nil {
		return nil
	}
	for _, d := range t.Disks {
		if d.isPurgeable() && t.Provider.SharesSpace(p, d.Pool, t.Observed) {
			out = append(out, d)
		}
	}
	return out
}

// AsFree returns the observation as it would be without the trash. Reports, and therefore all decisions of the
// controller, use this view.
func (t Trash) AsFree() provider.Observation {
	out := t.Observed
	out.Pools = maps.Clone(out.Pools)
	for _, p := range t.Pools {
		st := out.Pools[p.Name]
		st.TrashKiB = t.reclaimableKiB(p)
		if st.TrashKiB == 0 {
			continue
		}
		s := &st.Space
		s.FreeKiB += st.TrashKiB
		s.TotalKiB = max(s.TotalKiB, s.FreeKiB) // the capacity of a ZFS dataset excludes what its siblings use
		if s.DataPercent > 0 {
			s.DataPercent = 100 * float64(s.TotalKiB-s.FreeKiB) / float64(s.TotalKiB)
		}
		out.Pools[p.Name] = st
	}
	return out
}

// reclaimableKiB estimates what a purge of everything would free. The tools count a shared block once for each
// volume, so the sum is limited by the usage that live volumes do not explain.
func (t Trash) reclaimableKiB(p provider.Pool) int64 {
	var exclusive, shared, elsewhere int64
	for _, d := range t.candidates(p) {
		switch isShared := d.SharesBlocks && isThin(d.Pool); {
		case d.Pool.Name == p.Name && isShared:
			shared += d.UsedKiB
		case d.Pool.Name == p.Name:
			exclusive += d.UsedKiB
		case !isShared:
			elsewhere += d.UsedKiB
		}
	}
	if exclusive+shared+elsewhere == 0 {
		return 0
	}
	space, live := t.Observed.Pools[p.Name].Space, t.liveUsage(p)
	used := space.TotalKiB - space.FreeKiB
	own := exclusive + min(shared, max(used-live.allocatedKiB-exclusive, 0))
	kib := elsewhere + min(own, max(used-live.largestKiB, 0))
	if p.Kind == v1.ProviderKindFile {
		kib -= (kib + 1023) / 1024 // a new image needs that for its extent tree
	}
	return kib
}

type usage struct{ allocatedKiB, largestKiB, unallocatedKiB, writableKiB int64 }

func (t Trash) liveUsage(p provider.Pool) (u usage) {
	inTrash := map[string]bool{}
	for _, d := range t.Disks {
		for _, device := range d.Found {
			inTrash[device.UUID] = true
		}
	}
	for _, device := range t.Observed.Devices[p.Name] {
		if device.UUID == "" || inTrash[device.UUID] {
			continue
		}
		u.allocatedKiB += device.AllocatedKiB
		u.largestKiB = max(u.largestKiB, device.AllocatedKiB)
		if device.Path != "" {
			u.writableKiB += device.SizeKiB
			u.unallocatedKiB += max(device.SizeKiB-device.AllocatedKiB, 0)
		}
	}
	return u
}

func isThin(p provider.Pool) bool { return capability.Of(p.Kind).Has(capability.Thin) }

// AtRisk returns the pools in which writes, which the satellite cannot delay, may need the space of the trash.
func (t Trash) AtRisk() []provider.Pool {
	return slices.DeleteFunc(slices.Clone(t.Pools), func(p provider.Pool) bool {
		return !isThin(p) || len(t.candidates(p)) == 0
	})
}

// PollInterval returns the time, at most longest, after which the usage of the pools at risk must be read again.
func (t Trash) PollInterval(longest time.Duration) time.Duration {
	// Writers of 4 GiB/s then leave half of the free space for the time that the purge takes.
	const kibPerMillisecond = 8 << 10
	interval := longest
	for _, p := range t.AtRisk() {
		freeKiB, shortest := t.Observed.Pools[p.Name].Space.FreeKiB, time.Second
		// A full LVM thin pool holds writes for a minute. Other pools fail them at once.
		if p.Kind != v1.ProviderKindLvmThin && t.liveUsage(p).writableKiB > freeKiB {
			shortest = 50 * time.Millisecond
		}
		interval = min(interval, max(time.Duration(freeKiB/kibPerMillisecond)*time.Millisecond, shortest))
	}
	return interval
}

// missingKiB returns how much a thin pool must free to be safe; it is not positive if the pool is safe.
func (t Trash) missingKiB(p provider.Pool) int64 {
	s := t.Observed.Pools[p.Name].Space
	const limit = capability.TrashLimitPercent
	missing := capability.TrashHeadroomKiB(s.TotalKiB, t.liveUsage(p).unallocatedKiB) - s.FreeKiB
	if s.MetaPercent > limit {
		// Metadata is roughly proportional to data.
		missing = max(missing, 1, int64(float64(s.TotalKiB-s.FreeKiB)*(1-limit/s.MetaPercent)))
	}
	return missing
}

// Due returns the next disks to purge without a request for space. writer is the resource group that is filling the
// pools, or "". The caller must scan and ask again afterwards.
func (t Trash) Due(writer string) []Disk {
	for _, p := range t.AtRisk() {
		if missing := t.missingKiB(p); missing > 0 {
			return choose(t.candidates(p), missing, writer)
		}
	}
	if e, ok := t.Provider.(provider.Extender); ok {
		for _, shortage := range e.ExtensionShortages(t.Pools, t.Observed) {
			if disks := t.For(shortage, writer); len(disks) > 0 {
				return disks
			}
		}
	}
	// A few at a time, so that a shortage does not wait for a long list of expired entries.
	const batch = 8
	requested := slices.DeleteFunc(slices.Clone(t.Disks), func(d Disk) bool { return !d.Purge || !d.isPurgeable() })
	return requested[:min(len(requested), batch)]
}

// IsShort reports whether a pool is about to get space from the trash, and must not be extended yet.
func (t Trash) IsShort(p provider.Pool) bool {
	return isThin(p) && len(t.candidates(p)) > 0 && t.missingKiB(p) > 0
}

// For returns the disks to purge for a request of a resource group. It returns none if the request would fail anyway.
func (t Trash) For(shortage provider.ShortageError, group string) []Disk {
	i := slices.IndexFunc(t.Pools, func(p provider.Pool) bool { return p.Name == shortage.Pool })
	if i < 0 {
		return nil
	}
	disks := t.candidates(t.Pools[i])
	if TotalKiB(disks) < shortage.MissingKiB {
		return nil
	}
	return choose(disks, shortage.MissingKiB, group)
}

// TotalKiB returns the space that disks occupy.
func TotalKiB(disks []Disk) (kib int64) {
	for _, d := range disks {
		kib += d.UsedKiB
	}
	return kib
}

// choose returns the least valuable disks that free needKiB, at least one, and the largest first.
func choose(disks []Disk, needKiB int64, group string) []Disk {
	class := func(d Disk) int {
		switch {
		case d.Purge:
			return 0
		case d.Group == group:
			return 1
		}
		return 2
	}
	slices.SortStableFunc(disks, func(a, b Disk) int { return cmp.Or(class(a)-class(b), int(a.Rank-b.Rank)) })
	surplus := -needKiB
	for i, d := range disks {
		surplus += d.UsedKiB
		if surplus >= 0 {
			disks = disks[:i+1]
			break
		}
	}
	// The last disk may be so large that earlier disks can stay.
	for i := len(disks) - 2; i >= 0; i-- {
		if disks[i].UsedKiB <= surplus {
			surplus -= disks[i].UsedKiB
			disks = slices.Delete(disks, i, i+1)
		}
	}
	slices.SortStableFunc(disks, func(a, b Disk) int { return cmp.Compare(b.UsedKiB, a.UsedKiB) })
	return disks
}
