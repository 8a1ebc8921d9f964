// Package desired derives from the cluster state the instructions that the controller sends to each
// satellite. It is pure: the same World always produces the same instruction with the same fingerprint.
package desired

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Resource returns the instruction for one replica.
func Resource(w *model.World, r *model.Resource) link.Resource {
	out := link.Resource{
		Name: r.Definition, UUID: r.UUID, Stack: r.Stack, Diskless: membership.IsDiskless(r),
		Inactive: r.Inactive || r.BorrowedSharedSpace != "" || membership.IsJoining(r), Delete: shouldDelete(w, r),
	}
	d, ok := w.Definitions.Get(r.Definition)
	if !ok {
		// A missing definition must never be taken as a reason to destroy a replica.
		out.Delete = false
		out.Fingerprint = fingerprint(out, r)
		return out
	}
	out.Name, out.Group = d.Name, d.Group
	out.Inactive = out.Inactive || isStopped(w, d, r)
	for _, v := range r.Volumes {
		if vd, ok := d.Volume(v.Number); ok && !isVolumeWithheld(vd, r, v) {
			out.Volumes = append(out.Volumes, volumeInstruction(w, d, vd, r, v))
		}
	}
	if r.EBSInitiator {
		out.Volumes = ebsInitiatorVolumes(w, r, out.Volumes)
	}
	out.DRBD = drbdOf(w, d, r)
	out.NVMe = nvmeInstruction(w, d, r)
	out.LayerIDs = layerIDs(w, d, r)
	out.Fingerprint = fingerprint(out, r)
	return out
}

func volumeInstruction(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume,
) link.Volume {
	notCreatedYet := !v.Created && !v.TakeOver && MayCreateVolumes(r)
	isDeleted := shouldDelete(w, r) || (vd.Deleting != nil && !vd.Stopping)
	out := link.Volume{
		Number:        v.Number,
		UUID:          v.UUID,
		Pool:          v.Pool,
		SizeKiB:       vd.RequiredKiB(),
		Gross:         vd.Gross,
		Create:        notCreatedYet && (r.Deleting == nil || shouldDelete(w, r)),
		Delete:        isDeleted,
		Stop:          !isDeleted && (isStopped(w, d, r) || (vd.Stopping && len(Initiators(w, r)) == 0)),
		Trash:         shouldDelete(w, r) && vd.Deleting == nil && r.Trash != "",
		DataElsewhere: shouldDelete(w, r) && vd.Deleting == nil && dataOutlivesInitiator(w, d, r, v),
		Drop:          r.Toggle == model.ToggleRemoving,
		Props:         VolumeProps(w, d, vd, r, v),
		Parts:         auxiliaryParts(v),
		Format:        v.Format && r.Deleting == nil && vd.Deleting == nil,
		TakeOver:      v.TakeOver,
	}
	owned := v.Created && !v.TakeOver
	inactivePlainVolume := r.Inactive && owned && len(r.Stack) == 1
	if r.BorrowedSharedSpace != "" || inactivePlainVolume {
		p, ok := w.Pools.Get(r.Node, v.Pool)
		out.Release, out.Create = ok && p.UsesLvmlockd(), false
	}
	addLUKS(w, vd, r, v, &out)
	addOrigin(w, d, v, &out)
	return out
}

// addOrigin adds the snapshot from which a volume is created to its instruction.
func addOrigin(w *model.World, d *model.Definition, v model.Volume, out *link.Volume) {
	if v.From == nil {
		return
	}
	origin := link.Origin{Resource: v.From.Definition, Snapshot: v.From.Snapshot, UUID: v.From.UUID,
		Source: v.From.Source, Copied: v.From.Copied}
	c := v.From.Copy
	if c == nil {
		if out.Create {
			out.From = &origin
		}
		return
	}
	text, _ := w.Prop(d, keyCopyRate)
	rate, _ := strconv.ParseInt(text, 10, 64) // an unset limit is 0
	out.Copy = &link.Copy{Origin: origin, Pool: c.Pool, SizeKiB: c.SizeKiB, Layer: c.Layer, Decrypt: c.Key != "",
		RateKiB: max(rate, 0), Node: c.Node, Offer: c.Offer}
	if c.Key != "" {
		out.LUKS = luksOf(w, c.Key, "")
	}
}

const keyCopyRate = "Clone/MaxRate"

// shouldDelete reports whether the node should delete the replica now.
func shouldDelete(w *model.World, r *model.Resource) bool {
	return membership.IsLeaving(r) && !r.Stopping && len(Initiators(w, r)) == 0
}

// isStopped reports whether the node should remove the replica's devices in preparation for its deletion.
func isStopped(w *model.World, d *model.Definition, r *model.Resource) bool {
	return (d.Rollback != nil && d.Rollback.Stopping) || (r.Stopping && len(Initiators(w, r)) == 0)
}

// MayCreateVolumes reports whether the volumes of a replica may be created. They must not be created before
// the peers know about a new disk, or while the disk is being removed. A disk whose removal is only requested
// may still have to be created, because peers could be waiting for its data.
func MayCreateVolumes(r *model.Resource) bool {
	return r.Toggle == model.ToggleNone || r.Toggle == model.ToggleAdding || r.Toggle == model.ToggleRemoveRequested
}

// NeedsFormat reports whether a replica still has to create a file system on one of its volumes. It does so
// once the device is usable.
func NeedsFormat(w *model.World, r *model.Resource) bool {
	d, ok := w.Definitions.Get(r.Definition)
	active := r.Deleting == nil && !r.Inactive
	if !ok || !active || membership.IsDiskless(r) {
		return false
	}
	return slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vd, defined := d.Volume(v.Number)
		return v.Format && defined && vd.Deleting == nil
	})
}

// auxiliaryParts returns the auxiliary devices of a volume.
func auxiliaryParts(v model.Volume) []link.Part {
	var out []link.Part
	for _, p := range v.Parts {
		out = append(out, link.Part{Suffix: p.Suffix, UUID: v.UUID + p.Suffix, Pool: p.Pool, SizeKiB: p.SizeKiB})
	}
	return out
}

// VolumeProps returns the properties with which a node sets up the storage and the layers of a volume.
func VolumeProps(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume,
) map[string]string {
	return withInheritedProps(w, r, v, volumeProps(w, d, vd, r, v))
}

// volumeProps returns the effective storage properties of a volume.
func volumeProps(
	w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume,
) map[string]string {
	in := w.ExtendScopeToVolume(w.ExtendScopeToReplica(w.VolumeScope(d, &vd), r.Node, r.Props), &v)
	return mergeNamespaces(volumeNamespaces, in.StorageOptions()...)
}

// volumeNamespaces lists the property namespaces that layers and providers on a node use.
var volumeNamespaces = []string{"StorDriver/", "Writecache/", "Cache/", "BCache/", "FileSystem/", "Luks/", "NVMe/",
	"EBS/", "sys/fs/"}

// Pool returns the instruction for one storage pool. It includes the properties that the pool inherits from
// its definition, its node and the controller.
func Pool(w *model.World, p *model.Pool) link.Pool {
	levels := w.PoolScope(p).PoolOptions()
	if p.UsesLvmlockd() {
		levels = append(levels, prop.Level{Props: map[string]string{link.KeyExternalLocking: "true"}})
	}
	props := mergeNamespaces([]string{"StorDriver/", "EBS/"}, levels...)
	if p.Kind != v1.ProviderKindRemoteSpdk {
		// Only the remote SPDK satellite needs these credentials. Other satellites would store them on their
		// disks.
		maps.DeleteFunc(props, func(key, _ string) bool { return strings.HasPrefix(key, "StorDriver/RemoteSpdk/") })
	}
	return link.Pool{
		Name:    p.Name,
		Kind:    p.Kind,
		Backing: p.Props[model.KeyPoolBacking],
		Remote:  remoteOf(w, p),
		Props:   props,
		Trash:   Trash(w, p.Location()),
	}
}

// mergeNamespaces returns the effective properties of some namespaces. It omits the pool's backing storage,
// which the instruction carries in a field of its own.
func mergeNamespaces(prefixes []string, levels ...prop.Level) map[string]string {
	out := prop.Merge(prefixes, levels...)
	delete(out, model.KeyPoolBacking)
	if len(out) == 0 {
		return nil
	}
	return out
}

// fingerprint identifies an instruction. An instruction that is canceled and then issued again gets a new
// fingerprint.
func fingerprint(r link.Resource, source *model.Resource) string {
	r.Fingerprint, r.Group = "", ""
	// Grants are not part of the fingerprint: once a satellite has created a volume, withdrawing the grant
	// changes nothing for it.
	r.Volumes = slices.Clone(r.Volumes)
	for i := range r.Volumes {
		r.Volumes[i].Create, r.Volumes[i].Format, r.Volumes[i].From, r.Volumes[i].TakeOver = false, false, nil, false
	}
	r.Snapshots = slices.Clone(r.Snapshots)
	for i := range r.Snapshots {
		r.Snapshots[i].Create, r.Snapshots[i].TakeOver = false, false
	}
	stripPassphrases(r.Volumes)
	if r.DRBD != nil {
		// The metadata initialization settings matter only together with the grant to create the volume.
		d := *r.DRBD
		d.Volumes = slices.Clone(d.Volumes)
		for i := range d.Volumes {
			d.Volumes[i].Start, d.Volumes[i].Reinitialize, d.Volumes[i].KeepsData = "", false, false
		}
		r.DRBD = &d
	}
	// Marshaling plain data cannot fail, and is deterministic because map keys are sorted.
	data, _ := json.Marshal(r)
	if n := source.DeletionCount + source.DiskRemovalCount + source.StopCount; n > 0 {
		data = strconv.AppendInt(data, int64(n), 10)
	}
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// Node returns the full set of instructions for a node.
func Node(w *model.World, node string, fence link.Fence) link.Set {
	set := link.Set{Fence: fence, Full: true}
	for p := range w.Pools.Under(node) {
		set.Pools = append(set.Pools, Pool(w, p))
	}
	for r := range w.ResourcesOn(node) {
		set.Resources = append(set.Resources, Resource(w, r))
	}
	set.Resources = append(set.Resources, SnapshotsOn(w, node)...)
	return set
}
