package redundancy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// maxThinPercent is how full a move may make a thin pool. The placer allows oversubscription, but the data of a
// move arrives at once.
const maxThinPercent = 85

// locationOf returns the pool of a replica's data. It fails if the volumes are in different pools.
func locationOf(w *model.World, r *model.Resource) (model.Location, bool) {
	isElsewhere := func(v model.Volume) bool { return !strings.EqualFold(v.Pool, r.Volumes[0].Pool) }
	if len(r.Volumes) == 0 || slices.ContainsFunc(r.Volumes, isElsewhere) {
		return model.Location{}, false
	}
	p, ok := w.Pools.Get(r.Node, r.Volumes[0].Pool)
	if !ok {
		return model.Location{}, false
	}
	return p.Location(), true
}

// diskAt returns the replica of a resource that has an active disk at a location, or nil.
func diskAt(w *model.World, resource string, at model.Location) *model.Resource {
	if r, ok := w.Resources.Get(resource, at.Node); ok && replica.HasActiveDisk(r) {
		if actual, _ := locationOf(w, r); actual == at {
			return r
		}
	}
	return nil
}

func snapshotsAt(w *model.World, resource string, at model.Location) (out []*model.SnapshotDefinition) {
	for s := range w.UserSnapshots(resource) {
		if isSnapshotAt(s, at) {
			out = append(out, s)
		}
	}
	return out
}

func isSnapshotAt(s *model.SnapshotDefinition, at model.Location) bool {
	part, ok := s.OnNode(at.Node)
	return ok && part.Deleting == nil &&
		slices.ContainsFunc(part.Devices, func(d model.SnapshotDevice) bool {
			return strings.EqualFold(d.Pool, at.Pool)
		})
}

// poolProblem returns why no volume can be removed from a pool, or "". That is still possible in a full pool.
func poolProblem(w *model.World, at model.Location) string {
	st, ok := w.PoolStatus.Get(at.Node, at.Pool)
	if !ok || st.Problem == nil || st.IsFull() {
		return ""
	}
	return "storage pool " + at.String() + " is unusable: " + cmp.Or(st.Problem.Cause, st.Problem.Message)
}

func hasRoom(w *model.World, at model.Location, kib int64) bool {
	p, ok := w.Pools.Get(at.Node, at.Pool)
	return ok && fits(placement.Pool(w, p), kib)
}

func fits(p *placer.Pool, kib int64) bool {
	free := p.FreeKiB - p.PendingKiB
	if p.Thin {
		free -= p.TotalKiB * (100 - maxThinPercent) / 100
	}
	return p.CapacityKnown && kib <= free
}

// footprint is the space that a new disk of a resource needs after its resync.
type footprint struct{ thinKiB, thickKiB int64 }

func (f footprint) in(p *placer.Pool) int64 {
	if p.Thin {
		return f.thinKiB
	}
	return f.thickKiB
}

// footprintOf assumes that a thin disk becomes as large as the largest replica, any of which can be the source of
// the resync. Layers such as LUKS turn unallocated blocks into data.
func footprintOf(w *model.World, d *model.Definition, r *model.Resource) (f footprint) {
	for _, v := range r.Volumes {
		if vd, ok := d.Volume(v.Number); ok {
			f.thickKiB += max(vd.SizeKiB, model.StorageKiB(&vd, r, &v))
		}
	}
	for o := range w.Resources.Under(d.Name) {
		if o.Diskless == model.Diskful {
			f.thinKiB = max(f.thinKiB, allocatedKiB(w, o))
		}
	}
	if isPlain := len(r.Stack) == 2; !isPlain {
		f.thinKiB = f.thickKiB
	}
	return f
}

func allocatedKiB(w *model.World, r *model.Resource) (kib int64) {
	if st, ok := w.ResourceStatus.Get(r.Definition, r.Node); ok {
		for _, v := range st.Volumes {
			kib += v.AllocatedKiB
		}
	}
	return kib
}
