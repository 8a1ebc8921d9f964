package placement

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placer"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// The cached view of nodes and pools always reflects the current state, and views that were returned earlier
// never change.
func TestInputCacheIsCurrent(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := model.NewWorld()
		var returned []*placer.Pool
		var copies []placer.Pool
		for range rapid.IntRange(1, 12).Draw(t, "changes") {
			tx := w.Begin(model.Env{Now: time.Unix(1, 0)})
			for range rapid.IntRange(0, 3).Draw(t, "at once") {
				changeAny(t, tx)
			}
			compareWithUncached(t, tx.World)
			w = tx.Commit(1)
			compareWithUncached(t, w)
			for i, p := range returned {
				if *p != copies[i] {
					t.Fatalf("a previously returned pool changed: %+v, was %+v", *p, copies[i])
				}
			}
			returned, copies = Pools(w), nil
			for _, p := range returned {
				copies = append(copies, *p)
			}
		}
	})
}

// changeAny changes one input of the placer's view.
func changeAny(t *rapid.T, tx *model.Tx) {
	node := rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "node")
	pool := rapid.SampledFrom([]string{"p", "q"}).Draw(t, "pool")
	n := rapid.Int64Range(1, 3).Draw(t, "number")
	props := map[string]string{
		placer.KeyRatio:       fmt.Sprint(n),
		placer.KeyMinThinFree: fmt.Sprint(n * 10),
		KeyAutoplaceTarget:    fmt.Sprint(n == 1),
	}
	switch rapid.IntRange(0, 9).Draw(t, "what") {
	case 0:
		tx.PutNode(&model.Node{Name: node, Type: model.NodeSatellite, Evacuating: n == 2, Props: props})
	case 1:
		tx.SetNodeStatus(&model.NodeStatus{Node: node, State: model.ConnOnline, Host: &model.HostInfo{}})
	case 2:
		tx.SetNodeStatus(&model.NodeStatus{Node: node, State: model.ConnOffline, Reason: fmt.Sprint(n)})
	case 3, 4:
		kind := rapid.SampledFrom([]v1.ProviderKind{v1.ProviderKindLvm, v1.ProviderKindLvmThin,
			v1.ProviderKindDiskless}).Draw(t, "kind")
		tx.PutPool(&model.Pool{
			Node:  node,
			Name:  pool,
			Kind:  kind,
			Props: map[string]string{KeyAutoplaceTarget: fmt.Sprint(n == 1)},
		})
	case 5:
		tx.SetPoolStatus(&model.PoolStatus{Node: node, Pool: pool, Known: true, FreeKiB: n, TotalKiB: 3})
	case 6:
		tx.DeletePool(node, pool)
	case 7:
		tx.PutPoolDefinition(&model.PoolDefinition{Name: pool, Props: props})
	case 8:
		tx.SetController(&model.Controller{Props: props})
	case 9:
		tx.PutDefinition(&model.Definition{Name: "data", Volumes: []model.VolumeDefinition{{SizeKiB: n, Minor: -1}}})
		tx.PutResource(&model.Resource{Definition: "data", Node: node, Volumes: []model.Volume{{Pool: pool}}})
	}
}

// compareWithUncached compares the cached view with a freshly built view of every node and pool.
func compareWithUncached(t *rapid.T, w *model.World) {
	var pools []*placer.Pool
	for p := range w.Pools.All {
		pools = append(pools, Pool(w, p))
	}
	var nodes []*placer.Node
	for u := range w.NodeEntries {
		nodes = append(nodes, describeNode(nodeInputs{u, prop.IsFalse(w.Props()[KeyAutoplaceTarget])}))
	}
	if got := Pools(w); len(got)+len(pools) > 0 && !cmp.Equal(got, pools) {
		t.Fatalf("pools: %s", cmp.Diff(pools, got))
	}
	if got := Nodes(w); len(got)+len(nodes) > 0 && !cmp.Equal(got, nodes) {
		t.Fatalf("nodes: %s", cmp.Diff(nodes, got))
	}
}
