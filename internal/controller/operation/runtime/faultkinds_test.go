package runtime_test

import (
	"encoding/json"
	"slices"
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const target = "iqn.2026-01.com.example:disk"

func newTarget() json.RawMessage {
	return json.RawMessage(`{"iqn":"` + target + `","service_ips":["10.0.0.99/24"],"resource_group":"two",
		"resource_timeout":300000000000,"volumes":[{"number":1,"size_kib":8192}]}`)
}

// moreScenarios covers verifications, snapshot moves and gateway targets.
func moreScenarios() []scenario {
	const verify = clustertest.BackupsPath + "/verify"
	verified := func(_ *testing.T, c *clustertest.Cluster) bool {
		return slices.ContainsFunc(slices.Collect(c.World().Transfers.All), func(t *model.Transfer) bool {
			return t.Kind != model.TransferBackup && t.Problem == ""
		})
	}
	return []scenario{
		{"verify", "verify", "POST", verify, v1.BackupVerify{RscName: "aa"}, verified},
		{"restore test", "restore-test", "POST", verify, v1.BackupVerify{RscName: "aa", Restore: true}, verified},
		{"move", "snapshot-move", "PUT", "/v1/nodes/n1/evacuate", nil, func(t *testing.T, c *clustertest.Cluster) bool {
			from, to := c.SnapshotData("n1", "aa", "s1"), c.SnapshotData("n3", "aa", "s1")
			if (from == "before") == (to == "before") {
				t.Errorf("the snapshot holds %q on n1 and %q on n3", from, to)
			}
			return to == "before"
		}},
		{"create target", "gateway", "POST", "/api/v2/iscsi", newTarget(), isServed},
		{"delete target", "gateway", "DELETE", "/api/v2/iscsi/" + target, nil,
			func(t *testing.T, c *clustertest.Cluster) bool {
				return !isServed(t, c) && !slices.Contains(c.Node("n2").DRBD.ResourceNames(), "disk")
			}},
	}
}

// isServed asks the resource agents of the hosts whether they export the target's volume.
func isServed(t *testing.T, c *clustertest.Cluster) bool {
	unit, err := snippet.ParseEntry("ocf:heartbeat:iSCSILogicalUnit lu1")
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc([]string{"n1", "n2", "n3"}, func(n string) bool {
		running, _ := promoter.IsRunning(t.Context(), c.Node(n).Machine, unit, "disk")
		return running
	})
}

// addThirdNode prepares a scenario that needs a third node, and returns a function that stops its promoters.
func addThirdNode(c *clustertest.Cluster, s scenario) (stop func()) {
	c.AddNode("n3", 64<<20)
	c.Register("n3")
	if s.kind == "snapshot-move" {
		for snapshot := range c.World().Snapshots.All {
			if snapshot.Name != "s1" {
				c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/"+snapshot.Name, nil)
			}
		}
		return func() {}
	}
	// The faults restart the satellite of n1, which would not restart its promoter.
	p := clustertest.NewPromoterCluster(c)
	p.StartPromoter("n2")
	if s.method == "DELETE" {
		c.Call("POST", "/api/v2/iscsi", newTarget())
	}
	return func() { p.StopPromoter("n2") }
}
