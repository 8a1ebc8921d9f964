package engine

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfast-storage/holdfast/internal/controller/store"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestChangeSet checks that a record that several requests change is stored once, with its last value, and
// that records keep the order of their first change.
func TestChangeSet(t *testing.T) {
	var m changeSet
	m.add(nil)
	m.add([]model.Change{{Kind: "k", Key: "a", Data: []byte("1")}, {Kind: "k", Key: "b", Data: []byte("1")}})
	m.add([]model.Change{{
		Kind: "k",
		Key:  "c",
		Data: []byte("2"),
	}, {Kind: "k", Key: "a", Data: []byte("2")}, {Kind: "l", Key: "a", Data: []byte("2")}})
	m.add([]model.Change{{Kind: "k", Key: "c"}, {Kind: "k", Key: "a", Data: []byte("3")}})
	want := []store.Change{{Kind: "k", Key: "a", Data: []byte("3")}, {Kind: "k", Key: "b", Data: []byte("1")},
		{Kind: "k", Key: "c"}, {Kind: "l", Key: "a", Data: []byte("2")}}
	if d := cmp.Diff(want, m.list); d != "" {
		t.Error(d)
	}
}
