package placement

import (
	"fmt"
	"slices"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Replicas are checked against the current filter of their group.
func TestViolationChecker(t *testing.T) {
	setRack := func(tx *model.Tx, node, value string) {
		n, _ := tx.Nodes.Get(node)
		next := *n
		next.Props = map[string]string{"Aux/rack": value}
		tx.PutNode(&next)
	}
	cases := map[string]struct {
		filter v1.AutoSelectFilter
		change func(*model.Tx)
		want   []string
	}{
		"empty filter": {},
		"in the pool":  {filter: v1.AutoSelectFilter{StoragePoolList: []string{"POOL"}}},
		"in another pool": {
			filter: v1.AutoSelectFilter{StoragePoolList: []string{"ssd"}},
			want: []string{"n0: the pool is not one of the requested pools: ssd",
				"n1: the pool is not one of the requested pools: ssd"},
		},
		"on a node that is not listed": {
			filter: v1.AutoSelectFilter{NodeNameList: []string{"n1", "n2"}},
			want:   []string{"n0: the node is not one of the requested nodes: n1, n2"},
		},
		"in different racks": {filter: v1.AutoSelectFilter{ReplicasOnDifferent: []string{"Aux/rack"}},
			change: func(tx *model.Tx) { setRack(tx, "n0", "a"); setRack(tx, "n1", "b") }},
		"in one rack": {
			filter: v1.AutoSelectFilter{ReplicasOnDifferent: []string{"Aux/rack"}},
			change: func(tx *model.Tx) { setRack(tx, "n0", "a"); setRack(tx, "n1", "a") },
			want: []string{"n0: 2 replicas on nodes with Aux/rack=a, at most 1 allowed",
				"n1: 2 replicas on nodes with Aux/rack=a, at most 1 allowed"},
		},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			tx := txWithReplicas(2, c.change)
			d, _ := tx.Definitions.Get("data")
			if got := ViolationChecker(tx.World, &model.Group{
				Name:   "grp",
				Filter: c.filter,
			})(d, tx.Resources.Under(d.Name)); !slices.Equal(got, c.want) {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// A checker that has already seen other definitions returns the same result as a new checker.
func TestViolationCheckerCache(t *testing.T) {
	tx := txWithReplicas(0, func(tx *model.Tx) {
		for i, rack := range []string{"a", "b", "a", ""} {
			n := &model.Node{Name: fmt.Sprint("n", i), Type: model.NodeSatellite}
			if rack != "" {
				n.Props = map[string]string{"Aux/rack": rack}
			}
			tx.PutNode(n)
			tx.PutPool(&model.Pool{Node: n.Name, Name: "san", Kind: v1.ProviderKindLvm, SharedSpace: "san"})
		}
		// Each node has no replica, a replica in one of the two pools, or a diskless replica.
		for i := range 256 {
			name := fmt.Sprint("d", i)
			tx.PutDefinition(&model.Definition{Name: name, Group: "grp"})
			for k := range 4 {
				variant := i >> (2 * k) & 3
				r := &model.Resource{
					Definition: name,
					Node:       fmt.Sprint("n", k),
					Volumes:    []model.Volume{{Pool: []string{"", "pool", "san", "pool"}[variant]}},
				}
				if variant == 3 {
					r.Diskless = model.Tiebreaker
				}
				if variant > 0 {
					tx.PutResource(r)
				}
			}
		}
	})
	for i, filter := range []v1.AutoSelectFilter{{}, {StoragePoolList: []string{"pool"}},
		{NodeNameList: []string{"n0", "n1"}},
		{ReplicasOnDifferent: []string{"Aux/rack"}}, {ReplicasOnSame: []string{"Aux/rack"}},
		{ReplicasOnDifferent: []string{"Aux/rack=b"}}} {
		g := &model.Group{Name: "grp", Filter: filter}
		reused := ViolationChecker(tx.World, g)
		for d := range tx.Definitions.All {
			all := tx.Resources.Under(d.Name)
			if got, want := reused(d, all), ViolationChecker(tx.World, g)(d, all); !slices.Equal(got, want) {
				t.Errorf("filter %d, %s: got %q, want %q", i, d.Name, got, want)
			}
		}
	}
}

// txWithReplicas returns a transaction on four nodes with one definition, which has the given number of replicas.
func txWithReplicas(count int, change func(*model.Tx)) *model.Tx {
	tx := model.NewWorld().Begin(model.Env{})
	stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	tx.PutDefinition(&model.Definition{Name: "data", Group: "grp", Stack: stack})
	for i := range 4 {
		name := fmt.Sprint("n", i)
		tx.PutNode(&model.Node{Name: name, Type: model.NodeSatellite})
		tx.PutPool(&model.Pool{Node: name, Name: "pool", Kind: v1.ProviderKindLvmThin})
		if i < count {
			tx.PutResource(&model.Resource{Definition: "data", Node: name, Stack: stack,
				Volumes: []model.Volume{{Pool: "pool"}}})
		}
	}
	if change != nil {
		change(tx)
	}
	return tx
}
