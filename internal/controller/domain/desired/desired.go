// Package desired derives from the cluster's state what each node shall have, in
// the words of the controller–satellite link. It is pure: the same world always
// gives the same instruction, with the same fingerprint.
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
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Resource is the instruction for one replica.
func Resource(w *model.World, r *model.Resource) link.Resource {
	out := link.Resource{
		Name: r.Definition, UUID: r.UUID, Stack: r.Stack, Diskless: membership.Diskless(r),
		Inactive: r.Inactive || r.Standby != "" || membership.Joining(r), Delete: deleted(w, r),
	}
	d, ok := w.Definitions.Get(r.Definition)
	if !ok {
		// A replica without its definition is never destroyed by inference.
		out.Delete = false
		out.Fingerprint = fingerprint(out, r)
		return out
	}
	out.Name = d.Name
	for _, v := range r.Volumes {
		if vd, ok := d.Volume(v.Number); ok && !tooEarly(w, d, vd, r, v) {
			out.Volumes = append(out.Volumes, volume(w, d, vd, r, v))
		}
	}
	if r.EBSInitiator {
		out.Volumes = attached(w, r, out.Volumes)
	}
	out.DRBD = drbdOf(w, d, r)
	out.NVMe = nvme(w, d, r)
	out.Fingerprint = fingerprint(out, r)
	return out
}

func volume(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume) link.Volume {
	out := link.Volume{
		Number: v.Number, UUID: v.UUID, Pool: v.Pool, SizeKiB: vd.SizeKiB, Gross: vd.Gross,
		Create: !v.Created && !v.TakeOver && MayMake(r) && (r.Deleting == nil || deleted(w, r)), Delete: deleted(w, r) || vd.Deleting != nil,
		DataElsewhere: deleted(w, r) && vd.Deleting == nil && elsewhere(w, d, r, v),
		Drop:          r.Toggle == model.ToggleRemoving, Props: inherited(w, r, v, volumeProps(w, d, vd, r, v)), Parts: parts(v),
		Format: v.Format && r.Deleting == nil && vd.Deleting == nil, TakeOver: v.TakeOver,
	}
	if r.Standby != "" || r.Inactive && v.Created && !v.TakeOver && len(r.Stack) == 1 {
		p, ok := w.Pools.Get(r.Node, v.Pool)
		out.Release, out.Create = ok && p.Locked(), false
	}
	if v.From != nil && out.Create {
		out.From = &link.Origin{Resource: v.From.Definition, Snapshot: v.From.Snapshot, UUID: v.From.UUID, Source: v.From.Source}
	}
	encrypted(w, r, v, &out)
	return out
}

// deleted tells whether a replica is to be taken away now.
func deleted(w *model.World, r *model.Resource) bool {
	return membership.Leaves(r) && len(Initiators(w, r)) == 0
}

// MayMake tells whether a replica's volumes may be made at all: not before peers know of a new disk,
// nor while the disk is being removed. A disk that waits to be removed may have to be made first:
// peers could be waiting for its data.
func MayMake(r *model.Resource) bool {
	return r.Toggle == model.ToggleNone || r.Toggle == model.ToggleAdding || r.Toggle == model.ToggleRemoveRequested
}

// Formats tells whether a replica still has to make a file system on one of its volumes,
// which it does once the device can be used.
func Formats(w *model.World, r *model.Resource) bool {
	d, ok := w.Definitions.Get(r.Definition)
	if !ok || r.Deleting != nil || r.Inactive || membership.Diskless(r) {
		return false
	}
	return slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		vd, defined := d.Volume(v.Number)
		return v.Format && defined && vd.Deleting == nil
	})
}

// parts are the further devices of a volume.
func parts(v model.Volume) []link.Part {
	var out []link.Part
	for _, p := range v.Parts {
		out = append(out, link.Part{Suffix: p.Suffix, UUID: v.UUID + p.Suffix, Pool: p.Pool, SizeKiB: p.SizeKiB})
	}
	return out
}

// volumeProps are the storage driver's properties in effect for a volume.
func volumeProps(w *model.World, d *model.Definition, vd model.VolumeDefinition, r *model.Resource, v model.Volume) map[string]string {
	in := w.AddVolume(w.AddReplica(w.VolumeScope(d, &vd), r.Node, r.Props), &v)
	return namespaces(volumeNamespaces, in.StorageOptions()...)
}

// volumeNamespaces are the properties that layers and providers on a node go by.
var volumeNamespaces = []string{"StorDriver/", "Writecache/", "Cache/", "BCache/", "FileSystem/", "Luks/", "NVMe/", "EBS/", "sys/fs/"}

// Pool is the instruction for one storage pool: its properties with the properties that it inherits
// from its definition, its node and the controller.
func Pool(w *model.World, p *model.Pool) link.Pool {
	levels := w.PoolScope(p).PoolOptions()
	if p.Locked() {
		levels = append(levels, prop.Level{Props: map[string]string{link.KeyExternalLocking: "true"}})
	}
	props := namespaces([]string{"StorDriver/", "EBS/"}, levels...)
	if p.Kind != v1.ProviderKindRemoteSpdk {
		// Ordinary satellites would keep the password on their disks.
		maps.DeleteFunc(props, func(key, _ string) bool { return strings.HasPrefix(key, "StorDriver/RemoteSpdk/") })
	}
	return link.Pool{Name: p.Name, Kind: p.Kind, Backing: p.Props[model.KeyPoolBacking], Remote: remoteOf(w, p), Props: props}
}

// namespaces returns the effective properties of some namespaces. It omits the pool's backing storage,
// which the instruction carries in a field of its own.
func namespaces(prefixes []string, levels ...prop.Level) map[string]string {
	out := prop.Merge(prefixes, levels...)
	delete(out, model.KeyPoolBacking)
	if len(out) == 0 {
		return nil
	}
	return out
}

// fingerprint identifies an instruction; an instruction that was taken back and given again has a new
// fingerprint.
func fingerprint(r link.Resource, of *model.Resource) string {
	r.Fingerprint = ""
	// That a volume has been made changes nothing for the satellite that made it.
	r.Volumes = slices.Clone(r.Volumes)
	for i := range r.Volumes {
		r.Volumes[i].Create, r.Volumes[i].Format, r.Volumes[i].From, r.Volumes[i].TakeOver = false, false, nil, false
	}
	r.Snapshots = slices.Clone(r.Snapshots)
	for i := range r.Snapshots {
		r.Snapshots[i].Create, r.Snapshots[i].TakeOver = false, false
	}
	withoutPassphrases(r.Volumes)
	if r.DRBD != nil {
		// How new metadata begins counts only together with that grant.
		d := *r.DRBD
		d.Volumes = slices.Clone(d.Volumes)
		for i := range d.Volumes {
			d.Volumes[i].Start, d.Volumes[i].Reinitialize, d.Volumes[i].KeepsData = "", false, false
		}
		r.DRBD = &d
	}
	// Marshalling plain data with sorted map keys cannot fail and is stable.
	data, _ := json.Marshal(r)
	if n := of.Deletions + of.Removals; n > 0 {
		data = strconv.AppendInt(data, int64(n), 10)
	}
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:8])
}

// Node is everything that a node shall have.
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
