package trash

import (
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Of returns the newest entry with disks of a resource definition that still exists, or nil.
func Of(w *model.World, d *model.Definition) (newest *model.TrashEntry) {
	isDefined := func(old model.VolumeDefinition) bool {
		vd, ok := d.Volume(old.Number)
		return ok && vd.UUID == old.UUID
	}
	for e := range w.Trash.All {
		if e.Definition.UUID != d.UUID || len(e.Disks) == 0 || !slices.ContainsFunc(e.Definition.Volumes, isDefined) {
			continue
		}
		if newest == nil || e.Deleted.After(newest.Deleted) {
			newest = e
		}
	}
	return newest
}

// CheckAttachable rejects a request for the data of a resource that has no diskful replica because the last was deleted
// or lost, or it has only received snapshots. A new disk would be empty, and the client would take it for that data.
func CheckAttachable(w *model.World, d *model.Definition, node string) error {
	f := apierror.New(v1.FailInvalidResourceState,
		"Resource '%s' cannot be made available on node '%s'.", d.Name, node).
		Ref("RscDfn", d.Name).Ref("Node", node)
	const orEmpty = "To start with an empty disk instead, run 'resource create %s %s'."
	if s := newerSnapshot(w, d); s != nil {
		return f.Because("its newest data is in snapshot '%s', so a new disk would be empty", s.Name).
			Fix("%s "+orEmpty, replica.RestoreAdvice(d), node, d.Name)
	}
	if e := Of(w, d); e != nil {
		return f.Because("its last replica was deleted and is in the trash, so a new disk would be empty").
			Fix("Run 'trash restore %s'. "+orEmpty, e.ID, node, d.Name)
	}
	if d.DataLost != nil {
		return f.Because("its last replica was deleted or lost, so a new disk would be empty").
			Fix("Restore a backup or a snapshot. "+orEmpty, node, d.Name)
	}
	return nil
}

// newerSnapshot returns the newest snapshot of a resource without disks, unless the trash has newer data.
func newerSnapshot(w *model.World, d *model.Definition) (newest *model.SnapshotDefinition) {
	var limit time.Time
	if e := Of(w, d); e != nil {
		limit = e.Deleted
	}
	for s := range w.UserSnapshots(d.Name) {
		if at := s.DataTime(); s.Deleting == nil && at != nil && at.After(limit) {
			newest, limit = s, *at
		}
	}
	return newest
}

// warnOfBlankDisk tells a user who gives an empty disk to a resource where its former data is.
func warnOfBlankDisk(tx *model.Tx, resource string) {
	d, ok := tx.Base().Definitions.Get(resource)
	if !ok || d.DataLost == nil {
		return
	}
	isBlank := func(v model.Volume) bool { return !v.Created && v.From == nil }
	if !slices.ContainsFunc(replica.Replicas(tx.World, resource), func(r *model.Resource) bool {
		return r.Diskless == model.Diskful && slices.ContainsFunc(r.Volumes, isBlank)
	}) {
		return
	}
	rc := v1.ApiCallRc{RetCode: v1.MaskWarn, Message: "The new disks of resource '" + d.Name + "' are empty."}
	if s := newerSnapshot(tx.World, d); s != nil {
		rc.Cause = "Its newest data is in snapshot '" + s.Name + "'."
		rc.Correction = "If you need that data, run 'snapshot resource restore' with another --to-resource."
		tx.Note(rc)
	} else if e := Of(tx.World, d); e != nil {
		rc.Cause = "Its former data is in the trash until " + e.Expires.UTC().Format(time.RFC3339) + "."
		rc.Correction = "If you need that data, run 'trash restore " + e.ID + " --as NAME'."
		tx.Note(rc)
	}
}
