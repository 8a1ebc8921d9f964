package all_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func eventsOf(path string, old, now *model.World, touched model.Touched) []route.Event {
	for _, f := range all.Features() {
		for _, rt := range f.Routes {
			if rt.Path() == path {
				return rt.Events.Changes(old, now, touched)
			}
		}
	}
	panic("no event stream " + path)
}

// applyChange commits a change and returns the new World with the resulting may-promote events and node
// events.
func applyChange(w *model.World, change func(tx *model.Tx)) (*model.World, []route.Event, []route.Event) {
	tx := w.Begin(model.Env{})
	change(tx)
	touched := tx.Touched()
	now := tx.Commit(w.Rev + 1)
	return now, eventsOf("/v1/events/drbd/promotion", w, now, touched), eventsOf("/v1/events/nodes", w, now, touched)
}

func mayPromoteStatus(may bool) *model.ResourceStatus {
	return &model.ResourceStatus{Definition: "d", Node: "n", DRBD: &link.DRBDReport{MayPromote: &may}}
}

// TestMayPromoteEvents expects one event for each change and one when the replica is deleted.
func TestMayPromoteEvents(t *testing.T) {
	w, _, nodes := applyChange(model.NewWorld(), func(tx *model.Tx) {
		tx.PutNode(&model.Node{Name: "n", Type: model.NodeSatellite})
		tx.SetNodeStatus(&model.NodeStatus{Node: "n", State: model.ConnOnline})
		tx.PutDefinition(&model.Definition{Name: "d"})
		tx.PutResource(&model.Resource{
			Definition: "d",
			Node:       "n",
			Stack:      []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage},
		})
	})
	if len(nodes) != 1 || nodes[0].Name != "node-create" {
		t.Errorf("events of a new node: %+v", nodes)
	}
	steps := []struct {
		name   string
		change func(tx *model.Tx)
		want   []bool
	}{
		{"becomes promotable", func(tx *model.Tx) { tx.SetResourceStatus(mayPromoteStatus(true)) }, []bool{true}},
		{"unchanged", func(tx *model.Tx) { tx.SetResourceStatus(mayPromoteStatus(true)) }, nil},
		{"no longer promotable", func(tx *model.Tx) { tx.SetResourceStatus(mayPromoteStatus(false)) }, []bool{false}},
		{"promotable again", func(tx *model.Tx) { tx.SetResourceStatus(mayPromoteStatus(true)) }, []bool{true}},
		{"node goes offline", func(tx *model.Tx) {
			tx.SetNodeStatus(&model.NodeStatus{Node: "n", State: model.ConnOffline})
		}, []bool{false}},
		{"node comes back online", func(tx *model.Tx) {
			tx.SetNodeStatus(&model.NodeStatus{Node: "n", State: model.ConnOnline})
		}, []bool{true}},
		{"replica deleted", func(tx *model.Tx) { tx.DeleteResource("d", "n") }, []bool{false}},
	}
	for _, s := range steps {
		var got []route.Event
		w, got, _ = applyChange(w, s.change)
		if len(got) != len(s.want) {
			t.Fatalf("%s: events are %+v, want %v", s.name, got, s.want)
		}
		for i, want := range s.want {
			if e := got[i].Data.(v1.EventMayPromoteChange); e.MayPromote != want || e.ResourceName != "d" ||
				e.NodeName != "n" {
				t.Errorf("%s: event is %+v, want %v", s.name, e, want)
			}
		}
	}
}

// TestNodeEvents checks the event name for each kind of node change.
func TestNodeEvents(t *testing.T) {
	w, _, _ := applyChange(model.NewWorld(), func(tx *model.Tx) { tx.PutNode(&model.Node{Name: "n"}) })
	for _, s := range []struct {
		node model.Node
		want string
	}{
		{model.Node{Name: "n", Evacuating: true}, "node-evacuate"},
		{model.Node{Name: "n"}, "node-restored"},
		{model.Node{Name: "n", Evicted: true}, "node-evicted"},
		{model.Node{Name: "n", Evicted: true, Type: model.NodeSatellite}, "node-modified"},
	} {
		var got []route.Event
		w, _, got = applyChange(w, func(tx *model.Tx) { tx.PutNode(&s.node) })
		if len(got) != 1 || got[0].Name != s.want {
			t.Errorf("events are %+v, want %s", got, s.want)
		}
	}
}

// TestTargetEvents checks that changing or deleting a target produces an event that does not contain the
// password.
func TestTargetEvents(t *testing.T) {
	empty := model.NewWorld()
	tx := empty.Begin(model.Env{})
	tx.PutTarget(&model.Target{Kind: model.TargetISCSI, ID: "iqn", Password: "hush"})
	targetEvents := func(old, now *model.World) []route.Event {
		return eventsOf("/api/v2/events", old, now, tx.Touched())
	}
	created, same, deleted := targetEvents(empty, tx.World), targetEvents(tx.World, tx.World),
		targetEvents(tx.World, empty)
	createdOK := len(created) == 1 && created[0].Name == "target-change" &&
		!strings.Contains(fmt.Sprint(created), "hush")
	deletedOK := len(deleted) == 1 && deleted[0].Name == "target-delete"
	if !createdOK || len(same) > 0 || !deletedOK {
		t.Errorf("created %v, unchanged %v, deleted %v", created, same, deleted)
	}
}
