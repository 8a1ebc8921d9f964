package faults_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestFailedDisk makes a disk fail. DRBD reports the state Failed only briefly. The replica must get the
// property SkipDisk, explain why, and keep working over the network. It must reattach the disk when the user
// clears the property.
func TestFailedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.Node("n2").DRBD.FailDisk("data", 0)
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "Diskless", "n3": "UpToDate"})
		r, _ := c.World().Resources.Get("data", "n2")
		if got := r.Props["DrbdOptions/SkipDisk"]; got != "True" {
			t.Fatalf("SkipDisk is %q", got)
		}
		explanation := ""
		for _, e := range cluster.Get[[]v1.Explanation](c, "/v1/explain/resources/data") {
			explanation += e.Missing + e.Reason
		}
		if !strings.Contains(explanation, "SkipDisk") {
			t.Errorf("the explanation does not mention SkipDisk: %s", explanation)
		}
		before := len(c.Node("n2").Machine.Commands())
		time.Sleep(time.Hour) // simulated time
		for _, cmd := range c.Node("n2").Machine.Commands()[before:] {
			if strings.Contains(cmd.String(), "adjust") {
				t.Errorf("the satellite keeps trying to attach the failed disk: %s", cmd)
			}
		}
		c.Must("PUT", "/v1/resource-definitions/data/resources/n2",
			v1.ResourceModify{DeleteProps: []string{"DrbdOptions/SkipDisk"}})
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	})
}
