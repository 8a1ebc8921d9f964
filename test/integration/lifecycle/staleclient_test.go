package lifecycle_test

import (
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
