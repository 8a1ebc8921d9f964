package agent

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// isStopping reports whether an instruction stops an entire replica; see link.Volume.Stop.
func isStopping(spec link.Resource) bool {
	return spec.Inactive && slices.ContainsFunc(spec.Volumes, func(v link.Volume) bool { return v.Stop })
}

// planStop removes the devices that applications open. The rest of the stack is left alone, so that damage further
// down, for which the volumes may be deleted, is no obstacle.
func (w *planner) planStop(volumes []link.Volume) {
	switch {
	case len(volumes) == 0:
	case len(w.layers) > 0:
		w.planLayersDown(w.layers[w.firstLayer:], volumes, isStopping(w.spec))
	case w.spec.NVMe == nil: // otherwise, the storage is not a device of this node
		for _, v := range volumes {
			w.planStorageStop(v)
		}
	}
}

// planStorageStop takes those steps of a deletion that only remove the device, or makes it read-only. The next round
// finds a user who has opened it just before. A device that a scan may have missed is an error.
func (w *planner) planStorageStop(v link.Volume) {
	pd := poolDevice{volume: v.Number, pool: v.Pool, uuid: v.UUID, remove: true}
	pool, prov, obs, err := w.poolOf(pd)
	want := provider.Volume{UUID: v.UUID, Name: StorageName(w.spec.Name, "", v.Number), Props: v.Props}
	have := findDevice(obs, pool.Name, want.Name)
	if have == nil && !w.isDiskless(v.Pool) {
		state, isScanned := obs.Pools[pool.Name]
		if err == nil && !isScanned {
			err = notScannedError(pool)
		}
		w.fail(cmp.Or(err, state.DeleteErr()))
	}
	if have == nil || have.UUID != v.UUID {
		return
	}
	have = w.withHiddenUser(have)
	w.recordStorage(v.Number, pd, have, false)
	if have.Open {
		w.fail(w.inUseError(pd, have))
		return
	}
	if stopper, ok := prov.(provider.Stopper); ok {
		w.add(w.annotateStorageSteps(pd, prov, stopper.PlanStop(pool, want, have)))
		return
	}
	steps, _ := prov.PlanDelete(pool, want, have)
	w.add(w.annotateStorageSteps(pd, prov, slices.DeleteFunc(steps, func(s provider.Step) bool {
		return s.Effect != provider.EffectDetach || s.Destructive
	})))
}

// withHiddenUser marks the device of a plain volume as open if it has a user that scans do not show, as with ZFS.
func (w *planner) withHiddenUser(have *provider.ObservedDevice) *provider.ObservedDevice {
	finder, canSearch := w.a.cfg.Disks.(userFinder)
	isPlain := len(w.spec.Stack) == 1 && have != nil && have.Path != ""
	if !canSearch || !isPlain || w.preview || have.Open || finder.DeviceUse(have.Path) == "" {
		return have
	}
	opened := *have
	opened.Open = true
	return &opened
}
