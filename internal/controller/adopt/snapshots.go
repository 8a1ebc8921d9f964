package adopt

import (
	"maps"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Bits of RESOURCE_DEFINITIONS.resource_flags in rows that describe a snapshot.
const (
	snapshotSuccessful = 1 << 0
	snapshotDelete     = 1 << 3
	snapshotAutomatic  = 1 << 8
)

// convertSnapshotNode converts the part of a snapshot that is on one node. The sources are the volumes of the
// replica on that node, which may no longer exist.
func (c *conversion) convertSnapshotNode(r resourceRow, l *layers, volumes, sources []volumeRow) model.SnapshotNode {
	created := time.UnixMilli(r.Created).UTC()
	out := model.SnapshotNode{
		Node:     c.names.nodes[r.Node],
		UUID:     r.UUID,
		Stack:    l.stack,
		Created:  &created,
		TakeOver: true,
	}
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

// convertSnapshots converts the complete snapshots. The map parts holds the per-node parts of each snapshot, by
// resource key and snapshot key.
func (c *conversion) convertSnapshots(parts map[[2]string][]model.SnapshotNode) {
	volumes := map[[2]string][]model.SnapshotVolume{}
	for _, r := range c.VolumeDefinitions {
		if r.Snapshot == "" {
			continue
		}
		snapshotKey := [2]string{r.Resource, r.Snapshot}
		volumes[snapshotKey] = append(volumes[snapshotKey], model.SnapshotVolume{
			Number:    r.Number,
			UUID:      r.UUID,
			SizeKiB:   r.SizeKiB,
			Gross:     r.Flags&volumeGross != 0,
			Encrypted: r.Flags&volumeEncrypted != 0,
			Props:     volumeProps(c.props["/SNAP_VLM_DFNS_VLM_DFN/"+r.Resource+"/"+r.Snapshot+"/"+decimal(r.Number)]),
		})
	}
	for _, r := range c.Definitions {
		if r.Snapshot == "" {
			continue
		}
		snapshotKey, name := [2]string{r.Key, r.Snapshot}, c.names.definitions[r.Key]
		object := describe("snapshot", r.SnapshotName) + " of " + describe("resource", name)
		if r.Flags&snapshotSuccessful == 0 || r.Flags&snapshotDelete != 0 {
			c.addFinding(object,
				"it is incomplete or was being deleted, and is skipped; its volumes remain on the nodes",
				"Remove it from the nodes manually.")
			continue
		}
		props := maps.Clone(c.props["/SNAP_DFNS/"+r.Key+"/"+r.Snapshot])
		// LINSTOR needs this property for restores. Holdfast has the same information in the per-node parts.
		delete(props, keyNodeIDs)
		s := &model.SnapshotDefinition{
			Definition: name,
			Name:       r.SnapshotName,
			UUID:       r.UUID,
			Nodes:      parts[snapshotKey],
			Volumes:    volumes[snapshotKey],
			Props:      c.validProps(prop.Snapshot, object, props),
		}
		if r.Flags&snapshotAutomatic != 0 && len(s.Nodes) > 0 {
			s.ScheduledAt = s.Nodes[0].Created
		}
		c.tx.PutSnapshot(s)
	}
}
