package resource_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestLateFirstReplica checks that a node that is isolated during the spawn later joins its peers and
// receives the data that they have written in the meantime.
func TestLateFirstReplica(t *testing.T) {
	for _, late := range []string{"n1", "n2", "n3"} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.WithDRBD(t, 3)
			defer c.Close()
			c.Network.Isolate(late)
			c.Spawn("three", "data")
			for _, n := range []string{"n1", "n2", "n3"} {
				if n != late {
					clustertest.Await(t, "data on "+n+" is UpToDate", func() bool {
						return c.Node(n).DRBD.Inspect("data", 0).Disk == "UpToDate"
					})
					c.WriteData(n, "written on "+n)
				}
			}
			c.Network.HealAll()
			c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
			want := c.Node("n3").DRBD.Inspect("data", 0).Data
			for _, n := range []string{"n1", "n2"} {
				if got := c.Node(n).DRBD.Inspect("data", 0).Data; got != want || !strings.HasPrefix(got, "written") {
					t.Errorf("with %s late, %s has %q and n3 has %q", late, n, got, want)
				}
			}
		})
	}
}
