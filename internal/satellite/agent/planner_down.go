package agent

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
)

// planDown plans the removal of volumes, starting at the top of the stack. A layer is planned only after all
// layers above it have released their devices.
func (w *planner) planDown() {
	if isStopping(w.spec) {
		w.planStop(w.spec.Volumes)
		return
	}
	w.planStop(w.volumesWithGoal(layer.GoalStop))
	entire := w.spec.Delete || (w.spec.Inactive && !slices.ContainsFunc(w.spec.Volumes, isCopying))
	removing, dropping := w.volumesWithGoal(layer.GoalDestroy), w.volumesWithGoal(layer.GoalDropDisk)
	if entire {
		removing, dropping = slices.Clone(w.spec.Volumes), nil
	}
	if len(removing) > 0 {
		from := w.firstLayer
		if slices.ContainsFunc(removing, w.mayHaveDisk) {
			from = 0
		}
		removing = slices.DeleteFunc(w.planLayersDown(w.layers[from:], removing, entire), func(v link.Volume) bool {
			return w.goal(&v) != layer.GoalDestroy
		})
		w.planStorageDown(removing)
	}
	if len(dropping) > 0 {
		w.planDropDisk(dropping)
	}
}

// mayHaveDisk reports whether the layers below the network layer may be up for a volume of a diskless
// replica. That happens in two cases: the replica was being converted to diskless, or it was about to get a
// new disk while its previous disk still existed.
func (w *planner) mayHaveDisk(v link.Volume) bool {
	return w.goal(&v) == layer.GoalDropDisk || (!w.isInitiator() && !w.isDiskless(v.Pool))
}

// planDropDisk plans the removal of the storage, and of the layers below the network layer, from a replica
// that becomes diskless.
func (w *planner) planDropDisk(dropping []link.Volume) {
	if !w.preview {
		dropping = slices.DeleteFunc(dropping, func(v link.Volume) bool { return !w.released[v.Number] })
	}
	if len(dropping) == 0 || (len(w.plan.steps) > 0 && !w.preview) {
		return
	}
	if dropping = w.planLayersDown(w.layers[:w.firstLayer], dropping, true); len(dropping) > 0 {
		w.planStorageDown(dropping)
	}
}

// planLayersDown takes layers down from the top and returns the volumes that all of the layers have released.
// If entire is true, no volume of the resource remains in these layers.
func (w *planner) planLayersDown(layers []scannedLayer, removing []link.Volume, entire bool) []link.Volume {
	for i, l := range slices.Backward(layers) {
		in := layer.Input{
			Resource:       &w.spec,
			Volumes:        removing,
			Down:           true,
			EntireResource: entire,
			Preview:        w.preview,
			Released:       w.releasedVolumes(l, removing),
			AssumeUp:       w.preview && w.drainLayer != "",
		}
		if i == 0 || w.isInitiator() {
			in.Lower = w.observedStorage(removing)
		}
		out, err := w.planLayer(l, in)
		if err != nil {
			if refusal, ok := apierror.As(err); ok && refusal.Code.Number() == v1.FailInUse.Number() {
				w.setInUse(true) // the refusal itself is reported only after its grace period
			}
			w.fail(err)
			return nil
		}
		if out.InUse != nil {
			w.setInUse(*out.InUse)
		}
		if out.DRBD != nil {
			w.plan.drbd = out.DRBD
		}
		w.addLayerSteps(l, out.Steps)
		w.plan.waiting = append(w.plan.waiting, out.Waiting...)
		if len(out.Goals) > 0 && w.drainLayer == "" {
			w.drainLayer = l.layer.Kind()
			w.requestGoals(out.Goals)
		}
		if slices.ContainsFunc(removing, func(v link.Volume) bool { return v.Stop }) {
			return nil
		}
		if w.preview {
			continue
		}
		if len(out.Steps) > 0 || w.drainLayer != "" {
			return nil
		}
		removing = slices.DeleteFunc(slices.Clone(removing), func(v link.Volume) bool {
			return !out.Released[v.Number]
		})
		w.recordReleased(l, removing)
		if len(removing) == 0 {
			return nil
		}
	}
	return removing
}

// planStorageDown plans the removal of the pool devices of volumes that all layers have released.
func (w *planner) planStorageDown(removing []link.Volume) {
	for _, v := range removing {
		deleted := w.planVolumeDown(v)
		rep := w.reports[v.Number]
		if w.goal(&v) == layer.GoalDropDisk {
			rep.Dropped = deleted
			continue
		}
		rep.Deleted = deleted
		if deleted {
			*rep = link.VolumeReport{Number: v.Number, Deleted: true, Trashed: v.Trash && w.isTrashed(v)}
		}
	}
}

func (w *planner) planVolumeDown(v link.Volume) bool {
	if w.isDiskless(v.Pool) && !w.isInitiator() {
		return true
	}
	devices, err := w.poolDevices(v)
	if err != nil {
		w.fail(err)
		return false
	}
	deleted := true
	for _, pd := range devices {
		pd.remove, pd.trash = true, v.Trash
		_, have, steps, err := w.planDevice(pd)
		if w.goal(&v) != layer.GoalDropDisk {
			w.recordStorage(v.Number, pd, have, false)
		}
		w.fail(err)
		w.add(steps)
		deleted = deleted && err == nil && len(steps) == 0
	}
	return deleted
}
