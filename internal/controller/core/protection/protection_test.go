package protection_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const data = "/v1/resource-definitions/data"

func protect(value string) map[string]any {
	return map[string]any{"override_props": map[string]string{prop.KeyDeleteProtection: value}}
}

// run calls test with the resource "data" on n1 and n2. Sleeps are in simulated time.
func run(t *testing.T, test func(*testing.T, *clustertest.Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		defer c.Close()
		c.Spawn("two", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		c.WriteData("n1", "old")
		test(t, c)
	})
}

func TestResource(t *testing.T) {
	run(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", data, protect("true"))
		c.Must("POST", data+"/snapshots", v1.Snapshot{Name: "snap"})
		c.WriteData("n1", "new")
		c.ExpectRejected("POST", data+"/snapshot-rollback/snap", nil, "is protected")
		c.Must("DELETE", data+"/snapshots/snap", nil)
		if status, body := c.Call("POST", data+"/clone", map[string]string{"name": "copy"}); status != 201 {
			t.Fatalf("the clone returned %d: %s", status, body)
		}
		time.Sleep(time.Minute)
		c.Must("DELETE", "/v1/resource-definitions/copy", nil)
		c.Must("DELETE", data+"/resources/n2", nil)
		for _, path := range []string{"", "?dry_run=true", "/volume-definitions/0", "/resources", "/resources/n1"} {
			c.ExpectRejected("DELETE", data+path, nil, "is protected")
		}
		c.Node("n1").Stop()
		time.Sleep(time.Minute)
		c.ExpectRejected("DELETE", "/v1/nodes/n1/lost", nil, "is protected")
		c.ExpectReads("new", "n1")

		c.Must("PUT", data, protect("false"))
		c.Node("n1").Start(c.Logger())
		time.Sleep(time.Minute)
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("drbdadm", "drbdsetup")) // the deletion stays pending
		// The response may already report that failure.
		c.Call("DELETE", data+"/volume-definitions/0?wait=false", nil)
		c.ExpectRejected("PUT", data, protect("true"), "being deleted")
	})
}

func TestSnapshot(t *testing.T) {
	run(t, func(t *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", data, v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"AutoSnapshot/RunEvery": "1", "AutoSnapshot/Keep": "1"}})
		time.Sleep(90 * time.Second)
		name := ""
		for s := range c.World().Snapshots.All {
			name = s.Name
		}
		path := data + "/snapshots/" + name
		c.Must("PUT", path, protect("true"))
		c.Must("DELETE", path+"?nodes=n2", nil)
		c.ExpectRejected("DELETE", path, nil, "is protected")
		c.WriteData("n1", "new")
		time.Sleep(5 * time.Minute)
		if got, n := c.SnapshotData("n1", "data", name), c.World().Snapshots.Len(); got != "old" || n != 2 {
			t.Errorf("the protected snapshot holds %q, and there are %d snapshots", got, n)
		}
		c.Must("PUT", path, protect("false"))
		c.Must("DELETE", path, nil)
	})
}

// TestStaleReplicaIsNoSubstitute checks that the replica with the latest write is kept.
func TestStaleReplicaIsNoSubstitute(t *testing.T) {
	run(t, func(_ *testing.T, c *clustertest.Cluster) {
		c.Must("PUT", "/v1/resource-groups/two", protect("true"))
		c.Must("POST", data+"/resources/n2/deactivate", nil)
		c.WriteData("n1", "new")
		c.ExpectRejected("DELETE", data+"/resources/n1", nil, "is protected")
		c.Must("POST", data+"/resources/n1/deactivate", nil)
		c.Must("POST", data+"/resources/n2/activate", nil)
		c.ExpectRejected("DELETE", data+"/resources/n1", nil, "is protected")
		c.Node("n1").Stop()
		time.Sleep(time.Minute)
		c.ExpectRejected("DELETE", "/v1/nodes/n1/lost", nil, "is protected")
	})
}
