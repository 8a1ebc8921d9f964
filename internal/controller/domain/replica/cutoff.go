package replica

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// CheckNewVolume refuses a further volume while a Primary without a disk is connected to no replica with
// a disk. DRBD 9.3.3 would not let that node connect again, for any volume, until its user has ended: the
// handshake times out if the node lacks the new volume, and is broken off if the node has the volume
// without ever having seen its data (lab scenario replicated/volume-added-while-cut-off).
func CheckNewVolume(w *model.World, d *model.Definition) error {
	all := Replicas(w, d.Name)
	for _, r := range all {
		reached := func(o *model.Resource) bool { return HasDisk(o) && joined(w, o, r) }
		// Where the resource has failed over, the former Primary has to step down in any case.
		replaced := func(o *model.Resource) bool { return o != r && InUse(w, o) }
		if !disklessPrimary(w, r) || slices.ContainsFunc(all, reached) || slices.ContainsFunc(all, replaced) {
			continue
		}
		return apierror.New(v1.FailInUse, "Resource '%s' gets no further volume for now.", d.Name).
			Because("it was last in use on node '%s', which has no disk and is connected to no node with a disk; "+
				"with a new volume DRBD would not connect that node again while it is in use", r.Node).
			Fix("Repeat the command when the nodes are connected ('doctor %s'), or when the resource is not in use there. "+
				"If the node will never come back, use 'node lost %s'.", d.Name, r.Node).
			Ref("RscDfn", d.Name).Ref("Node", r.Node)
	}
	return nil
}

// disklessPrimary tells whether the last word of a replica's node is that it is Primary and has no disk attached.
func disklessPrimary(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil || st.DRBD.Role != drbd.RolePrimary {
		return false
	}
	return !slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool { return v.DiskState != drbd.DiskDiskless })
}
