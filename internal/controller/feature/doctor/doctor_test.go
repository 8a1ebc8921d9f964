package doctor_test

import (
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const doctorPath = "/v1/resource-definitions/data/doctor"

// partitionedPair returns a two-node cluster with one replicated resource, after the replication link between
// the nodes was cut.
func partitionedPair(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.WithDRBD(t, 2)
	c.Spawn("two", "data")
	c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
	c.WriteData("n1", "common")
	c.Network.Cut("n1", "n2")
	return c
}

// awaitHealth waits until the doctor reports the resource as healthy.
func awaitHealth(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	var d v1.Diagnosis
	for range 300 {
		if d = c.Diagnosis("data"); d.Healthy {
			return
		}
		time.Sleep(time.Second) // simulated time
	}
	t.Fatalf("the resource is still unhealthy: %+v", d)
}

// expectHealthy checks that the doctor reports the resource as healthy and that no repair request is pending.
func expectHealthy(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	if d := c.Diagnosis("data"); !d.Healthy {
		t.Errorf("%+v", d)
	}
	if pending := pendingRepairs(c); len(pending) > 0 {
		t.Errorf("repair requests are still pending on %v", pending)
	}
}

// pendingRepairs returns the nodes whose replica has a pending request to reconnect, discard or repair.
func pendingRepairs(c *clustertest.Cluster) (out []string) {
	for r := range c.World().Resources.Under("data") {
		if len(r.DRBD.Reconnect)+len(r.DRBD.Discard) > 0 || r.DRBD.RepairRequested != nil {
			out = append(out, r.Node)
		}
	}
	return out
}

// TestDoctorRejectsInvalidRequests checks that requests that the doctor cannot handle get a clear error.
func TestDoctorRejectsInvalidRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "plain",
				LayerData: []v1.ResourceDefinitionLayer{{Type: v1.LayerTypeStorage}}}})
		for _, call := range [][3]string{{"GET", "nosuch", "nosuch"}, {"PUT", "nosuch", "nosuch"},
			{"PUT", "plain", "not replicated"}} {
			path := "/v1/resource-definitions/" + call[1] + "/doctor"
			if status, data := c.Call(call[0], path,
				v1.DoctorRequest{Reconnect: true}); status < http.StatusBadRequest ||
				!strings.Contains(string(data), call[2]) {
				t.Errorf("%s %s returned %d: %s", call[0], path, status, data)
			}
		}
		if status, data := c.Call("PUT", doctorPath,
			map[string]any{"survivors": "n1"}); status < http.StatusBadRequest ||
			!strings.Contains(string(data), "survivors") {
			t.Errorf("a request with an unknown field returned %d: %s", status, data)
		}
	})
}

// disconnect runs drbdsetup disconnect on a node, as an administrator would.
func disconnect(t *testing.T, c *clustertest.Cluster, node, peer string) {
	t.Helper()
	r, ok := c.World().Resources.Get("data", peer)
	if !ok {
		t.Fatalf("no replica on %s", peer)
	}
	res, err := c.Node(node).
		Machine.Run(t.Context(), hostio.Command("drbdsetup", "disconnect", "data", strconv.Itoa(r.DRBD.NodeID)))
	if err != nil || res.ExitCode != 0 {
		t.Fatalf("disconnect: %v, %s", err, res.Stderr)
	}
}

// TestSplitBrain checks that the doctor never picks a survivor itself, and that it applies the user's choice
// exactly once.
func TestSplitBrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := partitionedPair(t)
		defer c.Close()
		c.WriteData("n1", "from n1")
		c.WriteData("n2", "from n2")
		c.Network.Heal("n1", "n2")
		time.Sleep(5 * time.Minute)
		d := c.Diagnosis("data")
		needsChoice := !d.Healthy && len(d.SafeActions) == 0 && len(d.Choices) == 2
		if !needsChoice || d.Findings[0].Kind != v1.DoctorSplitBrain || d.Findings[0].Since == 0 {
			t.Fatalf("diagnosis %+v", d)
		}
		if list := cluster.Get[[]v1.Diagnosis](c, "/v1/doctor"); len(list) != 1 || list[0].Healthy {
			t.Errorf("diagnoses = %+v", list)
		}
		for _, in := range []v1.DoctorRequest{{}, {Reconnect: true}, {Survivor: "n3"}, {
			Survivor:        "n3",
			WithoutSnapshot: true,
		}, {Survivor: "n2", Reconnect: true}} {
			if status, data := c.Call("PUT", doctorPath, in); status < http.StatusBadRequest {
				t.Errorf("%+v was accepted: %s", in, data)
			}
		}
		if got := c.Node("n1").Machine.ReadContent(clustertest.DRBDDevice, simhost.KeyUserData); got != "from n1" {
			t.Fatalf("n1 has %q before a survivor was chosen", got)
		}
		_, plan := c.Call("PUT", doctorPath+"?dry_run=true", v1.DoctorRequest{Survivor: "n2", WithoutSnapshot: true})
		if !strings.Contains(string(plan), "--discard-my-data") || len(pendingRepairs(c)) > 0 {
			t.Errorf("dry run returned %s, with repair requests pending on %v", plan, pendingRepairs(c))
		}
		rcs := c.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: "n2", WithoutSnapshot: true})
		if !strings.Contains(rcs[0].Message, "n2") {
			t.Errorf("response = %+v", rcs)
		}
		awaitHealth(t, c)
		c.ExpectReads("from n2", "n1", "n2")
		time.Sleep(time.Minute)
		if pending := pendingRepairs(c); len(pending) > 0 {
			t.Errorf("repair requests are still pending on %v", pending)
		}
	})
}

// TestRepairRequestsExpire checks that a repair request that cannot be carried out expires, and that data
// that is in use is never discarded.
func TestRepairRequestsExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := partitionedPair(t)
		defer c.Close()
		c.WriteData("n1", "from n1")
		c.WriteData("n2", "from n2")
		c.Network.Heal("n1", "n2")
		time.Sleep(time.Minute)
		if err := c.Node("n1").Machine.HoldOpen(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		req := v1.DoctorRequest{Survivor: "n2", WithoutSnapshot: true}
		if status, data := c.Call("PUT", doctorPath, req); status < http.StatusBadRequest ||
			!strings.Contains(string(data), "in use") {
			t.Errorf("the request returned %d: %s", status, data)
		}
		if err := c.Node("n1").Machine.Release(clustertest.DRBDDevice); err != nil {
			t.Fatal(err)
		}
		c.Network.Cut("n1", "n2")
		c.Must("PUT", doctorPath, req)
		if len(pendingRepairs(c)) != 2 {
			t.Errorf("repair requests are pending on %v, want both nodes", pendingRepairs(c))
		}
		time.Sleep(6 * time.Minute)
		if pending := pendingRepairs(c); len(pending) > 0 {
			t.Errorf("repair requests are still pending on %v", pending)
		}
		// The replica that was to be discarded receives new writes. They must survive when the nodes
		// reconnect.
		c.WriteData("n1", "from n1, later")
		c.Network.Heal("n1", "n2")
		time.Sleep(10 * time.Minute)
		if got := c.Node("n1").Machine.ReadContent(clustertest.DRBDDevice,
			simhost.KeyUserData); got != "from n1, later" {
			t.Errorf("n1 has %q: it discarded its data after the request expired", got)
		}
		if r, _ := c.World().Resources.Get("data", "n1"); len(r.DRBD.RetractDiscard) > 0 {
			t.Errorf("the retraction of the discard request was never acknowledged: %+v", r.DRBD)
		}
	})
}

// TestSurvivorCanBeChanged checks that choosing the other survivor later preserves that node's data, even if
// the first choice had already been passed to DRBD without taking effect.
func TestSurvivorCanBeChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := partitionedPair(t)
		defer c.Close()
		c.WriteData("n1", "from n1")
		c.WriteData("n2", "from n2")
		c.Network.Heal("n1", "n2")
		time.Sleep(time.Minute)
		c.Network.Cut("n1", "n2")
		c.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: "n2", WithoutSnapshot: true})
		time.Sleep(6 * time.Minute)
		c.Network.Heal("n1", "n2")
		time.Sleep(time.Minute)
		c.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: "n1", WithoutSnapshot: true})
		awaitHealth(t, c)
		c.ExpectReads("from n1", "n1", "n2")
		time.Sleep(time.Minute)
		if pending := pendingRepairs(c); len(pending) > 0 {
			t.Errorf("repair requests are still pending on %v", pending)
		}
	})
}

// TestAutoHealWithoutDivergence checks that the nodes are reconnected automatically if only one side has new
// writes.
func TestAutoHealWithoutDivergence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := partitionedPair(t)
		defer c.Close()
		c.WriteData("n1", "more")
		disconnect(t, c, "n1", "n2")
		disconnect(t, c, "n2", "n1")
		c.Network.Heal("n1", "n2")
		awaitHealth(t, c)
		c.ExpectReads("more", "n1", "n2")
		time.Sleep(time.Minute)
		if pending := pendingRepairs(c); len(pending) > 0 {
			t.Errorf("repair requests are still pending on %v", pending)
		}
	})
}

// TestAutoHealCanBeDisabled checks that with AutoHeal set to false, the nodes reconnect only on request.
func TestAutoHealCanBeDisabled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		c.Must("PUT", "/v1/resource-definitions/data", v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"Holdfast/Doctor/AutoHeal": "false"}})
		disconnect(t, c, "n1", "n2")
		time.Sleep(5 * time.Minute)
		d := c.Diagnosis("data")
		onlySafeAction := len(d.SafeActions) == 1 && len(d.Choices) == 0
		if d.Healthy || d.AutoHeal || !onlySafeAction {
			t.Fatalf("diagnosis %+v", d)
		}
		c.Must("PUT", doctorPath, v1.DoctorRequest{Reconnect: true})
		awaitHealth(t, c)
	})
}

// TestDoctorReportsUnreachableNode checks that the doctor reports an unreachable node and offers no action
// that requires it.
func TestDoctorReportsUnreachableNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := partitionedPair(t)
		defer c.Close()
		c.WriteData("n1", "from n1")
		c.WriteData("n2", "from n2")
		c.Network.Heal("n1", "n2")
		c.Node("n2").Disconnect()
		time.Sleep(time.Minute)
		d := c.Diagnosis("data")
		if len(d.Findings) != 1 || d.Findings[0].Kind != v1.DoctorUnreachable || len(d.Choices)+len(d.SafeActions) > 0 {
			t.Fatalf("diagnosis %+v", d)
		}
	})
}

// TestAllOutdated marks all replicas Outdated although all are present and identical. The volume must become
// usable again automatically.
func TestAllOutdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		c.WriteData("n3", "newest")
		c.Network.Cut("n1", "n2")
		for _, n := range []string{"n1", "n2"} {
			res, err := c.Node(n).Machine.Run(t.Context(), hostio.Command("drbdsetup", "outdate", "1000"))
			if err != nil || res.ExitCode != 0 {
				t.Fatalf("outdate %s: %v %s", n, err, res.Stderr)
			}
		}
		c.Network.Heal("n1", "n2")
		for _, n := range []string{"n1", "n2"} {
			if got := c.Node(n).DRBD.Inspect("data", 0).Disk; got != "Outdated" {
				t.Fatalf("disk state on %s = %q, want Outdated", n, got)
			}
		}
		time.Sleep(time.Minute) // simulated time
		expectHealthy(t, c)
		c.ExpectReads("newest", "n1", "n2")
		c.WriteData("n3", "newer")
	})
}

// TestLastReplicaOutdated marks the only diskful replica Outdated. The doctor must not act automatically,
// because a removed replica may have had newer data, but the user can choose the replica as the survivor.
func TestLastReplicaOutdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.CreateSingleReplicaGroup("n1")
		c.Spawn("one", "data")
		c.Must("POST", "/v1/resource-definitions/data/resources/n2",
			v1.ResourceCreate{Resource: &v1.Resource{Flags: []string{"DRBD_DISKLESS"}}})
		c.WriteData("n1", "remaining data")
		c.Network.Cut("n1", "n2")
		res, err := c.Node("n1").Machine.Run(t.Context(), hostio.Command("drbdsetup", "outdate", "1000"))
		if err != nil || res.ExitCode != 0 {
			t.Fatalf("outdate: %v %s", err, res.Stderr)
		}
		c.Network.Heal("n1", "n2")
		time.Sleep(time.Minute) // simulated time
		if d := c.Diagnosis("data"); len(d.SafeActions) > 0 || len(d.Choices) != 1 || d.Choices[0].Survivor != "n1" {
			t.Fatalf("%+v", d)
		}
		c.Must("PUT", doctorPath, v1.DoctorRequest{Survivor: "n1"})
		time.Sleep(time.Minute) // simulated time
		expectHealthy(t, c)
		c.ExpectReads("remaining data", "n1", "n2")
	})
}

// TestDisklessClientWithStaleGeneration covers a diskless node that last saw older data than the disks that
// attach while it is connected. The node treats none of these disks as UpToDate until DRBD is restarted there.
func TestDisklessClientWithStaleGeneration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/data",
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{"DrbdOptions/Resource/quorum": "off"}})
		c.WriteData("n3", "old")
		c.Network.Isolate("n3")
		c.Network.Cut("n1", "n2")
		c.WriteData("n1", "new")
		c.Network.Heal("n1", "n2")
		for _, n := range []string{"n1", "n2"} {
			res, err := c.Node(n).Machine.Run(t.Context(), hostio.Command("drbdsetup", "detach", "1000"))
			if err != nil || res.ExitCode != 0 {
				t.Fatalf("detach on %s: %v %s", n, err, res.Stderr)
			}
		}
		c.Network.HealAll()
		time.Sleep(time.Minute) // simulated time
		expectHealthy(t, c)
		if got := c.Node("n3").Machine.ReadContent(clustertest.DRBDDevice, simhost.KeyUserData); got != "new" {
			t.Errorf("n3 reads %q", got)
		}
	})
}
