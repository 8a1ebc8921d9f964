package lifecycle_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

func TestReturningClientCannotOverwriteNewerData(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 4)
		defer c.Close()
		client := c.Node("n4").Machine
		c.Must("POST", "/v1/resource-definitions/data/resources/n4/make-available", v1.ResourceMakeAvailable{})
		for _, value := range []string{"first", "second"} {
			c.HoldOpen("n4")
			time.Sleep(time.Minute) // simulated time
			c.ExpectAlerts()
			c.Network.Partition("n4")
			time.Sleep(time.Minute)
			c.WriteData("n1", value)
			time.Sleep(time.Second)
			if value == "second" { // the isolation outlasts a restart
				c.PowerOff("n2")
				c.PowerOn("n2")
			}
			c.Network.HealAll()
			time.Sleep(time.Minute)
			if client.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "stale") == nil {
				t.Fatalf("the client can write after its %s absence", value)
			}
			if err := client.Release(clustertest.DRBDDevice); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Minute)
			c.ExpectReads(value, "n4")
		}
	})
}

func TestClientResumesIfNoOtherNodeTookOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 4)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/data/resources/n4/make-available", v1.ResourceMakeAvailable{})
		c.HoldOpen("n4")
		c.Network.Partition("n4")
		time.Sleep(time.Minute) // simulated time
		c.Network.HealAll()
		time.Sleep(time.Minute)
		c.WriteData("n4", "resumed")
		c.ExpectAlerts()
	})
}

func TestOvertakenClientIsDemotedIfTheResourceAsksForIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := clustertest.WithThreeReplicas(t, 4)
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{OverrideProps: map[string]string{
			"DrbdOptions/Resource/on-suspended-primary-outdated": "force-secondary"}})
		c.Must("POST", "/v1/resource-definitions/data/resources/n4/make-available", v1.ResourceMakeAvailable{})
		c.HoldOpen("n4")
		c.Network.Partition("n4")
		expectRole := func(want string) {
			t.Helper()
			time.Sleep(time.Minute) // simulated time
			if st, _ := c.World().ResourceStatus.Get("data", "n4"); st.DRBD.Role != want {
				t.Fatalf("n4 is %s, want %s", st.DRBD.Role, want)
			}
		}
		expectRole("Primary")
		c.WriteData("n1", "newer")
		expectRole("Secondary")
	})
}

// withClientInUse returns a cluster in which the diskless n4 is Primary, and n1 to n3 have the disks.
func withClientInUse(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c, _ := clustertest.WithThreeReplicas(t, 4)
	c.Must("POST", "/v1/resource-definitions/data/resources/n4/make-available", v1.ResourceMakeAvailable{})
	c.HoldOpen("n4")
	return c
}

// expectNewerDataIsSafe checks that n4 cannot write, and that the disks in the list have the data of the takeover.
func expectNewerDataIsSafe(t *testing.T, c *clustertest.Cluster, disks ...string) {
	t.Helper()
	time.Sleep(time.Minute) // simulated time
	if c.Node("n4").Machine.WriteContent(clustertest.DRBDDevice, simhost.KeyUserData, "stale") == nil {
		t.Fatal("the former Primary can write")
	}
	c.ExpectReads("newer", disks...)
	c.WriteData(disks[0], "newer")
}

func releaseClient(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	if err := c.Node("n4").Machine.Release(clustertest.DRBDDevice); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * time.Minute) // simulated time
}

func TestClientCannotReturnThroughTheDiskThatWasCutOffWithIt(t *testing.T) {
	for name, fault := range map[string]struct{ begin, end func(*clustertest.Cluster) }{
		"no other fault": {func(*clustertest.Cluster) {}, func(*clustertest.Cluster) {}},
		"controller down": {func(c *clustertest.Cluster) { c.StopController() },
			func(c *clustertest.Cluster) { c.StartController() }},
		"satellite down": {func(c *clustertest.Cluster) { c.Node("n3").Stop() },
			func(c *clustertest.Cluster) { c.Node("n3").Start(c.Logger()) }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := withClientInUse(t)
				defer c.Close()
				fault.begin(c)
				c.Network.Partition("n3", "n4")
				takeOverOnFirstNode(c)
				c.Network.HealAll()
				expectNewerDataIsSafe(t, c, "n1", "n2")
				fault.end(c)
				expectNewerDataIsSafe(t, c, "n3")
				if a, _ := c.AlertAbout("Replication links are down"); !strings.Contains(a.Cause, "taken over") {
					t.Errorf("the alert does not give the reason: %+v", a)
				}
				releaseClient(t, c)
				c.ExpectReads("newer", "n4")
				c.ExpectAlerts()
			})
		})
	}
}

func takeOverOnFirstNode(c *clustertest.Cluster) {
	time.Sleep(time.Minute) // simulated time
	c.WriteData("n1", "newer")
	time.Sleep(time.Minute)
}

// Kubernetes deletes the replica of a lost client before it starts the pod elsewhere.
func TestClientThatWasRemovedBeforeTheTakeover(t *testing.T) {
	for _, path := range []string{"/v1/resource-definitions/data/resources/n4", "/v1/nodes/n4/lost"} {
		t.Run(path, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := withClientInUse(t)
				defer c.Close()
				c.Node("n3").Stop()
				c.Node("n4").Stop()
				c.Network.Partition("n3", "n4")
				time.Sleep(time.Minute) // simulated time
				c.Call("DELETE", path, nil)
				takeOverOnFirstNode(c)
				if st, _ := c.World().ResourceStatus.Get("data", "n1"); len(st.DRBD.Links) != 2 {
					t.Fatalf("n1 still has n4 as a peer: %+v", st.DRBD.Links)
				}
				c.Network.HealAll()
				expectNewerDataIsSafe(t, c, "n1", "n2")
				c.Node("n3").Start(c.Logger())
				expectNewerDataIsSafe(t, c, "n3", "n1")
				c.Node("n4").Start(c.Logger())
				expectNewerDataIsSafe(t, c, "n2", "n3")
			})
		})
	}
}

func TestFormerPrimaryStaysIsolatedIfItGetsADisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withClientInUse(t)
		defer c.Close()
		c.Network.Partition("n4")
		takeOverOnFirstNode(c)
		c.Network.HealAll()
		c.Call("PUT", "/v1/resource-definitions/data/resources/n4/toggle-disk/diskful/pool", nil)
		expectNewerDataIsSafe(t, c, "n1", "n2", "n3")
		releaseClient(t, c)
		c.ExpectReads("newer", "n4")
	})
}

func TestDiskReturnsAlthoughTheFormerPrimaryStaysDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withClientInUse(t)
		defer c.Close()
		c.PowerOff("n3", "n4")
		time.Sleep(time.Minute) // simulated time
		c.WriteData("n1", "newer")
		time.Sleep(time.Minute)
		c.PowerOn("n3")
		time.Sleep(time.Minute)
		c.PowerOff("n1")
		time.Sleep(time.Minute)
		c.ExpectReads("newer", "n3")
	})
}

func TestTakeoverWhileNoSatelliteRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withClientInUse(t)
		defer c.Close()
		disks := []string{"n1", "n2", "n3"}
		for _, node := range disks {
			c.Node(node).Stop()
		}
		c.Network.Partition("n4")
		time.Sleep(time.Minute) // simulated time
		c.WriteData("n1", "newer")
		for _, node := range disks {
			c.Node(node).Start(c.Logger())
		}
		time.Sleep(time.Minute)
		c.Network.HealAll()
		expectNewerDataIsSafe(t, c, disks...)
		releaseClient(t, c)
		c.ExpectReads("newer", "n4")
		c.ExpectAlerts()
	})
}
