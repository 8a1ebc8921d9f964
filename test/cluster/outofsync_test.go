package cluster

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const dataSnapshots = "/v1/resource-definitions/data/snapshots"

// writtenPair is a cluster with the resource data on n1 and n2, and the node id of n2.
func writtenPair(t *testing.T) (c *Cluster, peerID int) {
	t.Helper()
	c = New(t, testLog(t))
	c.Rescan = time.Minute
	fill(c, 2)
	spawn(c, "two", "data")
	awaitDisks(t, c, "data", map[string]string{"n1": up, "n2": up})
	put(t, c, "n1", "good")
	r, _ := c.World().Resources.Get("data", "n2")
	return c, r.DRBD.NodeID
}

func runOn(t *testing.T, c *Cluster, node, command string) string {
	t.Helper()
	r, err := hostio.RunChecked(t.Context(), c.Node(node).Machine.Process(), hostio.Command(strings.Fields(command)...))
	if err != nil {
		t.Fatal(err)
	}
	return string(r.Stdout)
}

func assertInSync(t *testing.T, c *Cluster) {
	t.Helper()
	for _, n := range []string{"n1", "n2"} {
		state := runOn(t, c, n, "drbdsetup events2 --now --statistics")
		if got := c.Node(n).DRBD.Inspect("data", 0).Data; got != "good" || !strings.Contains(state, "out-of-sync:0 ") {
			t.Errorf("%s has %q and the state %s", n, got, state)
		}
	}
	if got := alertsOfKind(c, v1.AlertRedundancy); len(got) > 0 || !diagnosis(c).Healthy {
		t.Errorf("alerts %+v, diagnosis %+v", got, diagnosis(c))
	}
}

// TestStaleMarksAreCleared: marks on equal data do not block a snapshot and are cleared, whichever node
// is Primary.
func TestStaleMarksAreCleared(t *testing.T) {
	for _, primary := range []string{"n1", "n2"} {
		synctest.Test(t, func(t *testing.T) {
			c, peer := writtenPair(t)
			defer c.Close()
			runOn(t, c, primary, "drbdsetup primary data")
			c.Node("n1").DRBD.MarkStale("data", 0, peer)
			c.Must("POST", dataSnapshots, v1.Snapshot{Name: "snap"})
			if got := kept(c, "n2", "data", "snap"); got != "good" {
				t.Errorf("the snapshot has %q", got)
			}
			time.Sleep(3 * time.Minute) // simulated time
			assertInSync(t, c)
			_, log, _ := strings.Cut(runOn(t, c, primary, "dmesg"), "Online verify")
			if strings.Contains(log, "SyncTarget") {
				t.Errorf("the Primary was invalidated:\n%s", log)
			}
		})
	}
}

// TestDifferencesAreLeftToTheUser: different data is reported and never overwritten automatically, whether
// a user's verification has found it or the marks looked stale. The doctor's command repairs it.
func TestDifferencesAreLeftToTheUser(t *testing.T) {
	for _, verified := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			c, peer := writtenPair(t)
			defer c.Close()
			c.Node("n1").DRBD.Corrupt("data", 0, "bad")
			if verified {
				runOn(t, c, "n1", fmt.Sprintf("drbdsetup verify data %d 0", peer))
			} else {
				c.Node("n1").DRBD.MarkStale("data", 0, peer)
			}
			time.Sleep(7 * time.Hour) // simulated time
			a, b := c.Node("n1").DRBD.Inspect("data", 0), c.Node("n2").DRBD.Inspect("data", 0)
			if a.Data != "bad" || b.Data != "good" {
				t.Fatalf("a replica was overwritten: %+v, %+v", a, b)
			}
			if got := alertsOfKind(c, v1.AlertRedundancy); len(got) != 1 || got[0].Severity != v1.AlertCritical {
				t.Errorf("alerts: %+v", got)
			}
			if status, _ := c.Call("POST", dataSnapshots, v1.Snapshot{Name: "refused"}); status < 400 {
				t.Error("a snapshot of different replicas was taken")
			}
			for _, f := range diagnosis(c).Findings {
				for _, a := range f.Advice {
					if strings.HasSuffix(a.Text, "run on n2:") {
						runOn(t, c, "n2", a.Command)
					}
				}
			}
			time.Sleep(time.Minute) // simulated time
			assertInSync(t, c)
		})
	}
}
