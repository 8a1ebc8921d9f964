package snapshot_test

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// withFarNodes adds the nodes n3 and n4 to withSource. Only they have the pool "far".
func withFarNodes(t *testing.T, kind v1.ProviderKind) *clustertest.Cluster {
	c := withSource(t, kind)
	for _, n := range []string{"n3", "n4"} {
		c.AddNode(n, 64<<20).Machine.MakeDir("/pool/far")
		c.Register(n)
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "far",
			ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{model.KeyPoolBacking: "/pool/far"}})
	}
	time.Sleep(2 * time.Minute) // simulated time, in which the source gets a tiebreaker
	return c
}

func expectCopied(t *testing.T, c *clustertest.Cluster, name string, nodes ...string) {
	t.Helper()
	time.Sleep(time.Minute) // simulated time
	if op := lastOperation(c); op.State != v1.OperationSucceeded {
		t.Fatalf("%s: %+v, %+v", name, op, op.Problem)
	}
	var diskful []string
	for r := range c.World().Resources.Under(name) {
		if r.Diskless == model.Diskful {
			diskful = append(diskful, r.Node)
		}
	}
	if !slices.Equal(diskful, nodes) {
		t.Errorf("%s is on %v, want %v", name, diskful, nodes)
	}
	c.ExpectData(name, "payload", nodes...)
}

func TestCopyBetweenNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withFarNodes(t, v1.ProviderKindLvmThin)
		defer c.Close()
		type request = v1.ResourceDefinitionCloneRequest
		_, plan := c.Call("POST", "/v1/resource-definitions/data/clone?dry_run=true",
			request{Name: "bypool", StoragePool: "far"})
		if !strings.Contains(string(plan), "of 'data' from node 'n1'") {
			t.Errorf("the plan omits the copy: %s", plan)
		}
		mustClone(t, c, "data", request{Name: "bypool", StoragePool: "far"})
		expectCopied(t, c, "bypool", "n3", "n4")
		mustClone(t, c, "data", request{Name: "bynode", TargetNodes: []string{"N4", "n4"}})
		expectCopied(t, c, "bynode", "n4")
		mustClone(t, c, "bypool", request{Name: "secret", TargetNodes: []string{"n1", "n3"}, StoragePool: "pool",
			LayerList: layers("drbd,luks,storage")})
		expectCopied(t, c, "secret", "n1", "n3")
		mustClone(t, c, "secret", request{Name: "cipher", TargetNodes: []string{"n2", "n4"}})
		expectCopied(t, c, "cipher", "n2", "n4")
		expectNothingLeft(t, c)

		c.Must("POST", "/v1/resource-definitions/data/snapshots", v1.Snapshot{Name: "s1"})
		c.NewRestoreTarget("restored")
		c.Must("POST", "/v1/resource-definitions/data/snapshot-restore-resource/s1",
			v1.SnapshotRestore{ToResource: "restored", Nodes: []string{"n3"}})
		expectCopied(t, c, "restored", "n3")
		for st := range c.World().SnapshotStatus.Under("data") {
			if st.Snapshots[0].Offer != nil {
				t.Errorf("%s still offers the snapshot", st.Node)
			}
		}

		c.Node("n4").Stop()
		time.Sleep(time.Minute) // simulated time
		for want, in := range map[string]request{
			"target_nodes":   {TargetNodes: []string{"n2 n3"}},
			"not online":     {TargetNodes: []string{"n4"}},
			"'far'":          {TargetNodes: []string{"n2"}, StoragePool: "far"},
			"decrypted only": {TargetNodes: []string{"n2"}, LayerList: layers("drbd,storage")},
		} {
			in.Name = "copy"
			c.ExpectRejected("POST", "/v1/resource-definitions/secret/clone", in, want)
			if op := lastOperation(c); op.Kind == "clone" {
				t.Errorf("%s: the request has started %+v", want, op)
			}
		}
	})
}

func TestInterruptedCopyBetweenNodes(t *testing.T) {
	tools.SkipIfShort(t, "injects many faults")
	stop := func(c *clustertest.Cluster, node string) {
		c.Node(node).Stop()
		time.Sleep(time.Minute) // simulated time
		if op := lastOperation(c); !strings.Contains(op.Phase, "'"+node+"' is offline") {
			t.Errorf("while %s is offline: %+v", node, op)
		}
		if alert, _ := c.AlertAbout("is stalled"); alert.Resource != "copy" || !strings.Contains(alert.Cause, node) {
			t.Errorf("while %s is offline, the alert is %+v", node, alert)
		}
	}
	lose := func(node string) func(*clustertest.Cluster) {
		return func(c *clustertest.Cluster) {
			c.Node(node).Machine.PowerLoss(0)
			stop(c, node)
			c.Must("DELETE", "/v1/nodes/"+node+"/lost", nil)
		}
	}
	for name, tt := range map[string]struct {
		interrupt func(*clustertest.Cluster)
		want      v1.OperationState
	}{
		"source reboots": {func(c *clustertest.Cluster) { stop(c, "n1"); c.Reboot("n1") }, v1.OperationSucceeded},
		"target reboots": {func(c *clustertest.Cluster) { c.Reboot("n4") }, v1.OperationSucceeded},
		"source lost":    {lose("n1"), v1.OperationFailed},
		"target lost":    {lose("n4"), v1.OperationFailed},
		"cancel": {func(c *clustertest.Cluster) {
			c.Must("POST", "/v1/operations/"+lastOperation(c).ID+"/cancel", nil)
		}, v1.OperationCanceled},
		"snapshot deleted": {func(c *clustertest.Cluster) {
			c.ExpectRejected("DELETE", "/v1/resource-definitions/data/snapshots/CF_copy", nil, "copy")
		}, v1.OperationSucceeded},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := withFarNodes(t, v1.ProviderKindLvm)
				defer c.Close()
				mustClone(t, c, "data", v1.ResourceDefinitionCloneRequest{Name: "copy", TargetNodes: []string{"n4"},
					LayerList: layers("drbd,luks,storage"), OverrideProps: map[string]string{"Clone/MaxRate": "1024"}})
				time.Sleep(10 * time.Second) // simulated time
				tt.interrupt(c)
				time.Sleep(3 * time.Minute) // simulated time
				op := lastOperation(c)
				_, exists := c.World().Definitions.Get("copy")
				if op.State != tt.want || exists != (op.State == v1.OperationSucceeded) {
					t.Fatalf("the clone exists: %t; operation: %+v", exists, op)
				}
				if exists {
					c.ExpectData("copy", "payload", "n4")
				}
				c.ExpectData("data", "payload", "n2")
				if n := c.World().Snapshots.Len(); n > 0 {
					t.Errorf("%d snapshots are left", n)
				}
			})
		})
	}
}
