package model

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"
)

// content returns all tables and indexes of a World by name.
func content(w *World) map[string]map[string]any {
	tables := map[string]sortedMap{"byNode": w.byNode.m, "byPool": w.byPool.m, "byGroup": w.byGroup.m,
		"reservations": w.reservations, "counts": w.replicaCounts, "minors": w.minors.runs, "ports": w.ports.runs,
		"duplicate minors": w.minors.duplicates, "duplicate ports": w.ports.duplicates}
	for _, k := range kinds() {
		tables[k.name] = k.table(w)
	}
	out := map[string]map[string]any{}
	for name, table := range tables {
		out[name] = map[string]any{}
		table.scan(func(key string, v any) bool {
			if v != any(0) && v != any(Reservation{}) {
				out[name][key] = v
			}
			return true
		})
	}
	return out
}

func drawChange(t *rapid.T, tx *Tx) {
	number := func() int { return rapid.IntRange(0, 2).Draw(t, "number") }
	name := func(prefix string) string { return fmt.Sprint(prefix, number()) }
	rapid.SampledFrom([]func(){
		func() {
			tx.PutDefinition(&Definition{Name: name("d"), Group: name("g"),
				Volumes: []VolumeDefinition{{SizeKiB: 4096 << number(), Minor: number()}}})
		},
		func() {
			tx.PutResource(&Resource{Definition: name("d"), Node: name("n"), Volumes: []Volume{{Pool: name("p")}},
				DRBD: &ReplicaDRBD{Ports: []int{number()}, PeerSlots: 7}})
		},
		func() { tx.PutFile(&ExternalFile{Path: name("/etc/File")}) },
		func() { tx.PutPool(&Pool{Node: name("n"), Name: name("p")}) },
		func() { tx.DeleteDefinition(name("d")) },
		func() { tx.DeleteResource(name("d"), name("n")) },
		func() { tx.DeleteFile(name("/etc/File")) },
		func() { tx.DeleteNode(name("n")) },
	}).Draw(t, "change")()
}

func TestReplayEqualsLoad(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		leader, standby, stored := NewWorld(), NewWorld(), map[recordKey][]byte{}
		for rev := range uint64(8) {
			tx := leader.Begin(Env{})
			for range rapid.IntRange(1, 6).Draw(t, "changes") {
				drawChange(t, tx)
			}
			changes, err := tx.Changes()
			if err != nil {
				t.Fatal(err)
			}
			leader = tx.Commit(rev)
			for _, c := range changes {
				stored[recordKey{c.Kind, c.Key}] = c.Data
			}
			if err := standby.Replay(rev, rapid.Permutation(changes).Draw(t, "order")); err != nil {
				t.Fatal(err)
			}
		}
		loaded := Load(standby.Rev, func(yield func(kind, key string, data []byte) bool) {
			for k, data := range stored {
				if data != nil {
					yield(k.kind, k.key, data)
				}
			}
		})
		if diff := cmp.Diff(content(loaded.World), content(standby)); diff != "" {
			t.Errorf("(-loaded +replayed):\n%s", diff)
		}
	})
}

// TestKindsNameTheirTables checks that a deletion is replayed on the table that holds the object.
func TestKindsNameTheirTables(t *testing.T) {
	for _, k := range kinds() {
		w := NewWorld()
		if err := w.Replay(1, []Change{{Kind: k.name, Key: "key", Data: []byte("{}")}}); err != nil {
			t.Fatal(err)
		}
		if k.table(w).len() != 1 {
			t.Errorf("a %s is not in the table of its kind", k.name)
		}
	}
}
