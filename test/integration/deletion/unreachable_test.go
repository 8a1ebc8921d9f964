package deletion_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func replicaNodes(c *clustertest.Cluster, definition string) (out []string) {
	for r := range c.World().Resources.Under(definition) {
		out = append(out, r.Node)
	}
	slices.Sort(out)
	return out
}

// clusterWithPendingDeletion returns a cluster in which resource "data" is being deleted, but its replica on
// n3 remains because that node is unreachable.
func clusterWithPendingDeletion(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 3)
	c.Spawn("three", "data")
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	c.Node("n3").Disconnect()
	time.Sleep(time.Minute)
	c.Must("DELETE", "/v1/resource-definitions/data?wait=2s", nil)
	clustertest.Await(t, "the replicas on the other nodes are deleted", func() bool {
		return slices.Equal(replicaNodes(c, "data"), []string{"n3"})
	})
	return c
}

// TestDeletionWaitsForUnreachableNode checks that a replica on an unreachable node is not forgotten. The API
// reports which node blocks the deletion, and the node is cleaned up when it returns.
func TestDeletionWaitsForUnreachableNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithPendingDeletion(t)
		defer c.Close()
		rs := cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?resources=data")
		if len(rs) != 1 || !slices.Contains(rs[0].Flags, "DELETE") {
			t.Fatalf("remaining replicas = %+v", rs)
		}
		ds := cluster.Get[[]v1.ResourceDefinition](c, "/v1/resource-definitions")
		if len(ds) != 1 || !slices.Contains(ds[0].Flags, "DELETE") {
			t.Errorf("definitions = %+v", ds)
		}
		explanation := string(cluster.Get[json.RawMessage](c, "/v1/explain/resources/data"))
		if !strings.Contains(explanation, "n3") {
			t.Errorf("the explanation does not name the node that blocks the deletion: %s", explanation)
		}
		if running := c.Node("n3").DRBD.ResourceNames(); len(running) != 1 {
			t.Errorf("DRBD resources on the unreachable n3 = %v, want one", running)
		}
		c.Node("n3").AllowConnections()
		clustertest.Await(t, "the definition is deleted", func() bool { return c.World().Definitions.Len() == 0 })
		n := c.Node("n3")
		if files, err := n.Machine.Glob(t.Context(), "/var/lib/linstor.d/*.res"); err != nil ||
			len(files)+len(n.DRBD.ResourceNames()) > 0 {
			t.Errorf("left over on n3: %v, %v (%v)", files, n.DRBD.ResourceNames(), err)
		}
		if _, exists := n.Machine.File("/pool/data_00000.img"); exists {
			t.Error("the volume is left over on n3")
		}
	})
}

// TestNodeLostCompletesDeletion checks that declaring the node lost completes the deletion.
func TestNodeLostCompletesDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithPendingDeletion(t)
		defer c.Close()
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		clustertest.Await(t, "the definition is deleted", func() bool { return c.World().Definitions.Len() == 0 })
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	})
}

// TestRecreateDuringDeletion checks that a replica whose deletion is blocked can be created again. It must
// then have the latest data of its peers, however much of the old replica was left.
func TestRecreateDuringDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.WriteData("n1", "before")
		c.Node("n3").Disconnect()
		time.Sleep(time.Minute)
		c.Must("DELETE", "/v1/resource-definitions/data/resources/n3?wait=2s", nil)
		time.Sleep(10 * time.Second)
		c.WriteData("n1", "after")
		c.Must("POST", "/v1/resource-definitions/data/resources/n3?wait=2s", v1.ResourceCreate{Resource: &v1.Resource{
			Props: map[string]string{"StorPoolName": "pool"}}})
		c.Node("n3").AllowConnections()
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		if got := c.Node("n3").DRBD.Inspect("data", 0).Data; got != "after" {
			t.Errorf("n3 has %q after it was recreated, want the latest write", got)
		}
	})
}
