package storage_test

import (
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// newNVMePair exports "vol" from n1 to n2.
func newNVMePair(t *testing.T) layeredCluster {
	c := layeredCluster{nvmeCluster{newNVMeCluster(t), t}}
	t.Cleanup(c.Close)
	c.DefineResource("vol", nil)
	target := clustertest.ReplicaRequest("n1", "pool")
	target.LayerList = []v1.LayerType{v1.LayerTypeNvme, v1.LayerTypeStorage}
	c.Must("POST", "/v1/resource-definitions/vol/resources", []v1.ResourceCreate{target})
	c.Must("POST", "/v1/resource-definitions/vol/resources", initiatorOn("n2"))
	c.waitUntilIdle()
	return c
}

// connectByHand connects a node with its own host NQN, and reports whether the target has admitted it.
func (c layeredCluster) connectByHand(node string) bool {
	c.run(node, "modprobe nvme-tcp")
	_, err := hostio.RunChecked(c.t.Context(), c.Node(node).Machine, hostio.Command("nvme", "connect",
		"--transport=tcp", "--nqn=LS-NVMe_vol", "--trsvcid=4420", "--traddr="+c.Node("n1").Address))
	return err == nil
}

func (c layeredCluster) expectLive(when string) {
	c.t.Helper()
	if state := c.run("n2", "grep -H . /sys/class/nvme/nvme0/state"); !strings.HasSuffix(state, "live") {
		c.t.Errorf("%s: %s", when, state)
	}
}

func TestNVMeTargetAdmitsOnlyItsInitiators(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newNVMePair(t)
		c.expectLive("after the creation")
		if c.connectByHand("n3") {
			t.Error("a host that is not an initiator was admitted")
		}
		c.Must("DELETE", "/v1/resource-definitions/vol", nil)
		c.waitUntilIdle()
		if left, _ := c.Node("n1").Machine.Glob(t.Context(), "/sys/kernel/config/nvmet/*/*"); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	})
}

func TestNVMeConnectionOfAnEarlierVersionSurvives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newNVMePair(t)
		satellite := c.Node("n2")
		satellite.Stop()
		satellite.Machine.Restart() // only the satellite is down
		c.waitUntilIdle()
		if _, err := c.Controller().Engine().Do(t.Context(), "test", func(tx *model.Tx) error {
			r, _ := tx.Resources.Get("vol", "n2")
			old := *r
			old.HostNQN = ""
			tx.PutResource(&old)
			tx.SetResourceStatus(&model.ResourceStatus{Definition: "vol", Node: "n2"})
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		c.waitUntilIdle()
		if c.run("n2", "nvme disconnect --nqn=LS-NVMe_vol"); !c.connectByHand("n2") {
			t.Fatal("an initiator whose name is unknown was refused")
		}
		satellite.Start(c.Logger())
		c.waitUntilIdle()
		c.expectLive("after the upgrade")
		satellite.Stop()
		satellite.Machine.Restart()
		c.Reboot("n1")
		c.waitUntilIdle()
		c.expectLive("after a reboot of the target")
		if c.connectByHand("n3") {
			t.Error("after the upgrade, a host that is not an initiator was admitted")
		}
	})
}
