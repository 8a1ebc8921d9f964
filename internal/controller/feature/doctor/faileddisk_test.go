package doctor_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestOnlyUpToDateReplicaOnFailedDisk runs this sequence: n2 loses power, diskless n3 continues with n1, the
// disk of n1 fails, and n2 returns with older data. No node may use the older data, the doctor must report
// the cause, and the resource must recover once the disk of n1 is reattached.
func TestOnlyUpToDateReplicaOnFailedDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		c.WriteData("n1", "old")
		n2, n3 := c.Node("n2"), c.Node("n3")
		n2.Stop()
		n2.Machine.PowerLoss(-1)
		if err := n3.Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		c.WriteData("n3", "new")
		// Wait until the satellites are idle: a drbdadm adjust that is still in flight would reattach the
		// disk.
		time.Sleep(time.Minute) // simulated time
		c.Node("n1").DRBD.FailDisk("data", 0)
		c.AwaitDisks("data", map[string]string{"n1": "Diskless", "n2": "", "n3": "Diskless"})
		n2.Start(c.Logger())
		time.Sleep(5 * time.Minute) // simulated time

		if got := c.Node("n2").DRBD.Inspect("data", 0); got.Disk == "UpToDate" && got.HasQuorum {
			t.Errorf("n2 is usable although it has older data: %+v", got)
		}
		if got := n3.Machine.ReadContent(clustertest.DRBDDevice, simhost.KeyUserData); got != "" {
			t.Errorf("n3 reads %q", got)
		}
		findings := ""
		for _, f := range c.Diagnosis("data").Findings {
			findings += f.Message
		}
		for _, want := range []string{"detached disk on n1", "DrbdOptions/SkipDisk"} {
			if !strings.Contains(findings, want) {
				t.Errorf("the doctor's findings do not contain %q: %s", want, findings)
			}
		}

		c.Must("PUT", "/v1/resource-definitions/data/resources/n1",
			v1.ResourceModify{DeleteProps: []string{"DrbdOptions/SkipDisk"}})
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		for _, n := range []string{"n1", "n2", "n3"} {
			if got := c.Node(n).Machine.ReadContent(clustertest.DRBDDevice, simhost.KeyUserData); got != "new" {
				t.Errorf("%s reads %q", n, got)
			}
		}
	})
}
