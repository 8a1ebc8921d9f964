package replica

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// inheritedSnapshots returns the WantedSnapshots that the properties demand for a new disk.
func inheritedSnapshots(w *model.World, d *model.Definition, r *model.Resource) []string {
	if value, _ := w.Prop(d, prop.KeyCopyAllSnapshots); !prop.IsTrue(value) {
		return nil
	}
	return missingSnapshots(w, r, func(*model.SnapshotDefinition) bool { return true })
}

func missingSnapshots(w *model.World, r *model.Resource, isWanted func(*model.SnapshotDefinition) bool) []string {
	if r.DRBD == nil || !hasOrGetsDisk(r) {
		return nil
	}
	var uuids []string
	for s := range w.UserSnapshots(r.Definition) {
		if _, has := s.OnNode(r.Node); !has && s.Deleting == nil && isWanted(s) {
			uuids = append(uuids, s.UUID)
		}
	}
	return uuids
}

func hasOrGetsDisk(r *model.Resource) bool {
	return r.Deleting == nil && (r.Diskless == model.Diskful || IsAddingDisk(r))
}

// RequestSnapshots makes the disks that a transaction has added receive the named snapshots, or all of them.
func RequestSnapshots(tx *model.Tx, names []string, all bool) error {
	if len(names) == 0 && !all {
		return nil
	}
	isWanted := func(s *model.SnapshotDefinition) bool {
		return all || slices.ContainsFunc(names, func(n string) bool { return model.Key(n) == model.Key(s.Name) })
	}
	disks := addedDisks(tx)
	for _, name := range names {
		hasSnapshot := func(r *model.Resource) bool { _, ok := tx.Snapshots.Get(r.Definition, name); return ok }
		if len(disks) > 0 && !slices.ContainsFunc(disks, hasSnapshot) {
			return apierror.New(v1.FailNotFoundSnapshotDefinition, "Cannot copy snapshot '%s'.", name).
				Because("field 'snap_names': the resource has no such snapshot").Fix("See 'snapshot list'.")
		}
	}
	for _, r := range disks {
		next := *r
		next.WantedSnapshots = missingSnapshots(tx.World, r, func(s *model.SnapshotDefinition) bool {
			return isWanted(s) || slices.Contains(r.WantedSnapshots, s.UUID)
		})
		tx.PutResource(&next)
	}
	if len(disks) == 0 {
		tx.Note(v1.ApiCallRc{RetCode: v1.MaskInfo, Message: "No snapshots are copied, because no disk was added."})
	}
	return nil
}

func addedDisks(tx *model.Tx) (disks []*model.Resource) {
	for _, name := range slices.Sorted(maps.Values(tx.Touched().Definitions)) {
		for r := range tx.Resources.Under(name) {
			old, existed := tx.Base().Resources.Get(name, r.Node)
			if hasOrGetsDisk(r) && (!existed || !hasOrGetsDisk(old)) {
				disks = append(disks, r)
			}
		}
	}
	return disks
}

// ForgetWantedSnapshot ends the request to copy a snapshot to a replica.
func ForgetWantedSnapshot(tx *model.Tx, definition, node, uuid string) {
	r, ok := tx.Resources.Get(definition, node)
	if !ok || !slices.Contains(r.WantedSnapshots, uuid) {
		return
	}
	next := *r
	next.WantedSnapshots = slices.DeleteFunc(slices.Clone(r.WantedSnapshots), func(u string) bool { return u == uuid })
	tx.PutResource(&next)
}
