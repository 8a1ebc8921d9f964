package replica

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// CheckNewVolume returns an error if a volume cannot be added to a resource now.
func CheckNewVolume(w *model.World, d *model.Definition) error {
	// The volume would get its data on older disks, and the newest one would then be unusable without them.
	if lone := AwaitedDisk(w, d.Name); lone != nil {
		return apierror.New(v1.FailInUse, "Cannot add a volume to resource '%s' at this time.", d.Name).
			Because("%s", LoneDiskCause(lone)).Fix("%s", AdviceToResume(w, lone)).Ref("RscDfn", d.Name)
	}
	return checkDisklessPrimary(w, d)
}

// checkDisklessPrimary rejects an additional volume while a diskless Primary is not connected to any diskful
// replica. DRBD 9.3.3 would not let that node reconnect, for any volume, until the application closes the
// device: the handshake times out if the node does not have the new volume, and is aborted if the node has
// the volume but has never seen its data (lab scenario replicated/volume-added-while-isolated).
func checkDisklessPrimary(w *model.World, d *model.Definition) error {
	all := Replicas(w, d.Name)
	for _, r := range all {
		isConnectedDiskfulPeer := func(o *model.Resource) bool { return HasActiveDisk(o) && areConnected(w, o, r) }
		// If the resource has failed over, the former Primary has to be demoted anyway, which closes its
		// device.
		isOtherPrimary := func(o *model.Resource) bool { return o != r && IsInUse(w, o) }
		if !isDisklessPrimary(w, r) || slices.ContainsFunc(all, isConnectedDiskfulPeer) ||
			slices.ContainsFunc(all, isOtherPrimary) {
			continue
		}
		return apierror.New(v1.FailInUse, "Cannot add a volume to resource '%s' at this time.", d.Name).
			Because("it was last in use on node '%s', which is diskless and not connected to any diskful node; "+
				"after a volume is added, DRBD cannot reconnect that node until the application closes the device",
				r.Node).
			Fix("Repeat the command when the nodes are connected (see 'doctor %s') or the resource is no longer in "+
				"use on that node. If the node is permanently lost, run 'node lost %s'.", d.Name, r.Node).
			Ref("RscDfn", d.Name).Ref("Node", r.Node)
	}
	return nil
}

// PoolForNewVolume returns the pool in which a diskful replica stores an additional volume whose definition
// has the given properties. It returns "" if no property names a pool and the replica has no volumes yet.
func PoolForNewVolume(r *model.Resource, props map[string]string) string {
	pool := cmp.Or(props[model.KeyPool], r.Props[model.KeyPool])
	if pool == "" && len(r.Volumes) > 0 {
		return r.Volumes[0].Pool
	}
	return pool
}

// isDisklessPrimary reports whether r was last reported as Primary with no disk attached.
func isDisklessPrimary(w *model.World, r *model.Resource) bool {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil || st.DRBD.Role != drbd.RolePrimary {
		return false
	}
	return !slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool { return v.DiskState != drbd.DiskDiskless })
}
