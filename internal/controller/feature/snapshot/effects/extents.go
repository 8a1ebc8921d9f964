package effects

import (
	"context"
	"slices"
	"strconv"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/operation/runtime"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// snapshotExtents returns the allocated extents of a snapshot volume. With the query parameter base, it
// returns the extents that differ from that snapshot of the same resource.
func (s *Service) snapshotExtents(ctx context.Context, r *route.Request) (v1.SnapshotExtents, error) {
	w := s.World()
	snap, volume, err := snapshotVolume(w, r, r.Param("snapshot"))
	if err != nil {
		return v1.SnapshotExtents{}, err
	}
	var base *model.SnapshotDefinition
	if name := r.Query.Get("base"); name != "" {
		if base, _, err = snapshotVolume(w, r, name); err != nil {
			return v1.SnapshotExtents{}, err
		}
	}
	err = apierror.New(v1.FailNotEnoughNodes, "Cannot read snapshot '%s'.", snap.Name).
		Because("no online node has the complete snapshot together with the base snapshot, if one was specified").
		Fix("See 'snapshot list' and 'node list', or omit the base.")
	for _, n := range snap.Nodes {
		peer, online := s.Satellites.Peer(n.Node)
		device, complete := snapshotDevice(snap, n.Node, volume.Number)
		req := wire.ExtentsRequest{Fence: s.Satellites.Fence(), Resource: snap.Definition, Snapshot: snap.Name,
			Volume: wire.ShipVolume{Number: volume.Number, UUID: device.UUID, Pool: device.Pool}}
		if base != nil {
			baseDevice, ok := snapshotDevice(base, n.Node, volume.Number)
			req.Volume.BaseSnapshot, req.Volume.BaseUUID = base.Name, baseDevice.UUID
			complete = complete && ok && baseDevice.Pool == device.Pool
		}
		if !online || !complete {
			continue
		}
		got, failure := peer.Extents(ctx, req)
		if failure == nil {
			return userExtents(got, n.Stack, deviceBytes(w, snap, n, volume, got.SizeBytes)), nil
		}
		err = runtime.SatelliteError(n.Node, failure)
	}
	return v1.SnapshotExtents{}, err
}

func snapshotVolume(
	w *model.World, r *route.Request, name string,
) (*model.SnapshotDefinition, model.SnapshotVolume, error) {
	resource, number := r.Param("resource"), r.Param("volume")
	if snap, ok := w.Snapshots.Get(resource, name); ok && snap.Deleting == nil {
		for _, v := range snap.Volumes {
			if strconv.Itoa(v.Number) == number {
				return snap, v, nil
			}
		}
	}
	return nil, model.SnapshotVolume{}, apierror.New(v1.FailNotFoundSnapshot,
		"Resource '%s' has no snapshot '%s' with volume '%s'.", resource, name, number).
		Because("it was deleted, or never taken").Fix("'snapshot list' shows the snapshots with their volumes.")
}

func snapshotDevice(snap *model.SnapshotDefinition, node string, number int) (model.SnapshotDevice, bool) {
	n, ok := snap.OnNode(node)
	i := slices.IndexFunc(n.Devices, func(d model.SnapshotDevice) bool { return d.Number == number })
	complete := n.Created != nil && !n.Incoming && n.Deleting == nil
	if !ok || i < 0 || !complete {
		return model.SnapshotDevice{}, false
	}
	return n.Devices[i], true
}

// deviceBytes returns the size of the user-visible device, or slightly more. Storage pools round sizes up,
// and users may have written beyond the size of the volume definition.
func deviceBytes(
	w *model.World, snap *model.SnapshotDefinition, n model.SnapshotNode, volume model.SnapshotVolume,
	backingBytes int64,
) int64 {
	if !slices.Contains(n.Stack, v1.LayerTypeDrbd) {
		return backingBytes
	}
	if d, ok := w.Definitions.Get(snap.Definition); ok && desired.HasExactSize(w, d) {
		return volume.SizeKiB * 1024
	}
	device, _ := snapshotDevice(snap, n.Node, volume.Number)
	netKiB, err := drbd.NetKiB(backingBytes/1024,
		drbd.MetaLayout{Peers: n.PeerSlots, BitmapBlockKiB: volume.BitmapBlockKiB})
	if err != nil || len(device.Parts) > 0 { // the metadata may be external
		return backingBytes
	}
	return max(netKiB, volume.SizeKiB) * 1024
}

// userExtents converts extents of the backing device to extents of the user-visible device, which has the
// given size. DRBD preserves offsets and stores its metadata at the end. Other layers shift or cache data, so
// for them the entire volume is returned.
func userExtents(backing v1.SnapshotExtents, stack []v1.LayerType, size int64) v1.SnapshotExtents {
	if slices.ContainsFunc(stack, func(l v1.LayerType) bool {
		return l != v1.LayerTypeDrbd && l != v1.LayerTypeStorage
	}) {
		return v1.SnapshotExtents{SizeBytes: size, Extents: []v1.Extent{{Length: size}}}
	}
	out := v1.SnapshotExtents{SizeBytes: size, Extents: []v1.Extent{}}
	for _, e := range backing.Extents {
		e.Length = min(e.Length, size-e.Offset)
		if e.Length > 0 {
			out.Extents = append(out.Extents, e)
		}
	}
	return out
}
