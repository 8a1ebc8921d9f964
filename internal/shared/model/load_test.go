package model_test

import (
	"encoding/json"
	"fmt"
	"runtime"
	"testing"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// stored are records of definitions with three replicas each, in the order of their keys.
func stored(t testing.TB, definitions int) func(func(kind, key string, data []byte) bool) {
	t.Helper()
	type rec struct {
		kind, key string
		data      []byte
	}
	var all []rec
	add := func(kind, key string, v any) {
		data, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, rec{kind, key, data})
	}
	for i := range definitions {
		name := fmt.Sprintf("rsc%06d", i)
		stack := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
		add("resource-definition", name, model.Definition{Name: name, UUID: name, Group: "web", Stack: stack, Props: map[string]string{"Aux/app": "web"},
			Volumes: []model.VolumeDefinition{{SizeKiB: 1 << 20, Minor: 1000 + i}}})
		for n := range 3 {
			node := fmt.Sprintf("node%d", (i+n)%100)
			add("resource", name+"/"+node, model.Resource{Definition: name, Node: node, UUID: name + node, Stack: stack, Props: map[string]string{"StorPoolName": "pool", "DiskfulBy": "user"},
				Volumes: []model.Volume{{UUID: name + node, Pool: "pool"}}, DRBD: &model.ReplicaDRBD{NodeID: n, Ports: []int{7000 + i%1000}, PeerSlots: 7}})
		}
	}
	return func(yield func(kind, key string, data []byte) bool) {
		for _, r := range all {
			if !yield(r.kind, r.key, r.data) {
				return
			}
		}
	}
}

// TestLoadedAreApart: what objects share after they were read does not change with one of them.
func TestLoadedAreApart(t *testing.T) {
	w := model.Load(1, stored(t, 5000)).World
	if w.Definitions.Len() != 5000 || w.Resources.Len() != 15000 {
		t.Fatalf("%d definitions, %d resources", w.Definitions.Len(), w.Resources.Len())
	}
	one, _ := w.Resources.Get("rsc000007", "node7")
	next := *one
	next.Stack = append(next.Stack, v1.LayerTypeLuks)
	other, _ := w.Resources.Get("rsc000007", "node8")
	if len(other.Stack) != 2 || len(one.Stack) != 2 || other.Props["StorPoolName"] != "pool" || other.Volumes[0].UUID == one.Volumes[0].UUID {
		t.Errorf("%+v and %+v", one, other)
	}
}

func BenchmarkLoad(b *testing.B) {
	each := stored(b, 20000)
	live := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := live()
	var w *model.World
	for b.Loop() {
		w = model.Load(1, each).World
	}
	b.ReportMetric(float64(live()-before)/float64(w.Resources.Len()), "B/replica")
	runtime.KeepAlive(w)
}
