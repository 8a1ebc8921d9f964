package lifecycle

// This file decides which disk may take step 3 of hotadd.go, and for how long that disk is needed.

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// areAllDisksCutOff reports whether the online nodes have reported, and every disk among them isCutOff.
func (h *hotAdd) areAllDisksCutOff() bool {
	mayInitialize := func(r *model.Resource) bool {
		return !membership.IsDiskless(r) && h.isInService(r) && !h.isCutOff(r)
	}
	return !h.isBusy && h.onlineDisks > 0 && !slices.ContainsFunc(replica.Replicas(h.w, h.d.Name), mayInitialize)
}

// isCutOff reports whether a disk reaches too few nodes to make the volume usable, which would block the volumes that
// have data.
func (h *hotAdd) isCutOff(disk *model.Resource) bool {
	hasData := func(vd model.VolumeDefinition) bool { return vd.Initialized && vd.Deleting == nil }
	if h.disks < 2 || !slices.ContainsFunc(h.d.Volumes, hasData) {
		return false
	}
	peers := slices.DeleteFunc(replica.Replicas(h.w, h.d.Name), func(r *model.Resource) bool {
		return !h.isInService(r) || !replica.IsConnected(h.w, h.d.Name, disk.Node, r.Node)
	})
	if len(peers) == 0 {
		return true
	}
	return 1+len(slices.DeleteFunc(peers, membership.IsDiskless)) < h.neededVotes()
}

func (h *hotAdd) isInService(r *model.Resource) bool { return h.w.Online(r.Node) && !desired.IsDown(r) }

// sourceAmong prefers a Primary, so that it does not become the target of a resync.
func sourceAmong(w *model.World, disks []*model.Resource) *model.Resource {
	return disks[max(0, slices.IndexFunc(disks, func(r *model.Resource) bool { return replica.IsInUse(w, r) }))]
}

// InitializingVolume returns a new volume that the online node of r is making UpToDate, until the other disks have
// reported the result. No other disk may do that in its place, because it may already have succeeded.
func InitializingVolume(w *model.World, r *model.Resource) (number int, found bool) {
	d, exists := w.Definitions.Get(r.Definition)
	if !exists || !w.Online(r.Node) || !replica.HasActiveDisk(r) {
		return 0, false
	}
	for _, vd := range d.Volumes {
		isUnconfirmed := func(o *model.Resource) bool {
			isAttached := stageOf(o, vd.Number) == model.HotAddBlank && replica.HasActiveDisk(o)
			return isAttached && isStillBlank(w, o, vd.Number)
		}
		stage := stageOf(r, vd.Number)
		hasFinished := stage == "" && vd.Initialized
		awaitsReports := hasFinished && slices.ContainsFunc(replica.Replicas(w, d.Name), isUnconfirmed)
		if vd.Deleting == nil && (stage == model.HotAddInitialize || awaitsReports) {
			return vd.Number, true
		}
	}
	return 0, false
}
