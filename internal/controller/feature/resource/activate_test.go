package resource_test

import (
	"testing"
	"testing/synctest"

	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestActivateWaitsForReplica checks that an activate request returns when the replica is usable again, not
// as soon as its peers have been notified.
func TestActivateWaitsForReplica(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 3)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/resources/n2/deactivate", nil)
		if got := c.Node("n2").DRBD.ResourceNames(); len(got) != 0 {
			t.Fatalf("DRBD resources still running after deactivation: %v", got)
		}
		c.Must("POST", "/v1/resource-definitions/data/resources/n2/activate", nil)
		if got := c.Node("n2").DRBD.Inspect("data", 0); got.Disk != "UpToDate" {
			t.Errorf("replica after activation = %+v, want UpToDate", got)
		}
	})
}
