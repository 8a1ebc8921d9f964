package lifecycle_test

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// isolateOnceCopyIsCreated cuts n1, n2 and n3 off from each other when one creates the volume of resource "copy".
func isolateOnceCopyIsCreated(c *clustertest.Cluster) {
	isolate := sync.OnceFunc(func() {
		c.Network.Isolate("n1")
		c.Network.Isolate("n2")
	})
	c.WrapHost = func(_ *cluster.Node, h hostio.Host) hostio.Host {
		return hookedHost{h.(*simhost.Process), func(_ context.Context, cmd hostio.Cmd) {
			if strings.Contains(strings.Join(cmd.Argv, " "), "copy_00000") {
				isolate()
			}
		}}
	}
	for _, node := range []string{"n1", "n2", "n3"} {
		c.Reboot(node)
	}
	time.Sleep(time.Minute) // simulated time
}

// Drivers use a clone as soon as it is COMPLETE.
func TestCloneWhoseReplicasCannotConnectIsNotComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Spawn("three", "data")
		c.WriteData("n1", "first")
		isolateOnceCopyIsCreated(c)
		c.ExpectActionableError("POST", dataPath+"/clone", map[string]any{"name": "copy"}, "cannot be written yet")
		expectStatus := func(want string) {
			t.Helper()
			time.Sleep(10 * time.Minute) // simulated time
			got := cluster.Get[v1.ResourceDefinitionCloneStatus](c, dataPath+"/clone/copy").Status
			if string(got) != want {
				t.Fatalf("the clone is %s, want %s", got, want)
			}
		}
		expectStatus("CLONING")
		if _, body := c.Call("GET", "/v1/operations", nil); !strings.Contains(string(body), "cannot connect") {
			t.Errorf("the operation does not say what it waits for: %s", body)
		}

		c.Network.Heal("n1", "n3")
		expectStatus("COMPLETE")
		c.ExpectData("copy", "first", "n1")
	})
}

func TestRestoreWhoseReplicasCannotConnectIsNotComplete(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 4)
		defer c.Close()
		c.DefineResource("data", nil)
		c.Must("POST", dataPath+"/resources/n4/make-available", map[string]any{"diskful": true})
		c.WriteData("n4", "first")
		c.Must("POST", dataPath+"/snapshots", v1.Snapshot{Name: "snap"})
		isolateOnceCopyIsCreated(c)
		restore := c.NewRestoreTarget("copy")
		restore.Nodes = []string{"n1", "n2", "n3"} // only a copy becomes an operation
		c.Call("POST", dataPath+"/snapshot-restore-resource/snap", restore)
		expectState := func(want v1.OperationState) v1.Operation {
			t.Helper()
			time.Sleep(10 * time.Minute) // simulated time
			op := cluster.Get[[]v1.Operation](c, "/v1/operations")[0]
			if op.Kind != "snapshot-restore" || op.State != want {
				t.Fatalf("the operation is %+v, want a restore that is %s", op, want)
			}
			return op
		}
		if op := expectState(v1.OperationRunning); !strings.Contains(op.Phase, "cannot connect") {
			t.Errorf("the operation does not say what it waits for: %+v", op)
		}

		c.Network.Heal("n1", "n3")
		expectState(v1.OperationSucceeded)
		c.ExpectData("copy", "first", "n1")
	})
}
