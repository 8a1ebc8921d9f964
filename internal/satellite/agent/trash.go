package agent

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

func (w *planner) trashName(pd poolDevice) string {
	return StorageName(link.TrashName(w.spec.UUID), pd.suffix, pd.volume)
}

// trashSteps moves a device into or out of the trash, or removes it from there. have is the device with the regular
// name. If handled is false, the device must be planned as usual.
func (w *planner) trashSteps(
	pd poolDevice, want provider.Volume, have *provider.ObservedDevice,
) (steps []provider.Step, handled bool, err error) {
	pool, prov, obs, err := w.poolOf(pd)
	renamer, canRename := prov.(provider.Renamer)
	if err != nil || !canRename {
		return nil, false, err
	}
	inTrash := want
	inTrash.Name = w.trashName(pd)
	kept := findDevice(obs, pool.Name, inTrash.Name)
	from, to, occupant := kept, want, have
	if pd.trash {
		from, to, occupant = have, inTrash, kept
	}
	switch {
	case from == nil || from.UUID != pd.uuid:
		return nil, false, nil
	case pd.remove && !pd.trash:
		steps, err = w.removeSteps(pd, pool, prov, inTrash, kept)
	case from.Open && !w.previewsRelease():
		err = w.removalError(pd, from)
	case pd.trash && from.Pinned && w.awaitsSnapshots():
		// They would move with the volume, where their own deletion would not find them.
		err = apierror.New(v1.FailInUse, "Resource '%s' cannot be moved to the trash yet.", w.spec.Name).
			Because("its temporary snapshots are still being removed").
			Fix("No action is required. The deletion continues automatically.")
	case occupant != nil && !isInterruptedRename(from, occupant):
		err = apierror.New(v1.FailUUIDVolume, "Cannot rename '%s' in storage pool '%s'.", from.Name, pool.Name).
			Because("'%s' already exists", to.Name).Fix("Nothing was changed. Rename or remove that device.")
	default:
		unused := *from
		unused.Open = false
		plan := renamer.PlanRename
		if p, ok := prov.(provider.RenamePreviewer); ok && w.preview {
			plan = p.PreviewRename
		}
		steps, err = plan(pool, to, &unused)
	}
	return steps, true, err
}

// isInterruptedRename reports whether two devices are the same volume, whose data only one of them has.
func isInterruptedRename(a, b *provider.ObservedDevice) bool {
	return a.UUID == b.UUID && (a.Remnant || b.Remnant)
}

// isTrashed reports whether all devices of a volume are in the trash.
func (w *planner) isTrashed(v link.Volume) bool {
	devices, err := w.poolDevices(v)
	return err == nil && !slices.ContainsFunc(devices, func(pd poolDevice) bool {
		pool, _, obs, _ := w.poolOf(pd) // an unreadable pool has no devices
		kept := findDevice(obs, pool.Name, w.trashName(pd))
		return kept == nil || kept.UUID != pd.uuid || kept.Remnant
	})
}

// withTrashAsFree returns the state of a scanned pool as it would be without the trash.
func (w *planner) withTrashAsFree(pool provider.Pool) provider.PoolState {
	s := w.a.scannerByKind[pool.Kind]
	return s.trashOf(w.view.storage[s]).AsFree().Pools[pool.Name]
}

// awaitsSnapshots reports whether the node still manages snapshots of the resource, such as those of a scrub.
func (w *planner) awaitsSnapshots() bool {
	w.a.mu.Lock()
	defer w.a.mu.Unlock()
	it, ok := w.a.items[link.SnapshotsOf(w.spec.Name)]
	return ok && !it.forgotten && !w.preview
}
