package rules

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// skipFailedDisks sets the SkipDisk property for failed disks, so that DRBD does not use them. Repeatedly
// attaching a failed disk would only stall I/O that the other replicas can serve. The user deletes the
// property after repairing the disk.
func skipFailedDisks(tx *model.Tx, d *model.Definition) {
	for _, r := range replica.Replicas(tx.World, d.Name) {
		candidate := usesDisk(r) && r.Props[replica.KeySkipDisk] == ""
		if candidate && (isNewlyFailed(tx, r) || isStillFailed(tx, r)) {
			replica.SetProp(tx, r, replica.KeySkipDisk, "True")
			tx.Note(v1.ApiCallRc{
				RetCode: v1.InfoPropSet | v1.MaskResource | v1.MaskModify,
				Message: "Property '" + replica.KeySkipDisk + "' of resource '" + d.Name + "' on node '" + r.Node +
					"' was set to True.",
				Cause: "its disk has failed; the node accesses the data over the network until the " +
					"property is deleted",
				Correction: "Replace or repair the disk. Once 'resource list' shows the disk as Diskless, " +
					"delete the property.",
				ObjRefs: map[string]string{"RscDfn": d.Name, "Node": r.Node},
			})
		}
	}
}

// usesDisk reports whether a replica uses its disk. That includes a disk that is being removed, and a disk
// that is being added because its removal may have been canceled.
func usesDisk(r *model.Resource) bool {
	changing := replica.IsRemovingDisk(r) || replica.IsAddingDisk(r)
	active := r.Deleting == nil && !r.Inactive
	return replica.HasActiveDisk(r) || (changing && active)
}

// isNewlyFailed reports whether the latest report shows a disk as Failed and the previous report did not. An
// old report must not set the property again after the user has deleted it.
func isNewlyFailed(tx *model.Tx, r *model.Resource) bool {
	st, ok := tx.ResourceStatus.Get(r.Definition, r.Node)
	if !ok {
		return false
	}
	before, _ := tx.Base().ResourceStatus.Get(r.Definition, r.Node)
	if before == st {
		return false
	}
	for _, v := range st.Volumes {
		if previous, _ := before.Volume(v.Number); v.DiskState == drbd.DiskFailed &&
			previous.DiskState != drbd.DiskFailed {
			return true
		}
	}
	return false
}

// isStillFailed reports whether a disk is still reported as Failed when the property is deleted or when the
// node comes back online. The node detaches the failed disk only when the property is set, and would
// otherwise wait forever. Reports from before a satellite restart have been discarded by then.
func isStillFailed(tx *model.Tx, r *model.Resource) bool {
	previous, ok := tx.Base().Resources.Get(r.Definition, r.Node)
	if !ok || previous.UUID != r.UUID || !tx.Online(r.Node) {
		return false
	}
	cameOnline := !tx.Base().Online(r.Node)
	if previous.Props[replica.KeySkipDisk] == "" && !cameOnline {
		return false
	}
	st, ok := tx.ResourceStatus.Get(r.Definition, r.Node)
	return ok && slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
		return v.DiskState == drbd.DiskFailed
	})
}
