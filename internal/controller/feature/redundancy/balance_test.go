package redundancy_test

import (
	"fmt"
	"testing"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// txWithReplicas returns a transaction on four nodes with one DRBD definition whose group requests two
// replicas. The definition has the given number of replicas, with the given age and disk state.
func txWithReplicas(have int, age time.Duration, disk string, change func(*model.Tx)) *model.Tx {
	now := time.Unix(1_000_000, 0)
	n := 0
	tx := model.NewWorld().Begin(model.Env{Now: now, NewUUID: func() string { n++; return fmt.Sprint("uuid", n) }})
	stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	two := v1.FlexInt(2)
	tx.PutGroup(&model.Group{Name: "grp", Filter: v1.AutoSelectFilter{PlaceCount: &two}})
	tx.PutDefinition(&model.Definition{
		Name:    "data",
		Group:   "grp",
		Stack:   stack,
		Volumes: []model.VolumeDefinition{{SizeKiB: 1 << 10}},
	})
	for i := range 4 {
		name := fmt.Sprintf("n%d", i)
		tx.PutNode(&model.Node{Name: name, Type: model.NodeSatellite})
		tx.SetNodeStatus(&model.NodeStatus{Node: name, State: model.ConnOnline, Host: &model.HostInfo{Layers: stack,
			LayerSet:    map[v1.LayerType]bool{v1.LayerTypeDrbd: true, v1.LayerTypeStorage: true},
			ProviderSet: map[v1.ProviderKind]bool{v1.ProviderKindLvmThin: true}}})
		tx.PutPool(&model.Pool{Node: name, Name: "pool", Kind: v1.ProviderKindLvmThin})
		tx.SetPoolStatus(&model.PoolStatus{Node: name, Pool: "pool", Known: true, FreeKiB: 1 << 30, TotalKiB: 1 << 30})
		if i >= have {
			continue
		}
		created := now.Add(-age)
		tx.PutResource(&model.Resource{
			Definition: "data",
			Node:       name,
			Stack:      stack,
			Created:    &created,
			Volumes:    []model.Volume{{Pool: "pool"}},
		})
		tx.SetResourceStatus(&model.ResourceStatus{Definition: "data", Node: name, Progress: model.ProgressReady,
			Volumes: []model.VolumeStatus{{UsableKiB: 1 << 10, DiskState: disk}}})
	}
	if change != nil {
		change(tx)
	}
	return tx
}

// Balancing restores the place count and leaves unstable definitions alone.
func TestBalance(t *testing.T) {
	const old, young = 2 * time.Hour, 30 * time.Minute
	disable := func(tx *model.Tx) {
		d, _ := tx.Definitions.Get("data")
		next := *d
		next.Props = map[string]string{"BalanceResourcesEnabled": "false"}
		tx.PutDefinition(&next)
	}
	evacuating := func(tx *model.Tx) {
		n, _ := tx.Nodes.Get("n0")
		next := *n
		next.Evacuating = true
		tx.PutNode(&next)
	}
	cases := map[string]struct {
		have     int
		age      time.Duration
		disk     string
		change   func(*model.Tx)
		replicas int
		deleting int
	}{
		"at the place count":                            {2, old, "UpToDate", nil, 2, 0},
		"a missing replica is placed":                   {1, old, "UpToDate", nil, 2, 0},
		"surplus replicas are removed one at a time":    {4, old, "UpToDate", nil, 4, 1},
		"in the grace period":                           {1, young, "UpToDate", nil, 1, 0},
		"none up to date":                               {1, old, "Inconsistent", nil, 1, 0},
		"surplus, but none up to date":                  {3, old, "Inconsistent", nil, 3, 0},
		"disabled":                                      {1, old, "UpToDate", disable, 1, 0},
		"an evacuation chooses its own target":          {2, old, "UpToDate", evacuating, 2, 0},
		"a definition without replicas is not balanced": {0, old, "UpToDate", nil, 0, 0},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			tx := txWithReplicas(c.have, c.age, c.disk, c.change)
			redundancy.Balance(tx)
			replicas, deleting := 0, 0
			for r := range tx.Resources.Under("data") {
				replicas++
				if r.Deleting != nil {
					deleting++
				}
			}
			if replicas != c.replicas || deleting != c.deleting {
				t.Errorf("%d replicas, %d of them being deleted; want %d and %d",
					replicas, deleting, c.replicas, c.deleting)
			}
		})
	}
}

func TestCloneIsSpreadOnce(t *testing.T) {
	for name, c := range map[string]struct {
		freeKiB [4]int64
		want    string
	}{
		"the fullest disk moves":   {[4]int64{8 << 26, 4 << 26, 2 << 26, 15 << 26}, "n1 n3"},
		"no other pool is emptier": {[4]int64{8 << 26, 8 << 26, 4 << 26, 8 << 26}, " "},
	} {
		tx := txWithReplicas(2, 2*time.Hour, "UpToDate", func(tx *model.Tx) {
			d, _ := tx.Definitions.Get("data")
			clone := *d
			clone.BalanceOnce = true
			tx.PutDefinition(&clone)
			for i, free := range c.freeKiB {
				tx.SetPoolStatus(&model.PoolStatus{Node: fmt.Sprint("n", i), Pool: "pool", Known: true, FreeKiB: free,
					TotalKiB: 1 << 30})
			}
		})
		redundancy.Balance(tx)
		d, _ := tx.Definitions.Get("data")
		if m := d.RunningMove(); m.From.Node+" "+m.To.Node != c.want || d.BalanceOnce || d.UnmetNeed != nil {
			t.Errorf("%s: the move is %+v; pending: %t, %+v", name, m, d.BalanceOnce, d.UnmetNeed)
		}
	}
}
