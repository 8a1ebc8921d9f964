package model

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// TestKey checks that a key is the joined name parts in upper case, whatever characters they contain, and
// that lookups ignore case.
func TestKey(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		parts := rapid.SliceOfN(rapid.OneOf(rapid.String(), rapid.StringMatching(`[a-zA-Z0-9_.-]{1,70}`),
			rapid.SampledFrom([]string{"ß", "ı", "\xff", "ǆ"})), 1, 3).Draw(t, "parts")
		want := strings.ToUpper(strings.Join(parts, "/"))
		if got := Key(parts...); got != want {
			t.Fatalf("Key(%q) = %q, want %q", parts, got, want)
		}
		table := newTable[Node]()
		n := &Node{}
		table.m.set(want, n)
		if got, ok := table.Get(parts...); !ok || got != n {
			t.Fatalf("Get(%q) does not find the object", parts)
		}
		if _, ok := table.Get(append(parts, "other")...); ok {
			t.Fatalf("Get(%q) with an extra part finds an object", parts)
		}
	})
}

// TestEntriesMatchLookups checks that PoolEntries and NodeEntries return the same values as individual
// lookups.
func TestEntriesMatchLookups(t *testing.T) {
	names := []string{"a", "a-1", "a.1", "B", "b1", "c", "C/x"}
	rapid.Check(t, func(t *rapid.T) {
		tx := NewWorld().Begin(Env{Now: time.Unix(1, 0)})
		drawNames := func(label string) []string {
			return rapid.SliceOfDistinct(rapid.SampledFrom(names), rapid.ID[string]).Draw(t, label)
		}
		tx.PutDefinition(&Definition{Name: "data", Volumes: []VolumeDefinition{{SizeKiB: 4, Minor: -1}}})
		for _, n := range drawNames("nodes") {
			tx.PutNode(&Node{Name: n})
		}
		for _, n := range drawNames("node statuses") {
			tx.SetNodeStatus(&NodeStatus{Node: n})
		}
		for _, n := range drawNames("replicas") {
			tx.PutResource(&Resource{Definition: "data", Node: n, Volumes: []Volume{{Pool: "p"}}})
		}
		for _, pool := range []string{"p", "q"} {
			for _, n := range drawNames("pools") {
				tx.PutPool(&Pool{Node: n, Name: pool})
			}
			for _, n := range drawNames("pool statuses") {
				tx.SetPoolStatus(&PoolStatus{Node: n, Pool: pool})
			}
		}
		checkEntries(t, tx.Commit(1))
	})
}

func checkEntries(t *rapid.T, w *World) {
	pools, nodes := slices.Collect(w.PoolEntries), slices.Collect(w.NodeEntries)
	if len(pools) != w.Pools.Len() || len(nodes) != w.Nodes.Len() {
		t.Fatalf("got %d of %d pools and %d of %d nodes", len(pools), w.Pools.Len(), len(nodes), w.Nodes.Len())
	}
	for _, u := range pools {
		st, _ := w.PoolStatus.Get(u.Pool.Node, u.Pool.Name)
		if reservation := w.PoolReservation(u.Pool.Node, u.Pool.Name); u.Status != st || u.Reservation != reservation {
			t.Fatalf("pool %s on %s: %v %v, want %v %v",
				u.Pool.Name, u.Pool.Node, u.Status, u.Reservation, st, reservation)
		}
	}
	for _, u := range nodes {
		st, _ := w.NodeStatus.Get(u.Node.Name)
		if count := w.ResourceCount(u.Node.Name); u.Status != st || u.Resources != count {
			t.Fatalf("node %s: %v %d, want %v %d", u.Node.Name, u.Status, u.Resources, st, count)
		}
	}
}
