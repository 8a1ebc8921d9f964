package backup_test

import (
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestSourceNodeSelection checks which node sends a backup. Each node of an unreplicated resource has
// different data, so the requested node must send it. For a replicated resource, a node that does not use the
// resource is chosen.
func TestSourceNodeSelection(t *testing.T) {
	yes, now := true, time.Unix(1, 0)
	plain, replicated := []v1.LayerType{v1.LayerTypeStorage}, []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	for name, c := range map[string]struct {
		stack     []v1.LayerType
		inUse     *bool
		requested string
		want      string
	}{
		"requested node":                 {stack: plain, inUse: &yes, requested: "n1", want: "n1"},
		"requested node has no snapshot": {stack: plain, inUse: &yes, requested: "n3", want: ""},
		"replicated":                     {stack: replicated, inUse: &yes, want: "n1"},
		"replicated with preferred node": {stack: replicated, inUse: &yes, requested: "n2", want: "n2"},
	} {
		t.Run(name, func(t *testing.T) {
			tx := model.NewWorld().Begin(model.Env{Now: now})
			tx.PutDefinition(&model.Definition{Name: "db"})
			snap := &model.SnapshotDefinition{Definition: "db", Name: "s", UUID: "u"}
			for _, n := range []string{"n1", "n2"} {
				tx.PutNode(&model.Node{Name: n})
				tx.SetNodeStatus(&model.NodeStatus{Node: n, State: model.ConnOnline})
				snap.Nodes = append(snap.Nodes, model.SnapshotNode{Node: n, Stack: c.stack, Created: &now})
			}
			tx.PutSnapshot(snap)
			tx.SetResourceStatus(&model.ResourceStatus{Definition: "db", Node: "n2", InUse: c.inUse})
			tx.PutTransfer(&model.Transfer{
				ID:            "t",
				Definition:    "db",
				Snapshot:      "s",
				SnapshotUUID:  "u",
				Kind:          model.TransferBackup,
				Phase:         model.TransferQueued,
				PreferredNode: c.requested,
			})
			backup.StartQueued(tx, nil)
			if got, _ := tx.Transfers.Get("db", "t"); got.Node != c.want {
				t.Errorf("node = %q, want %q", got.Node, c.want)
			}
		})
	}
}
