package adopt

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Bits of RESOURCE_DEFINITIONS.resource_flags where the row is a snapshot.
const (
	snapshotSuccessful = 1 << 0
	snapshotDelete     = 1 << 3
	snapshotAutomatic  = 1 << 8
)

// snapshotNode is the part of a snapshot that a node has. sources are the volumes of the replica
// there, which may be gone.
func (c *conversion) snapshotNode(r resourceRow, l *layers, volumes, sources []volumeRow) model.SnapshotNode {
	created := time.UnixMilli(r.Created).UTC()
	out := model.SnapshotNode{Node: c.names.nodes[r.Node], UUID: r.UUID, Stack: l.stack, Created: &created, TakeOver: true}
	if l.drbd != nil {
		out.PeerSlots = l.drbd.PeerSlots
	}
	for _, row := range volumes {
		v := l.volume(row.Number)
		d := model.SnapshotDevice{Number: row.Number, UUID: row.UUID, Pool: v.Pool, Parts: v.Parts, Key: v.Key}
		if i := slices.IndexFunc(sources, func(s volumeRow) bool { return s.Number == row.Number }); i >= 0 {
			d.Source = sources[i].UUID
		}
		out.Devices = append(out.Devices, d)
	}
	slices.SortFunc(out.Devices, func(a, b model.SnapshotDevice) int { return a.Number - b.Number })
	return out
}

// snapshots takes over those that are complete. parts has what nodes have of each, by the keys of
// its resource and its own.
func (c *conversion) snapshots(parts map[[2]string][]model.SnapshotNode) {
	volumes := map[[2]string][]model.SnapshotVolume{}
	for _, r := range c.VolumeDefinitions {
		if r.Snapshot == "" {
			continue
		}
		of := [2]string{r.Resource, r.Snapshot}
		volumes[of] = append(volumes[of], model.SnapshotVolume{Number: r.Number, UUID: r.UUID, SizeKiB: r.SizeKiB,
			Gross: r.Flags&volumeGross != 0, Encrypted: r.Flags&volumeEncrypted != 0,
			Props: volumeProps(c.props["/SNAP_VLM_DFNS_VLM_DFN/"+r.Resource+"/"+r.Snapshot+"/"+decimal(r.Number)])})
	}
	for _, r := range c.Definitions {
		if r.Snapshot == "" {
			continue
		}
		of, name := [2]string{r.Key, r.Snapshot}, c.names.definitions[r.Key]
		object := quoted("snapshot", r.SnapshotName) + " of " + quoted("resource", name)
		if r.Flags&snapshotSuccessful == 0 || r.Flags&snapshotDelete != 0 {
			c.find(object, "it is not complete, or was being deleted, and is left out; the nodes keep what there is of it", "Remove it on the nodes by hand.")
			continue
		}
		props := maps.Clone(c.props["/SNAP_DFNS/"+r.Key+"/"+r.Snapshot])
		// LINSTOR's note for restoring it; here the parts of a snapshot say the same.
		delete(props, keyNodeIDs)
		s := &model.SnapshotDefinition{Definition: name, Name: r.SnapshotName, UUID: r.UUID, Nodes: parts[of], Volumes: volumes[of],
			Props: c.accepted(prop.Snapshot, object, props)}
		if r.Flags&snapshotAutomatic != 0 && len(s.Nodes) > 0 {
			s.Automatic = s.Nodes[0].Created
		}
		c.tx.PutSnapshot(s)
	}
}
