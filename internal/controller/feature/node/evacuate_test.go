package node_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestSnapshotsOfEvacuatedAndLostNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "both"})
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "only", Nodes: []string{"n1"}})
		for _, n := range []string{"n3", "n2", "n1"} { // the snapshots have no replica to follow
			c.Must("DELETE", "/v1/resource-definitions/aa/resources/"+n, nil)
		}
		rcs := c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		clustertest.ExpectWarning(t, rcs, "'both' of resource 'aa' remains")
		clustertest.ExpectWarning(t, rcs, "'only' of resource 'aa' remains")
		time.Sleep(5 * time.Minute) // simulated time
		if c.SnapshotData("n1", "aa", "only") != "before" {
			t.Error("the snapshot did not remain on the evacuated node")
		}
		c.ExpectAlerts("No node has a diskful replica", "still has snapshots")

		c.Node("n1").Stop()
		time.Sleep(time.Minute) // simulated time
		for _, query := range []string{"?dry_run=true", ""} {
			_, body := c.Call("DELETE", "/v1/nodes/n1/lost"+query, nil)
			if !strings.Contains(string(body), "'only' of resource 'aa' is lost") ||
				strings.Contains(string(body), "'both' of resource 'aa' is lost") {
				t.Errorf("node lost%s returned %s", query, body)
			}
		}
	})
}

func TestEvacuationAdviceNamesNodeOfUnreplicatedSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithUnreplicatedDisks(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		_, body := c.Call("PUT", "/v1/nodes/n2/evacuate", nil)
		if !strings.Contains(string(body), "--snapshot s1 --node n2") {
			t.Errorf("response = %s", body)
		}
		b := c.BackUp(v1.BackupCreate{RscName: "data", SnapName: "s1", NodeName: "n2"})
		if !b.Success || b.OriginNode != "n2" {
			t.Errorf("backup = %+v", b)
		}
	})
}
