package node_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestNodeWithoutDRBD checks that a node without the DRBD kernel module reports this and gets no replicas,
// whether placed automatically or explicitly. A node whose DRBD version has a known bug is used, with a
// warning.
func TestNodeWithoutDRBD(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		c.AddNode("bare", 64<<20)
		c.Network = simhost.NewNetwork()
		for _, name := range []string{"n1", "n2"} {
			n := c.AddNode(name, 64<<20)
			n.Stop()
			n.DRBD.Kernel = "9.2.18"
			n.Start(c.Logger())
		}
		c.StartController()
		defer c.Close()
		for _, n := range []string{"bare", "n1", "n2"} {
			c.Register(n)
		}
		for _, n := range cluster.Get[[]v1.Node](c, "/v1/nodes") {
			reasons, unsupported := n.UnsupportedLayers["DRBD"]
			explained := len(reasons) > 0 && strings.Contains(strings.Join(reasons, " "), "drbd")
			if unsupported != (n.Name == "bare") || (unsupported && !explained) {
				t.Errorf("%s: reasons why DRBD is unsupported = %q", n.Name, reasons)
			}
			if warned := strings.Contains(strings.Join(n.Warnings, " "),
				"silently diverge"); warned != (n.Name != "bare") {
				t.Errorf("%s: warnings = %q", n.Name, n.Warnings)
			}
		}
		explanation := ""
		for _, e := range cluster.Get[[]v1.Explanation](c, "/v1/explain/nodes/n1") {
			explanation += e.Reason
		}
		if !strings.Contains(explanation, "9.2.18") || !strings.Contains(explanation, "silently diverge") {
			t.Errorf("explanation of node n1 = %q", explanation)
		}
		three, two := v1.FlexInt(3), v1.FlexInt(2)
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
			Name:         "three",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: &three},
		})
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
			Name:         "two",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: &two},
		})
		status, body := c.Call("POST", "/v1/resource-groups/three/spawn", v1.ResourceGroupSpawn{
			ResourceDefinitionName: "many",
			VolumeSizes:            []int64{1 << 20},
		})
		if status < http.StatusBadRequest || !strings.Contains(string(body), "bare") {
			t.Errorf("spawning three replicas returned %d %s", status, body)
		}
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		status, body = c.Call("POST", "/v1/resource-definitions/data/resources/bare",
			v1.ResourceCreate{Resource: &v1.Resource{Props: map[string]string{"StorPoolName": "pool"}}})
		if status < http.StatusBadRequest || !strings.Contains(string(body), "drbd") {
			t.Errorf("creating a replica explicitly returned %d %s", status, body)
		}
	})
}
