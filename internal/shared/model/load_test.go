package model_test

import (
	"encoding/json"
	"fmt"
	"runtime"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// storedRecords returns the records of the given number of definitions with three replicas each, in key
// order.
func storedRecords(t testing.TB, definitions int) func(func(kind, key string, data []byte) bool) {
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
		add("resource-definition", name, model.Definition{
			Name:    name,
			UUID:    name,
			Group:   "web",
			Stack:   stack,
			Props:   map[string]string{"Aux/app": "web"},
			Volumes: []model.VolumeDefinition{{SizeKiB: 1 << 20, Minor: 1000 + i}},
		})
		for n := range 3 {
			node := fmt.Sprintf("node%d", (i+n)%100)
			add("resource", name+"/"+node, model.Resource{
				Definition: name,
				Node:       node,
				UUID:       name + node,
				Stack:      stack,
				Props:      map[string]string{"StorPoolName": "pool", "DiskfulBy": "user"},
				Volumes:    []model.Volume{{UUID: name + node, Pool: "pool"}},
				DRBD:       &model.ReplicaDRBD{NodeID: n, Ports: []int{7000 + i%1000}, PeerSlots: 7},
			})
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

// TestLoadedObjectsAreIndependent checks that changing one loaded object does not affect the objects with
// which it shares interned values.
func TestLoadedObjectsAreIndependent(t *testing.T) {
	w := model.Load(1, storedRecords(t, 5000)).World
	if w.Definitions.Len() != 5000 || w.Resources.Len() != 15000 {
		t.Fatalf("loaded %d definitions and %d resources, want 5000 and 15000", w.Definitions.Len(), w.Resources.Len())
	}
	first, _ := w.Resources.Get("rsc000007", "node7")
	next := *first
	next.Stack = append(next.Stack, v1.LayerTypeLuks)
	other, _ := w.Resources.Get("rsc000007", "node8")
	stacksIntact := len(other.Stack) == 2 && len(first.Stack) == 2
	if !stacksIntact || other.Props["StorPoolName"] != "pool" || other.Volumes[0].UUID == first.Volumes[0].UUID {
		t.Errorf("replicas affect each other: %+v and %+v", first, other)
	}
}

func BenchmarkLoad(b *testing.B) {
	each := storedRecords(b, 20000)
	heapInUse := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heapInUse()
	var w *model.World
	for b.Loop() {
		w = model.Load(1, each).World
	}
	b.ReportMetric(float64(heapInUse()-before)/float64(w.Resources.Len()), "B/replica")
	runtime.KeepAlive(w)
}
