package redundancy

import (
	"cmp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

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
		free -= p.TotalKiB * (100 - placement.MaxBackgroundPercent) / 100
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

func footprintOf(w *model.World, d *model.Definition, stack []v1.LayerType) footprint {
	return footprint{placement.ResyncKiB(w, d, stack), placement.ProvisionedKiB(w, d, stack)}
}
