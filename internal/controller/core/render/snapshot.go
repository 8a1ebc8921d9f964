package render

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// flagFailed marks a snapshot, or a node's part of it, whose data is missing.
const flagFailed = "FAILED_DEPLOYMENT"

// Snapshot renders a snapshot.
func Snapshot(w *model.World, s *model.SnapshotDefinition) v1.Snapshot {
	out := v1.Snapshot{
		Consistency:             s.Consistency,
		Name:                    s.Name,
		ResourceName:            s.Definition,
		UUID:                    s.UUID,
		Props:                   Props(s.Props),
		SnapshotDefinitionProps: Props(s.Props),
		Nodes:                   []string{},
		Snapshots:               []v1.SnapshotNode{},
		VolumeDefinitions:       []v1.SnapshotVolumeDefinition{},
	}
	if d, ok := w.Definitions.Get(s.Definition); ok {
		out.ResourceName, out.ResourceDefinitionProps = d.Name, Props(d.Props)
	}
	taken, lost := len(s.Nodes) > 0, 0
	for _, n := range s.Nodes {
		part := snapshotNode(s, n)
		if w.SnapshotLost(s, n) {
			part.Flags = append(part.Flags, flagFailed)
			lost++
		}
		if n.Suspicion != "" {
			part.Flags = append(part.Flags, "SUSPECT")
		}
		out.Nodes = append(out.Nodes, n.Node)
		out.Snapshots = append(out.Snapshots, part)
		taken = taken && n.Created != nil
	}
	switch {
	case !taken || s.Group != "": // no result yet
	case lost == len(s.Nodes):
		out.Flags = append(out.Flags, flagFailed)
	default:
		// The snapshot can be restored from the nodes that still have it.
		out.Flags = append(out.Flags, "SUCCESSFUL")
	}
	if s.Deleting != nil {
		out.Flags = append(out.Flags, "DELETE")
	}
	if s.ScheduledAt != nil {
		out.Flags = append(out.Flags, "AUTO_SNAPSHOT")
	}
	for _, v := range s.Volumes {
		out.VolumeDefinitions = append(out.VolumeDefinitions, v1.SnapshotVolumeDefinition{
			VolumeNumber:          int32(v.Number),
			SizeKiB:               v.SizeKiB,
			VolumeDefinitionProps: Props(v.Props),
		})
	}
	return out
}

func snapshotNode(s *model.SnapshotDefinition, n model.SnapshotNode) v1.SnapshotNode {
	out := v1.SnapshotNode{
		SnapshotName:    s.Name,
		NodeName:        n.Node,
		UUID:            n.UUID,
		SnapshotVolumes: []v1.SnapshotVolumeNode{},
	}
	if n.Created != nil {
		out.CreateTimestamp = n.Created.UnixMilli()
	}
	if n.Deleting != nil {
		out.Flags = []string{"DELETE"}
	}
	if len(n.Devices) > 0 {
		out.ResourceProps = map[string]string{model.KeyPool: n.Devices[0].Pool}
	}
	for _, d := range n.Devices {
		out.SnapshotVolumes = append(out.SnapshotVolumes, v1.SnapshotVolumeNode{UUID: d.UUID, VlmNr: int32(d.Number),
			VolumeProps: map[string]string{model.KeyPool: d.Pool}})
	}
	return out
}
