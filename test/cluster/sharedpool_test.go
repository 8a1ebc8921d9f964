package cluster

import (
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// ranWith counts the commands of a node that have some words.
func ranWith(n *Node, words string) (count int) {
	for _, command := range n.Machine.Commands() {
		if strings.Contains(command.String(), words) {
			count++
		}
	}
	return count
}

// refusedWith makes a call that has to fail with some words.
func refusedWith(t *testing.T, c *Cluster, method, call string, body any, want string) {
	t.Helper()
	if status, text := c.Call(method, call, body); status < http.StatusBadRequest || !strings.Contains(string(text), want) {
		t.Errorf("%s %s answers %d without %q: %s", method, call, status, want, text)
	}
}

func defineData(c *Cluster) {
	c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "data"}})
	c.Must("POST", "/v1/resource-definitions/data/volume-definitions", v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 8 << 10}})
}

const dataReplicas = "/v1/resource-definitions/data/resources/"

// sharedCluster has resource data on n1, in a pool that three nodes share. Simulated machines have no
// common disk, so the other nodes are shown a logical volume with the same identity.
func sharedCluster(t *testing.T) *Cluster {
	c, groups := New(t, testLog(t)), map[string]*simhost.LVM{}
	c.StartController()
	pool := v1.StoragePool{StoragePoolName: "san", ProviderKind: v1.ProviderKindLvm, SharedSpace: "array", Props: map[string]string{model.KeyPoolBacking: "san"}}
	for _, name := range []string{"n1", "n2", "n3"} {
		m := c.AddNode(name, 1<<20).Machine
		groups[name] = simhost.NewLVM(m)
		m.AddDisk("/dev/vdb", "lun", 1<<30)
		if _, err := hostio.RunChecked(t.Context(), m, hostio.Command("vgcreate", "--config", `devices { filter=["r|^/dev/drbd.*|"] }`, "--shared", "san", "/dev/vdb")); err != nil {
			t.Fatal(err)
		}
		c.Register(name)
		if pool.ExternalLocking = false; name != "n1" {
			refusedWith(t, c, "POST", "/v1/nodes/"+name+"/storage-pools", pool, "external_locking")
		}
		pool.ExternalLocking = true
		c.Must("POST", "/v1/nodes/"+name+"/storage-pools", pool)
	}
	defineData(c)
	in := v1.ResourceCreate{LayerList: []v1.LayerType{v1.LayerTypeStorage}, Resource: &v1.Resource{Props: map[string]string{model.KeyPool: "san"}}}
	c.Must("POST", dataReplicas+"n1", in)
	owner, _ := c.World().Resources.Get("data", "n1")
	for _, name := range []string{"n2", "n3"} {
		if err := groups[name].PlantLV("san", "", "data_00000", 8<<20, "holdfast.uuid."+owner.Volumes[0].UUID); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", dataReplicas+name, in)
	}
	return c
}

// TestSharedPool: a shared volume is active on a single node, outlives the deletion and the loss of that
// node's replica, and is destroyed with the last replica.
func TestSharedPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sharedCluster(t)
		defer c.Close()
		only := func(want string, nodes ...string) {
			t.Helper()
			for _, name := range nodes {
				n := c.Node(name)
				if active := n.Machine.DeviceSize("/dev/san/data_00000") > 0; active != (name == want) || ranWith(n, "lvremove") > 0 {
					t.Fatalf("the volume belongs on %s; %s has it active: %v, or has removed it", want, name, active)
				}
			}
		}
		only("n1", "n1", "n2", "n3")
		refusedWith(t, c, "POST", dataReplicas+"n2/activate", nil, "same volumes active")
		c.Must("POST", dataReplicas+"n2/make-available", v1.ResourceMakeAvailable{})
		only("n2", "n1", "n2", "n3")
		c.Must("DELETE", dataReplicas+"n2", nil)
		c.Must("POST", dataReplicas+"n3/activate", nil)
		only("n3", "n1", "n2", "n3")
		c.Node("n3").Stop()
		time.Sleep(time.Minute) // simulated time
		c.Must("DELETE", "/v1/nodes/n3/lost", nil)
		c.Must("POST", dataReplicas+"n1/activate", nil)
		only("n1", "n1", "n2")
		c.Must("DELETE", "/v1/resource-definitions/data", nil)
		if ranWith(c.Node("n1"), "lvremove") != 1 || ranWith(c.Node("n1"), "lvcreate") != 1 || c.World().Definitions.Len() > 0 {
			t.Error("the volume was not made once and destroyed once")
		}
	})
}
