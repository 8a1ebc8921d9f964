package render

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Resource renders a replica without its volumes.
func Resource(w *model.World, r *model.Resource) v1.Resource {
	d, _ := w.Definitions.Get(r.Definition)
	out := v1.Resource{
		Name:           r.Definition,
		NodeName:       r.Node,
		Props:          Props(ResourceProps(r)),
		Flags:          resourceFlags(w, r),
		UUID:           r.UUID,
		LayerObject:    layerObject(w, d, r),
		EffectiveProps: effectiveProps(w, d, r),
	}
	if r.Created != nil {
		out.CreateTimestamp = r.Created.UnixMilli()
	}
	if st, isLive := w.LiveStatus(r.Definition, r.Node); isLive {
		out.State = &v1.ResourceState{InUse: st.InUse, NoQuorum: slices.ContainsFunc(st.Volumes, hasNoQuorum)}
		if st.DRBD != nil {
			out.State.Suspended = st.DRBD.Suspended
		}
	}
	return out
}

// ResourceProps returns the properties of a replica, including its storage pool. Clients expect that property
// even if no user has set it.
func ResourceProps(r *model.Resource) map[string]string {
	if r.Props[model.KeyPool] != "" {
		return r.Props
	}
	return withProp(r.Props, model.KeyPool, onlyPool(r))
}

// onlyPool returns the pool that holds all volumes of a replica, or "" if they are in several pools.
func onlyPool(r *model.Resource) string {
	switch {
	case len(r.Volumes) > 0: // the volumes decide
	case r.Diskless != model.Diskful:
		return model.DefaultDisklessPool
	default:
		return ""
	}
	pool := r.Volumes[0].Pool
	for _, v := range r.Volumes {
		if model.Key(v.Pool) != model.Key(pool) {
			return ""
		}
	}
	return pool
}

func hasNoQuorum(v model.VolumeStatus) bool {
	return v.DRBD != nil && v.DRBD.Quorum != nil && !*v.DRBD.Quorum
}

// resourceFlags returns the flags of a replica in the order that clients expect. Each flag is accompanied by
// the flags that it implies.
func resourceFlags(w *model.World, r *model.Resource) []string {
	var flags []string
	if r.Deleting != nil {
		flags = append(flags, "DELETE")
	}
	if r.Diskless != model.Diskful {
		flags = append(flags, "DISKLESS")
	}
	flags = append(flags, toggleFlags(r.Toggle)...)
	switch r.Diskless {
	case model.Diskful: // has no flag
	case model.Tiebreaker:
		flags = append(flags, string(model.DRBDDiskless), string(model.Tiebreaker))
	default:
		flags = append(flags, string(r.Diskless))
	}
	if r.EBSInitiator {
		flags = append(flags, "EBS_INITIATOR")
	}
	if r.Inactive {
		flags = append(flags, "INACTIVE")
	}
	n, ok := w.Nodes.Get(r.Node)
	evicted := ok && n.Evicted && r.Inactive
	if evicted && model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		flags = append(flags, "EVICTED")
		if r.Props[replica.KeyWasInactive] != "" {
			flags = append(flags, "INACTIVE_BEFORE_EVICTION")
		}
	}
	if ok && n.Evacuating && model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		flags = append(flags, "EVACUATE")
	}
	if r.Deleting != nil && model.HasLayer(r.Stack, v1.LayerTypeDrbd) {
		flags = append(flags, "DRBD_DELETE")
	}
	if r.Props["DiskfulBy"] == "auto-diskful" {
		flags = append(flags, "AUTO_DISKFUL")
	}
	return flags
}

// ResourceWithVolumes renders a replica with its volumes, as the view endpoints return it.
func ResourceWithVolumes(w *model.World, r *model.Resource) v1.ResourceWithVolumes {
	out := v1.ResourceWithVolumes{Resource: Resource(w, r)}
	d, ok := w.Definitions.Get(r.Definition)
	if !ok {
		return out
	}
	st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
	for _, v := range r.Volumes {
		// A deleted volume stays in the model until all nodes have confirmed. It has no state to show in the meantime.
		vd, _ := d.Volume(v.Number)
		if vs, _ := st.Volume(v.Number); vs.Deleted && vd.Deleting != nil {
			continue
		}
		out.Volumes = append(out.Volumes, Volume(w, d, r, v))
	}
	return out
}

// Volume renders one volume of a replica.
func Volume(w *model.World, d *model.Definition, r *model.Resource, v model.Volume) v1.Volume {
	out := v1.Volume{VolumeNumber: int32(v.Number), StoragePoolName: v.Pool, Props: Props(v.Props), UUID: v.UUID}
	if p, ok := w.Pools.Get(r.Node, v.Pool); ok {
		out.StoragePoolName, out.ProviderKind = p.Name, p.Kind
	}
	st, isLive := w.LiveStatus(r.Definition, r.Node)
	vs, known := st.Volume(v.Number)
	out.LayerDataList = volumeLayers(d, r, v, vs)
	out.Flags = volumeFlags(d, r, v, vs)
	restoring := v.IsCopying() || (v.From != nil && r.DRBD == nil)
	if restoring && w.Online(r.Node) {
		// The device may exist before all of the snapshot's data has been written to it.
		out.State = &v1.VolumeState{DiskState: v1.DiskStateRestoring}
		if st != nil && st.Problem != nil {
			out.Reports = []v1.ApiCallRc{*st.Problem}
		}
		return out
	}
	if !known {
		return out
	}
	out.DevicePath = vs.DevicePath
	allocated, usable := vs.AllocatedKiB, vs.UsableKiB
	out.AllocatedSizeKiB, out.UsableSizeKiB = &allocated, &usable
	disk := vs.DiskState
	// A replica that has just joined or was just activated has no DRBD device yet, so its report describes
	// the backing storage. That is the final state only for a replica that is inactive or does not own its
	// shared volumes.
	activeDRBD := r.DRBD != nil && !r.Inactive && r.BorrowedSharedSpace == ""
	storageOnly := activeDRBD && disk == "Created" && vs.DevicePath == ""
	if membership.IsJoining(r) || storageOnly {
		disk, out.DevicePath = diskStateAttaching, ""
	}
	if isLive && disk != "" {
		out.State = &v1.VolumeState{DiskState: disk, ReplicationStates: replicationStates(st.DRBD, v.Number)}
	}
	if isLive && st.Problem != nil {
		out.Reports = []v1.ApiCallRc{*st.Problem}
	}
	if isLocked(w, r, vs) {
		f := apierror.New(v1.WarnNotFoundCryptKey, "Volume %d of resource '%s' on node '%s' is locked.",
			v.Number, r.Definition, r.Node).
			Because("the master passphrase has not been entered since the controller was started").
			Fix("Enter it with 'encryption enter-passphrase'.")
		out.Reports = append(out.Reports, f.RC())
	}
	return out
}

// diskStateAttaching is the DRBD disk state that clients see until the replica has a DRBD device.
const diskStateAttaching = "Attaching"

// isLocked reports whether a volume is waiting for the master passphrase.
func isLocked(w *model.World, r *model.Resource, vs model.VolumeStatus) bool {
	_, unlocked := w.MasterKey()
	keyMissing := !unlocked && w.WrappedKey() != nil
	if !keyMissing || !model.HasLayer(r.Stack, v1.LayerTypeLuks) || !w.Online(r.Node) {
		return false
	}
	activeDisk := !membership.IsDiskless(r) && !r.Inactive && !membership.IsJoining(r)
	return activeDisk && !layerStatus(vs, v1.LayerTypeLuks, "").Opened
}

// WaitReason describes what a replica is still waiting for. It returns "" if the replica is in its desired
// state.
func WaitReason(w *model.World, r *model.Resource) string {
	if !w.Online(r.Node) {
		return "node '" + r.Node + "' is not online: " + describe.OfflineReason(w, r.Node)
	}
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.Fingerprint != desired.Resource(w, r).Fingerprint {
		return "the satellite has not reported on the latest change yet"
	}
	switch st.Progress {
	case model.ProgressReady, model.ProgressDeleted:
		if initiators := desired.Initiators(w, r); r.Deleting != nil && len(initiators) > 0 {
			return "it is the NVMe target of " + strings.Join(initiators, ", ") + " and is deleted after them"
		}
		return ""
	case model.ProgressFailed:
		if st.Problem != nil {
			return st.Problem.Message
		}
	}
	return st.Activity
}
