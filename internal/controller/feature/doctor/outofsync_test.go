package doctor_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const dataSnapshots = "/v1/resource-definitions/data/snapshots"

// pairWithData returns a cluster with resource "data" written on n1 and n2, and the DRBD node ID of n2.
func pairWithData(t *testing.T) (c *clustertest.Cluster, peerID int) {
	t.Helper()
	c = clustertest.New(t)
	c.StartWithDRBD(2)
	c.Spawn("two", "data")
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	c.WriteData("n1", "good")
	r, _ := c.World().Resources.Get("data", "n2")
	return c, r.DRBD.NodeID
}

func runOn(t *testing.T, c *clustertest.Cluster, node, command string) string {
	t.Helper()
	r, err := hostio.RunChecked(t.Context(), c.Node(node).Machine.Process(), hostio.Command(strings.Fields(command)...))
	if err != nil {
		t.Fatal(err)
	}
	return string(r.Stdout)
}

func assertInSync(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	for _, n := range []string{"n1", "n2"} {
		state := runOn(t, c, n, "drbdsetup events2 --now --statistics")
		if got := c.Node(n).DRBD.Inspect("data", 0).Data; got != "good" || !strings.Contains(state, "out-of-sync:0 ") {
			t.Errorf("%s has data %q and state %s", n, got, state)
		}
	}
	if got := c.AlertsOfKind(v1.AlertRedundancy); len(got) > 0 || !c.Diagnosis("data").Healthy {
		t.Errorf("alerts %+v, diagnosis %+v", got, c.Diagnosis("data"))
	}
}

// TestStaleOutOfSyncBitsAreCleared checks that out-of-sync bits on identical data do not block a snapshot and
// are cleared, whichever node is Primary.
func TestStaleOutOfSyncBitsAreCleared(t *testing.T) {
	for _, primary := range []string{"n1", "n2"} {
		synctest.Test(t, func(t *testing.T) {
			c, peer := pairWithData(t)
			defer c.Close()
			runOn(t, c, primary, "drbdsetup primary data")
			c.Node("n1").DRBD.SetOutOfSync("data", 0, peer)
			c.Must("POST", dataSnapshots, v1.Snapshot{Name: "snap"})
			if got := c.SnapshotData("n2", "data", "snap"); got != "good" {
				t.Errorf("the snapshot has %q", got)
			}
			time.Sleep(3 * time.Minute) // simulated time
			assertInSync(t, c)
			log := runOn(t, c, primary, "dmesg")
			if strings.Contains(log, "SyncTarget") || strings.Contains(log, "Online verify") {
				t.Errorf("the Primary was invalidated or verified:\n%s", log)
			}
		})
	}
}

// TestDifferencesAreLeftToTheUser checks that differing data is reported and never overwritten automatically,
// whether a user's online verify found it or the out-of-sync bits looked stale. The user's choice repairs it.
func TestDifferencesAreLeftToTheUser(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	for _, verified := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c, peer := pairWithData(t)
			defer c.Close()
			c.Node("n1").DRBD.Corrupt("data", 0, "bad")
			if verified {
				runOn(t, c, "n1", fmt.Sprintf("drbdsetup verify data %d 0", peer))
			} else {
				c.Node("n1").DRBD.SetOutOfSync("data", 0, peer)
			}
			time.Sleep(7 * time.Hour) // simulated time
			a, b := c.Node("n1").DRBD.Inspect("data", 0), c.Node("n2").DRBD.Inspect("data", 0)
			if a.Data != "bad" || b.Data != "good" {
				t.Fatalf("a replica was overwritten: %+v, %+v", a, b)
			}
			if got := c.AlertsOfKind(v1.AlertScrub); len(got) != 1 || got[0].Severity != v1.AlertCritical {
				t.Errorf("alerts: %+v", got)
			}
			if status, _ := c.Call("POST", dataSnapshots, v1.Snapshot{Name: "refused"}); status < 400 {
				t.Error("a snapshot was taken although the replicas differ")
			}
			c.Must("POST", "/v1/resource-definitions/data/scrub", v1.ScrubRequest{Keep: "n2"})
			time.Sleep(time.Minute) // simulated time
			assertInSync(t, c)
		})
	}
}
