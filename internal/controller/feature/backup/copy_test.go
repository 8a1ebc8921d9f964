package backup_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func setProperty(c *clustertest.Cluster, key, value string) {
	c.Must("POST", "/v1/controller/properties", map[string]any{"override_props": map[string]string{key: value}})
}

// expectSnapshots checks on a node itself that it has exactly the given snapshots, with their data.
func expectSnapshots(t *testing.T, c *clustertest.Cluster, node string, want ...string) {
	t.Helper()
	time.Sleep(20 * time.Minute) // simulated time
	for _, name := range []string{"s1", "s2"} {
		_, exists := c.Node(node).Machine.File("/pool/aa_00000_" + name + ".img")
		if exists != slices.Contains(want, name) || (exists && c.SnapshotData(node, "aa", name) != "in "+name) {
			t.Errorf("%s exists on %s: %t; want %v with their data", name, node, exists, want)
		}
	}
}

func TestSnapshotsAreCopiedToNewDisks(t *testing.T) {
	for name, test := range map[string]struct {
		property string
		request  v1.ResourceMakeAvailable
		want     []string
	}{
		"by default":     {property: "false"},
		"CopyAllSnaps":   {property: "true", want: []string{"s1", "s2"}},
		"copy_all_snaps": {"false", v1.ResourceMakeAvailable{CopyAllSnaps: true}, []string{"s1", "s2"}},
		"snap_names":     {"false", v1.ResourceMakeAvailable{SnapNames: []string{"S2"}}, []string{"s2"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := withSnapshots(t)
				defer c.Close()
				const path = aa + "/resources/n3/make-available"
				c.ExpectRejected("POST", path, v1.ResourceMakeAvailable{Diskful: true, SnapNames: []string{"s9"}},
					"snap_names", "s9")
				setProperty(c, "CopyAllSnaps", test.property)
				test.request.Diskful = true
				c.Must("POST", path, test.request)
				expectSnapshots(t, c, "n3", test.want...)
				expectSnapshots(t, c, "n1", "s1", "s2")
				if len(test.want) == 2 {
					c.Must("DELETE", aa+"/snapshots/s1?nodes=n3", nil)
					expectSnapshots(t, c, "n3", "s2")
				}
			})
		})
	}
}

func TestCopiesDoNotStrandTheSnapshotsOfAnEvacuation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSnapshots(t)
		defer c.Close()
		setProperty(c, "CopyAllSnaps", "true")
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		expectOn(t, c, "n3", "n1")
	})
}

func TestSnapshotsStayUntilARestoreDeletesTheRedundantOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withSnapshots(t)
		defer c.Close()
		setProperty(c, "CopyAllSnapsOnEvacuate", "false")
		c.Must("DELETE", aa+"/snapshots/s2?nodes=n2", nil)
		c.Must("PUT", "/v1/nodes/n1/evacuate", nil)
		expectSnapshots(t, c, "n1", "s1", "s2")
		expectSnapshots(t, c, "n3")
		c.Must("PUT", "/v1/nodes/n1/restore", v1.NodeRestore{DeleteSnapshots: true})
		expectSnapshots(t, c, "n1", "s2")
	})
}

func TestPropertiesRequestTheBalancingOfCopies(t *testing.T) {
	balanced := map[string]string{"Clone/BalanceAfterClone": "clone", "Snapshot/BalanceAfterRestore": "restored"}
	for key, want := range balanced {
		synctest.Test(t, func(t *testing.T) {
			c := withSnapshots(t)
			defer c.Close()
			setProperty(c, key, "true")
			c.Must("POST", aa+"/snapshot-restore-resource/s2", c.NewRestoreTarget("restored"))
			c.Call("POST", aa+"/clone", v1.ResourceDefinitionCloneRequest{Name: "clone"})
			time.Sleep(time.Minute) // simulated time
			for _, d := range cluster.Get[[]v1.ResourceDefinition](c, "/v1/resource-definitions") {
				if stored, _ := c.World().Definitions.Get(d.Name); stored.BalanceOnce != (d.Name == want) {
					t.Errorf("with %s, %s is balanced: %t", key, d.Name, stored.BalanceOnce)
				}
			}
		})
	}
}
