package storage_test

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// countCommands returns the number of commands run on a node that contain text.
func countCommands(n *cluster.Node, text string) (count int) {
	for _, command := range n.Machine.Commands() {
		if strings.Contains(command.String(), text) {
			count++
		}
	}
	return count
}

// expectError sends a request that must fail with an error that contains want.
func expectError(t *testing.T, c *clustertest.Cluster, method, path string, body any, want string) {
	t.Helper()
	if status, text := c.Call(method, path, body); status < http.StatusBadRequest ||
		!strings.Contains(string(text), want) {
		t.Errorf("%s %s returned %d, want an error that contains %q: %s", method, path, status, want, text)
	}
}

func defineDataResource(c *clustertest.Cluster) {
	c.Must("POST", "/v1/resource-definitions",
		v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "data"}})
	c.Must("POST", "/v1/resource-definitions/data/volume-definitions",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 8 << 10}})
}

const dataReplicasPath = "/v1/resource-definitions/data/resources/"

// sharedCluster returns a cluster with resource "data" active on n1, in a pool that three nodes share.
// Simulated hosts cannot share a disk, so the other nodes get a logical volume with the same name and
// ownership tag.
func sharedCluster(t *testing.T) *clustertest.Cluster {
	c, lvms := clustertest.New(t), map[string]*simhost.LVM{}
	c.StartController()
	pool := v1.StoragePool{
		StoragePoolName: "san",
		ProviderKind:    v1.ProviderKindLvm,
		SharedSpace:     "array",
		Props:           map[string]string{model.KeyPoolBacking: "san"},
	}
	for _, name := range []string{"n1", "n2", "n3"} {
		m := c.AddNode(name, 1<<20).Machine
		lvms[name] = simhost.NewLVM(m)
		m.AddDisk("/dev/vdb", "lun", 1<<30)
		if _, err := hostio.RunChecked(t.Context(), m, hostio.Command("vgcreate", "--config",
			`devices { filter=["r|^/dev/drbd.*|"] }`, "--shared", "san", "/dev/vdb")); err != nil {
			t.Fatal(err)
		}
		c.Register(name)
		pool.ExternalLocking = false
		if name != "n1" {
			expectError(t, c, "POST", "/v1/nodes/"+name+"/storage-pools", pool, "external_locking")
		}
		pool.ExternalLocking = true
		c.Must("POST", "/v1/nodes/"+name+"/storage-pools", pool)
	}
	defineDataResource(c)
	in := v1.ResourceCreate{
		LayerList: []v1.LayerType{v1.LayerTypeStorage},
		Resource:  &v1.Resource{Props: map[string]string{model.KeyPool: "san"}},
	}
	c.Must("POST", dataReplicasPath+"n1", in)
	owner, _ := c.World().Resources.Get("data", "n1")
	for _, name := range []string{"n2", "n3"} {
		if err := lvms[name].AddForeignLV("san", "", "data_00000", 8<<20,
			"holdfast.uuid."+owner.Volumes[0].UUID); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", dataReplicasPath+name, in)
	}
	return c
}

// TestSharedPool checks that a shared volume is active on only one node. It must survive the deletion or loss
// of that node's replica, and be destroyed with the last replica.
func TestSharedPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sharedCluster(t)
		defer c.Close()
		expectActiveOn := func(want string, nodes ...string) {
			t.Helper()
			for _, name := range nodes {
				n := c.Node(name)
				if active := n.Machine.DeviceSize("/dev/san/data_00000") > 0; active != (name == want) ||
					countCommands(n, "lvremove") > 0 {
					t.Fatalf("want the volume active only on %s; on %s, active = %v or lvremove was run",
						want, name, active)
				}
			}
		}
		expectActiveOn("n1", "n1", "n2", "n3")
		expectError(t, c, "POST", dataReplicasPath+"n2/activate", nil, "same volumes are active")
		c.Must("POST", dataReplicasPath+"n2/make-available", v1.ResourceMakeAvailable{})
		expectActiveOn("n2", "n1", "n2", "n3")
		c.Must("DELETE", dataReplicasPath+"n2", nil)
		c.Must("POST", dataReplicasPath+"n3/activate", nil)
		expectActiveOn("n3", "n1", "n2", "n3")
		c.Node("n3").Stop()
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		c.Must("POST", dataReplicasPath+"n1/activate", nil)
		expectActiveOn("n1", "n1", "n2")
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		if countCommands(c.Node("n1"), "lvremove") != 1 || countCommands(c.Node("n1"), "lvcreate") != 1 ||
			c.World().Definitions.Len() > 0 {
			t.Error("the volume was not created and destroyed exactly once")
		}
	})
}
