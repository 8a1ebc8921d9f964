package backup_test

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestWhoseDataIsBackedUp: where nothing replicates a resource, each node has other data, and the
// backup has that of the node that was named; else a node that has less to do is taken.
func TestWhoseDataIsBackedUp(t *testing.T) {
	yes, now := true, time.Unix(1, 0)
	plain, replicated := []v1.LayerType{v1.LayerTypeStorage}, []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	for name, c := range map[string]struct {
		stack  []v1.LayerType
		inUse  *bool
		wanted string
		want   string
	}{
		"wanted":              {stack: plain, inUse: &yes, wanted: "n1", want: "n1"},
		"wanted is missing":   {stack: plain, inUse: &yes, wanted: "n3", want: ""},
		"replicated":          {stack: replicated, inUse: &yes, want: "n1"},
		"replicated, but one": {stack: replicated, inUse: &yes, wanted: "n2", want: "n2"},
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
			tx.PutTransfer(&model.Transfer{ID: "t", Definition: "db", Snapshot: "s", SnapshotUUID: "u", Kind: model.TransferBackup, Phase: model.TransferQueued, PreferredNode: c.wanted})
			backup.Begin(tx)
			if got, _ := tx.Transfers.Get("db", "t"); got.Node != c.want {
				t.Errorf("node %q is taken, want %q", got.Node, c.want)
			}
		})
	}
}
