package drbdalloc

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// With these options, a disk that crashes forgets blocks that its day-0 bitmap should list: DRBD recovers recent writes
// from the activity log, and does not record the blocks that a repeated resync finds unchanged.
const (
	keyActivityLogUpdates = "DrbdOptions/Disk/al-updates"
	keyResyncChecksums    = "DrbdOptions/Net/csums-alg"
)

// getsDay0Bitmap reports whether the new disk v, whose Start is set, can list all its blocks that may differ from zero.
func getsDay0Bitmap(
	w, base *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume,
) bool {
	canTrack, _ := canTrackWrites(w, r.Node)
	if !canTrack || v.HotAdd != "" || isInitialSyncForced(w, d) {
		return false
	}
	if !desired.IsZeroFilled(w, r.Node, v.Pool, r.Stack) || mayHaveUsedDisk(base, r) {
		return false
	}
	isTarget := v.Start == string(drbd.StartFull)
	if v.From != nil {
		return !isTarget && hasDefaultBitmapBlocks(d, v.Number) && canSeed(w, r, v)
	}
	if !isTarget {
		return hasDefaultBitmapBlocks(d, v.Number)
	}
	// A source that has missed the removal of r's previous disk would continue the sync of that disk.
	if r.DiskRemovalCount > 0 && !areAllDisksCurrent(base, d.Name) {
		return false
	}
	return allSourcesTrackWrites(w, d, r, v.Number) && suitsSources(w, vd, r, v)
}

// CompareFirstSyncs returns the pools in which a new disk of existing data would get a day-0 sync now, and those in
// which it would get a full sync of at least one volume.
func CompareFirstSyncs(w *model.World, d *model.Definition, stack []v1.LayerType) (day0, full []model.Location) {
	for p := range w.Pools.All {
		r, exists := w.Resources.Get(d.Name, p.Node)
		if p.Diskless() || !w.Online(p.Node) || (exists && replicaMayHaveDisk(r)) {
			continue
		}
		target := &model.Resource{Definition: d.Name, Node: p.Node, Stack: stack}
		if exists {
			target.DiskRemovalCount = r.DiskRemovalCount
		}
		if slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool {
			v := model.Volume{Number: vd.Number, Pool: p.Name, Start: string(drbd.StartFull)}
			return !getsDay0Bitmap(w, w, d, vd, target, v)
		}) {
			full = append(full, p.Location())
		} else {
			day0 = append(day0, p.Location())
		}
	}
	return day0, full
}

// areAllDisksCurrent reports whether all disks of a resource are running with their current configuration.
func areAllDisksCurrent(w *model.World, name string) bool {
	for r := range w.Resources.Under(name) {
		if !replicaMayHaveDisk(r) {
			continue
		}
		st, isReported := w.ResourceStatus.Get(name, r.Node)
		isCurrent := isReported && isRunning(w, r) && st.Fingerprint == desired.Resource(w, r).Fingerprint
		if !isCurrent || st.DRBD == nil || !st.DRBD.ConfigApplied {
			return false
		}
	}
	return true
}

// isRunning reports whether the disks of r are attached, so that DRBD can update their metadata.
func isRunning(w *model.World, r *model.Resource) bool {
	st, isReported := w.ResourceStatus.Get(r.Definition, r.Node)
	attached := []string{drbd.DiskUpToDate, drbd.DiskConsistent, drbd.DiskOutdated, drbd.DiskInconsistent}
	return isReported && w.Online(r.Node) && !r.Inactive && !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vs, _ := st.Volume(v.Number)
		return !slices.Contains(attached, vs.DiskState)
	})
}

// canTrackWrites reports whether the satellite and the DRBD module of a node keep day-0 bitmaps complete.
func canTrackWrites(w *model.World, node string) (canTrack, isKnown bool) {
	st, ok := w.NodeStatus.Get(node)
	if !ok || st.Host == nil {
		return false, false
	}
	kernel := drbd.ToolsOf(st.Host.Versions).Kernel
	return st.Host.CanTrackWrites && kernel.HasReliableDay0Bitmap(), kernel.Known()
}

// fillsAlike reports whether blocks that were never written read as zeros in one pool wherever they do in the other. In
// a pool that does not zero its chunks, that depends on their size.
func fillsAlike(w *model.World, nodeA, poolA, nodeB, poolB string) bool {
	a, isAKnown := w.PoolStatus.Get(nodeA, poolA)
	b, isBKnown := w.PoolStatus.Get(nodeB, poolB)
	return isAKnown && isBKnown && a.Unzeroed == b.Unzeroed && (!a.Unzeroed || a.ChunkKiB == b.ChunkKiB)
}

// mayHaveUsedDisk reports whether storage from an earlier disk of r may be left.
func mayHaveUsedDisk(base *model.World, r *model.Resource) bool {
	old, existed := base.Resources.Get(r.Definition, r.Node)
	return existed && len(old.Volumes) > 0 && replicaMayHaveDisk(old)
}

// canSeed reports whether a node can fill the day-0 bitmap of a restored volume from the pool's allocation map.
func canSeed(w *model.World, r *model.Resource, v model.Volume) bool {
	p, _ := w.Pools.Get(r.Node, v.Pool)
	return p.Kind == v1.ProviderKindLvmThin && !HasMetaPart(v.Parts)
}

// hasDefaultBitmapBlocks reports whether drbdmeta restore-md, which starts a day-0 bitmap, can write the metadata of a
// volume. Before drbd-utils 9.35, it places the metadata as if the bitmap had the default block size.
func hasDefaultBitmapBlocks(d *model.Definition, number int) bool {
	vd, _ := d.Volume(number)
	return vd.BitmapBlockKiB == 0 || vd.BitmapBlockKiB == drbd.DefaultBitmapBlockKiB
}

// allSourcesTrackWrites reports whether every disk that could fill r has a day-0 bitmap. DRBD would not connect a disk
// that asks for one to a disk without. The bitmap needs a slot that no peer uses, not even a former one.
func allSourcesTrackWrites(w *model.World, d *model.Definition, r *model.Resource, number int) bool {
	var sources []*model.Resource
	usedSlots := 0
	for o := range w.Resources.Under(d.Name) {
		v, has := o.Volume(number)
		if !has || o.Node == r.Node || o.DRBD == nil || !replicaMayHaveDisk(o) {
			continue
		}
		usedSlots++
		if membership.IsLeaving(o) {
			continue
		}
		if !v.Day0Bitmap {
			return false
		}
		sources = append(sources, o)
	}
	for _, f := range d.DRBD.FormerPeers {
		if f.HadDisk {
			usedSlots++
		}
	}
	isFull := func(o *model.Resource) bool { return o.DRBD.PeerSlots <= usedSlots }
	return len(sources) > 0 && !slices.ContainsFunc(sources, isFull)
}

func replicaMayHaveDisk(r *model.Resource) bool {
	return r.Diskless == model.Diskful || r.Toggle != model.ToggleNone || r.MayHaveFormerDisk
}

// suitsSources reports whether the new disk v will read like its sources, and whether at most half of them is
// allocated. Beyond that, a full sync is the better choice, because it continues after a lost connection, where a day-0
// sync starts again.
func suitsSources(w *model.World, vd model.VolumeDefinition, r *model.Resource, v model.Volume) bool {
	isCompared := false
	for o := range w.Resources.Under(r.Definition) {
		source, _ := o.Volume(v.Number)
		if !source.Day0Bitmap || o.Node == r.Node {
			continue
		}
		st, isReported := w.ResourceStatus.Get(o.Definition, o.Node)
		if !isReported || !w.Online(o.Node) {
			continue
		}
		if vs, _ := st.Volume(v.Number); vs.AllocatedKiB > vd.SizeKiB/2 {
			return false
		}
		if !fillsAlike(w, r.Node, v.Pool, o.Node, source.Pool) {
			return false
		}
		isCompared = true
	}
	return isCompared
}

// ReviewDay0Bitmaps gives up the day-0 bitmaps that may no longer be complete, and the day-0 syncs that have not begun
// and would meet a disk without one. Both decisions are final.
func ReviewDay0Bitmaps(tx *model.Tx, d *model.Definition) {
	if !hasDay0Bitmaps(tx.World, d.Name) {
		return
	}
	isForfeited := isDay0NodeIDTaken(tx.World, d.Name) || usesResyncChecksums(tx.World, d)
	for _, r := range tx.Resources.AppendUnder(nil, d.Name) {
		for _, v := range r.Volumes {
			if v.Day0Bitmap && (isForfeited || hasLostDay0Bitmap(tx, d, r, v) || !keepsDay0Bitmap(tx.World, d, r, v)) {
				v.Day0Bitmap = false
				current, _ := tx.Resources.Get(d.Name, r.Node)
				putVolume(tx, current, v)
			}
		}
	}
}

// hasLostDay0Bitmap reports whether something has happened to the bitmap of a disk that existed before the transaction.
func hasLostDay0Bitmap(tx *model.Tx, d *model.Definition, r *model.Resource, v model.Volume) bool {
	old, existed := tx.Base().Resources.Get(d.Name, r.Node)
	if !existed || old.UUID != r.UUID || !replicaMayHaveDisk(old) {
		return false
	}
	oldDefinition, _ := tx.Base().Definitions.Get(d.Name)
	before, _ := oldDefinition.Volume(v.Number)
	if now, _ := d.Volume(v.Number); desired.Day0(before) != desired.Day0(now) {
		return true // its UUID is derived from that property
	}
	if st, ok := tx.ResourceStatus.Get(d.Name, r.Node); ok {
		if vs, _ := st.Volume(v.Number); vs.DRBD != nil && vs.DRBD.Day0BitmapLost {
			return true
		}
	}
	// DRBD refills the slot of a peer only if it sees that peer become diskless.
	for o := range tx.Resources.Under(d.Name) {
		if o.Toggle == model.ToggleRemoving && !isRunning(tx.World, r) {
			return true
		}
	}
	return false
}

func keepsDay0Bitmap(w *model.World, d *model.Definition, r *model.Resource, v model.Volume) bool {
	vd, isDefined := d.Volume(v.Number)
	// If its removal is canceled, the disk gets new metadata on top of whatever is left.
	if !isDefined || r.Deleting != nil || r.Toggle == model.ToggleRemoving || v.HotAdd != "" {
		return false
	}
	if canTrack, isKnown := canTrackWrites(w, r.Node); isKnown && !canTrack {
		return false
	}
	scope := w.ExtendScopeToVolume(w.AddVolumeDefinition(w.ReplicaScope(d, r), &vd), &v)
	if !prop.Bool(keyActivityLogUpdates, true, scope.DiskOptions()...) {
		return false
	}
	switch {
	case v.Created:
		return true
	case v.Start == string(drbd.StartFull):
		return v.From == nil && allSourcesTrackWrites(w, d, r, v.Number)
	}
	return desired.StartsWithDay0(vd, r, v)
}

func hasDay0Bitmaps(w *model.World, name string) bool {
	for r := range w.Resources.Under(name) {
		if slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.Day0Bitmap }) {
			return true
		}
	}
	return false
}

func isDay0NodeIDTaken(w *model.World, name string) bool {
	for r := range w.Resources.Under(name) {
		if r.DRBD != nil && r.DRBD.NodeID == drbd.Day0NodeID {
			return true
		}
	}
	d, _ := w.Definitions.Get(name)
	return slices.ContainsFunc(d.DRBD.FormerPeers, func(f model.FormerPeer) bool { return f.NodeID == drbd.Day0NodeID })
}

// usesResyncChecksums reports whether any connection of a resource may have the option.
func usesResyncChecksums(w *model.World, d *model.Definition) bool {
	if prop.FirstNonEmpty(keyResyncChecksums, w.Scope(d).DefinitionOptions()...) != "" {
		return true
	}
	for a := range w.Resources.Under(d.Name) {
		for b := range w.Resources.Under(d.Name) {
			if c, ok := w.ResourceConns.Get(d.Name, a.Node, b.Node); ok && c.Props[keyResyncChecksums] != "" {
				return true
			}
			if c, ok := w.NodeConns.Get(a.Node, b.Node); ok && c.Props[keyResyncChecksums] != "" {
				return true
			}
		}
	}
	return false
}
