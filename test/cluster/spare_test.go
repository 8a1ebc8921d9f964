package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// TestSpare: a copy is added where its vote, before it is there, would take the quorum away
// from those that have the data. It comes all the same, and the volume stays usable.
func TestSpare(t *testing.T) {
	for name, tc := range map[string]struct {
		group  string
		nodes  int
		quorum string
		away   bool
		spares []string
	}{
		"one of two copies is away":             {group: "two", nodes: 4, away: true, spares: []string{"n4"}},
		"one of two copies is away, two spares": {group: "two", nodes: 5, away: true, spares: []string{"n4", "n5"}},
		"one of three copies is away":           {group: "three", nodes: 4, away: true, spares: []string{"n4"}},
		"a majority of one":                     {group: "one", nodes: 3, quorum: "majority", spares: []string{"n3"}},
		"all of one":                            {group: "one", nodes: 3, quorum: "all", spares: []string{"n3"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := replicated(t, tc.nodes)
				defer c.Close()
				groupOfOne(c)
				spawn(c, tc.group, "data")
				time.Sleep(time.Minute) // simulated time
				if tc.quorum != "" {
					c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{OverrideProps: map[string]string{"DrbdOptions/Resource/quorum": tc.quorum}})
				}
				if tc.away {
					c.Network.Isolate("n2")
					c.Node("n2").Cut(true)
					time.Sleep(time.Minute) // simulated time
				}
				for _, spare := range tc.spares {
					c.Must("POST", "/v1/resource-definitions/data/resources/"+spare, v1.ResourceCreate{Resource: &v1.Resource{Props: map[string]string{"StorPoolName": "pool"}}})
				}
				time.Sleep(time.Minute) // simulated time
				got := disks(c, "data")
				for _, node := range append(tc.spares, "n1") {
					disk := c.Node(node).DRBD.Inspect("data", 0)
					if got[node] != up || !disk.Quorum {
						t.Errorf("%s is %s, quorum %v", node, got[node], disk.Quorum)
					}
				}
				if got["n2"] != "" && tc.away {
					t.Error("the node that is away says", got["n2"])
				}
				put(t, c, "n1", "written")
			})
		})
	}
}

// TestSpareBeforeDRBDNoticesTheFailure adds a replica when the controller knows that a node is
// offline, but DRBD still reports it as connected. The remaining replica must keep its quorum.
func TestSpareBeforeDRBDNoticesTheFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 4)
		defer c.Close()
		spawn(c, "two", "data")
		time.Sleep(time.Minute) // simulated time
		c.Node("n2").Cut(true)
		time.Sleep(time.Minute) // simulated time
		c.Call("POST", "/v1/resource-definitions/data/resources/n4", v1.ResourceCreate{Resource: &v1.Resource{Props: map[string]string{"StorPoolName": "pool"}}})
		c.Network.Isolate("n2")
		time.Sleep(2 * time.Minute) // simulated time
		got := disks(c, "data")
		for _, node := range []string{"n1", "n4"} {
			if disk := c.Node(node).DRBD.Inspect("data", 0); got[node] != up || !disk.Quorum {
				t.Fatalf("%s is %s, quorum %v", node, got[node], disk.Quorum)
			}
		}
		put(t, c, "n1", "written")
	})
}

// TestQuorumLostWhileAddingReplica fails a diskful node before a third replica has connected, and
// follows the recovery in docs/known-limits.md.
func TestQuorumLostWhileAddingReplica(t *testing.T) {
	const definition, quorum = "/v1/resource-definitions/data", "DrbdOptions/Resource/quorum"
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 4)
		defer c.Close()
		spawn(c, "two", "data")
		time.Sleep(time.Minute) // simulated time
		put(t, c, "n1", "before")
		c.Network.Isolate("n4")
		c.Call("POST", definition+"/resources/n4?wait=1s", onPool("n4", "pool"))
		c.Network.Isolate("n2")
		c.Node("n2").Cut(true)
		time.Sleep(time.Minute) // simulated time
		if c.Node("n1").DRBD.Inspect("data", 0).Quorum {
			t.Fatal("n1 has kept its quorum; remove the case from docs/known-limits.md")
		}

		c.Call("PUT", definition, v1.ResourceDefinitionModify{OverrideProps: map[string]string{quorum: "off"}})
		reading(t, c, "data", "before", "n1")
		put(t, c, "n1", "after")
		c.Network.Heal("n4", "n1")
		c.Network.Heal("n4", "n3")
		time.Sleep(time.Minute) // simulated time
		c.Call("PUT", definition, v1.ResourceDefinitionModify{DeleteProps: []string{quorum}})
		time.Sleep(time.Minute) // simulated time
		reading(t, c, "data", "after", "n1", "n4")
		if got := Get[v1.ResourceDefinition](c, definition).Props[quorum]; got != "majority" {
			t.Errorf("quorum is %q in the end", got)
		}
	})
}
