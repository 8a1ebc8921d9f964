package lifecycle_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestSpawnResizeDelete runs the basic life cycle of a resource: spawn, resize and delete.
func TestSpawnResizeDelete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithoutDRBD(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups/grp/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "data",
			VolumeSizes:            []int64{1 << 20},
		})
		rows := cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources")
		if len(rows) != 2 {
			t.Fatalf("spawned %d replicas, want 2: %+v", len(rows), rows)
		}
		for _, r := range rows {
			v := r.Volumes[0]
			if v.DevicePath == "" || *v.UsableSizeKiB != 1<<20 {
				t.Errorf("replica on %s: device %q of %d KiB", r.NodeName, v.DevicePath, *v.UsableSizeKiB)
			}
		}
		size := int64(2 << 20)
		c.Must("PUT", "/v1/resource-definitions/data/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: &size})
		for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources") {
			if got := *r.Volumes[0].UsableSizeKiB; got != size {
				t.Errorf("replica on %s has %d KiB after the resize, want %d", r.NodeName, got, size)
			}
		}
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		if left := cluster.Get[[]v1.ResourceDefinition](c, "/v1/resource-definitions"); len(left) != 0 {
			t.Fatalf("the definition still exists: %+v", left)
		}
	})
}

// TestReplicated runs the basic life cycle of a replicated resource: three replicas without an initial sync,
// a resize on all nodes, and deletion.
func TestReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		size := int64(2 << 20)
		c.Must("PUT", "/v1/resource-definitions/data/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: &size})
		for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources") {
			if got := *r.Volumes[0].UsableSizeKiB; got < size {
				t.Errorf("replica on %s has %d KiB after the resize, want %d", r.NodeName, got, size)
			}
		}
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		if left := cluster.Get[[]v1.ResourceDefinition](c, "/v1/resource-definitions"); len(left) != 0 {
			t.Fatalf("the definition still exists: %+v", left)
		}
	})
}

// TestTiebreaker checks that two diskful replicas get a diskless tiebreaker as the third quorum vote.
func TestTiebreaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("two", "data")
		time.Sleep(time.Minute)
		got := c.DiskStates("data")
		count := map[string]int{}
		for _, d := range got {
			count[d]++
		}
		if count["UpToDate"] != 2 || count["Diskless"]+count["TieBreaker"] != 1 {
			t.Fatalf("disk states = %v, want two diskful replicas and a tiebreaker", got)
		}
	})
}

// TestJournal checks that a change is recorded in the journal with its revision and its actor.
func TestJournal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithoutDRBD(t)
		defer c.Close()
		time.Sleep(time.Minute) // simulated time; the changes that follow the start must not share the revision
		c.Must("PUT", "/v1/key-value-store/notes", v1.KeyValueStoreModify{OverrideProps: map[string]string{"a": "1"}})
		rev := c.World().Rev
		c.StopController()
		c.StartController()
		status, body := c.Call("GET", "/v1/journal?limit=500", nil)
		var entries []v1.JournalEntry
		if status != http.StatusOK || json.Unmarshal(body, &entries) != nil {
			t.Fatalf("the journal request returned %d: %s", status, body)
		}
		for _, e := range entries {
			if e.Revision != int64(rev) {
				continue
			}
			if len(e.Changes) == 1 && e.Changes[0] == "modify key-value-store NOTES" &&
				strings.HasPrefix(e.Actors[0], "rest ") {
				return
			}
			t.Fatalf("revision %d is recorded as %+v", rev, e)
		}
		t.Fatalf("revision %d is not in the journal: %s", rev, body)
	})
}
