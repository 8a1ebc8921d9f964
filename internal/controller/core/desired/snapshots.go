package desired

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Instruction returns a node's instruction with the given name, which refers either to a replica or to the
// snapshots of a resource. ok is false if the node should have no such instruction.
func Instruction(w *model.World, name, node string) (out link.Resource, ok bool) {
	definition, isSnapshots := link.ParseInstructionName(name)
	if isSnapshots {
		return Snapshots(w, definition, node)
	}
	if r, ok := w.Resources.Get(definition, node); ok {
		return Resource(w, r), true
	}
	return link.Resource{}, false
}

// Snapshots returns the instruction for a definition's snapshots on a node. ok is false if the node has none.
func Snapshots(w *model.World, definition, node string) (out link.Resource, ok bool) {
	d, defined := w.Definitions.Get(definition)
	if defined {
		definition = d.Name
	}
	parts := snapshotInstructions(w, d, definition, node)
	if len(parts) == 0 {
		return link.Resource{}, false
	}
	out = link.Resource{Name: link.SnapshotsOf(definition), Snapshots: parts}
	out.Fingerprint = fingerprint(out, &model.Resource{})
	return out, true
}

// SnapshotsOn returns all snapshot instructions for a node.
func SnapshotsOn(w *model.World, node string) []link.Resource {
	var out []link.Resource
	last := ""
	for s := range w.Snapshots.All {
		if _, has := s.OnNode(node); !has || model.Key(s.Definition) == last {
			continue
		}
		last = model.Key(s.Definition)
		if in, ok := Snapshots(w, s.Definition, node); ok {
			out = append(out, in)
		}
	}
	return out
}

// snapshotInstructions returns the snapshots of a definition that a node holds.
func snapshotInstructions(w *model.World, d *model.Definition, definition, node string) []link.Snapshot {
	var out []link.Snapshot
	for s := range w.Snapshots.Under(definition) {
		n, has := s.OnNode(node)
		if !has || (n.Incoming && n.Deleting == nil) {
			continue
		}
		snapshot := link.Snapshot{
			Name:     s.Name,
			UUID:     n.UUID,
			Create:   n.Created == nil && !n.TakeOver && n.Deleting == nil,
			TakeOver: n.TakeOver,
			Delete:   n.Deleting != nil,
			Group:    s.Group,
		}
		snapshot.FindUsers = snapshot.Create && s.Safety != nil
		if s.ForScrub {
			snapshot.Decrypted = model.HasLayer(n.Stack, v1.LayerTypeLuks)
			snapshot.Digest = digestTask(d, s, n)
		}
		if len(n.Readers) > 0 {
			snapshot.OfferPorts = ListenPorts(w)
		}
		for _, dev := range n.Devices {
			snapshot.Volumes = append(snapshot.Volumes, snapshotDevices(w, d, node, dev, snapshot.Create)...)
		}
		out = append(out, snapshot)
	}
	return out
}

// snapshotDevices returns the data device and the auxiliary devices of one snapshot volume.
func snapshotDevices(
	w *model.World, d *model.Definition, node string, dev model.SnapshotDevice, create bool,
) []link.SnapshotVolume {
	data := link.SnapshotVolume{Number: dev.Number, UUID: dev.UUID, Source: dev.Source, Pool: dev.Pool}
	if create && d != nil {
		data.Props = driverProps(w, d, node, dev.Number)
	}
	out := []link.SnapshotVolume{data}
	for _, p := range dev.Parts {
		part := data
		part.Suffix, part.UUID, part.Source, part.Pool = p.Suffix, dev.UUID+p.Suffix, dev.Source+p.Suffix, p.Pool
		out = append(out, part)
	}
	return out
}

// driverProps returns the effective storage driver properties of a snapshot's source volume.
func driverProps(w *model.World, d *model.Definition, node string, number int) map[string]string {
	r, ok := w.Resources.Get(d.Name, node)
	if !ok {
		return nil
	}
	vd, defined := d.Volume(number)
	v, has := r.Volume(number)
	if !defined || !has {
		return nil
	}
	return mergeNamespaces([]string{"StorDriver/"}, prop.Level{Props: volumeProps(w, d, vd, r, v)})
}

// ListenPorts returns the port ranges on which nodes may listen for a transfer.
func ListenPorts(w *model.World) (out []link.PortRange) {
	ranges, err := name.ParseRanges(w.Props()["SnapshotShipping/TcpPortRange"], 1, name.MaxPort)
	if err != nil || len(ranges) == 0 {
		ranges = name.DefaultShippingPorts()
	}
	for _, r := range ranges {
		out = append(out, link.PortRange(r))
	}
	return out
}
