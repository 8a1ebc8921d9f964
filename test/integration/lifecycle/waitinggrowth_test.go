package lifecycle_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// promptly makes a request, and fails if it runs into a timeout of the simulated clock.
func promptly(t *testing.T, c *clustertest.Cluster, path string, body any) string {
	t.Helper()
	start := time.Now()
	reply := fmt.Sprint(c.Must("PUT", path, body))
	if waited := time.Since(start); waited > 5*time.Second {
		t.Errorf("%s waited %s for an offline node: %s", path, waited, reply)
	}
	return reply
}

func setCount(t *testing.T, c *clustertest.Cluster, count int32) string {
	t.Helper()
	return promptly(t, c, "/v1/resource-definitions/data", v1.ResourceDefinitionModify{ReplicaCount: &count})
}

// runWaitingGrowth asks for three replicas while the only disk is offline. Afterwards, that disk must be usable.
func runWaitingGrowth(t *testing.T, wantDisks int, test func(*testing.T, *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := growth{nodes: 3, user: "n1"}.start(t)
		defer c.Close()
		c.WriteData("n1", "precious")
		c.PowerOff("n1")
		time.Sleep(time.Minute) // simulated time
		for range 2 {
			reply := setCount(t, c, 3)
			if !strings.Contains(reply, "waiting for node 'n1'") || !strings.Contains(reply, v1.RefInProgress) {
				t.Errorf("the reply is %s", reply)
			}
		}
		test(t, c)
		c.PowerOn("n1")
		time.Sleep(5 * time.Minute)
		c.ExpectReads("precious", "n1")
		c.WriteData("n1", "still writable")
		v := cluster.Get[v1.VolumeSummary](c, "/v1/volumes/data")
		if v.UsableReplicas != wantDisks {
			t.Errorf("the volume is %+v, want %d disks", v, wantDisks)
		}
	})
}

func TestLowerCountCancelsWaitingGrowth(t *testing.T) {
	runWaitingGrowth(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		reply := setCount(t, c, 1)
		if left := slices.Collect(c.World().Resources.Under("data")); len(left) != 1 {
			t.Errorf("%d replicas are left after %s", len(left), reply)
		}
	})
	runWaitingGrowth(t, 2, func(t *testing.T, c *clustertest.Cluster) { setCount(t, c, 2) })
}

func TestExplainedCancellationOfWaitingDisk(t *testing.T) {
	runWaitingGrowth(t, 2, func(t *testing.T, c *clustertest.Cluster) {
		text := fmt.Sprint(cluster.Get[[]v1.Explanation](c, "/v1/explain/resources/data"))
		for _, want := range []string{"toggle-disk n2 data --diskless", "1 diskful replica, and 2 waiting"} {
			if !strings.Contains(text, want) {
				t.Errorf("%q is missing in %s", want, text)
			}
		}
		if reply := promptly(t, c, dataReplicas+"/n2/toggle-disk/diskless", nil); strings.Contains(reply, "is kept") {
			t.Errorf("the reply is %s", reply)
		}
	})
}
