package lifecycle_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// A firewall or a failing TLS handshake keeps new replicas from connecting, although their nodes are online.
func TestNewReplicasThatCannotConnectDoNotStopIO(t *testing.T) {
	for _, disks := range []int{1, 2} {
		t.Run(fmt.Sprint(disks), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 3)
				defer c.Close()
				const replicas = "/v1/resource-definitions/data/resources"
				c.DefineResource("data", nil)
				c.Must("POST", replicas, []v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
				c.HoldOpen("n1")
				c.Network.Isolate("n1")
				added := []v1.ResourceCreate{
					clustertest.ReplicaRequest("n2", "pool"), clustertest.ReplicaRequest("n3", "pool"),
				}
				c.Call("POST", replicas+"?wait=1s", added[:disks])
				time.Sleep(10 * time.Minute) // simulated time
				c.WriteData("n1", "alone")
				for _, f := range c.Diagnosis("data").Findings {
					if f.Kind == v1.DoctorUnrelated {
						t.Errorf("the doctor finds unrelated data: %s", f.Message)
					}
				}
				c.Network.HealAll()
				time.Sleep(5 * time.Minute)
				c.ExpectReads("alone", "n1")
				if got := c.DiskStates("data"); got["n2"] != "UpToDate" || len(got) != 3 {
					t.Errorf("the disks are %v", got)
				}
				if d, _ := c.World().Definitions.Get("data"); d.Props["DrbdOptions/Resource/quorum"] != "majority" {
					t.Errorf("quorum stays off: %v", d.Props)
				}
			})
		})
	}
}

func TestReachableReplicaBesideTwoThatCannotConnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 4)
		defer c.Close()
		c.DefineResource("data", nil)
		c.Network.Partition("n1", "n4")
		for _, node := range []string{"n1", "n2", "n3", "n4"} {
			c.Call("POST", "/v1/resource-definitions/data/resources?wait=1s",
				[]v1.ResourceCreate{clustertest.ReplicaRequest(node, "pool")})
			time.Sleep(time.Minute) // simulated time
			c.WriteData("n1", node)
		}
		c.Network.HealAll()
		time.Sleep(5 * time.Minute)
		c.ExpectReads("n4", "n1", "n2", "n3", "n4")
		if d, _ := c.World().Definitions.Get("data"); d.Props["DrbdOptions/Resource/quorum"] != "majority" {
			t.Errorf("quorum stays off: %v", d.Props)
		}
	})
}
