package clustertest

import (
	"fmt"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
)

// CreateSingleReplicaGroup creates the resource group "one", which places a single DRBD replica on one of the
// given nodes, or on any node if none are given.
func (c *Cluster) CreateSingleReplicaGroup(nodes ...string) {
	c.t.Helper()
	one := v1.FlexInt(1)
	c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
		Name: "one",
		SelectFilter: &v1.AutoSelectFilter{PlaceCount: &one,
			NodeNameList: nodes, LayerStack: []string{"drbd", "storage"}},
	})
}

// Spawn spawns a resource with one volume of 1 GiB from a resource group, and returns the response.
func (c *Cluster) Spawn(group, resource string) []v1.ApiCallRc {
	c.t.Helper()
	return c.Must("POST", "/v1/resource-groups/"+group+"/spawn", v1.ResourceGroupSpawn{
		ResourceDefinitionName: resource,
		VolumeSizes:            []int64{1 << 20},
	})
}

// DefineResource creates a resource definition with one volume of 65537 KiB and no replicas.
func (c *Cluster) DefineResource(name string, props map[string]string) {
	c.t.Helper()
	c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{
		Name:  name,
		Props: props,
	}})
	c.Must("POST", "/v1/resource-definitions/"+name+"/volume-definitions",
		v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65537}})
}

// ReplicaRequest returns the request body that creates a replica in a storage pool of a node.
func ReplicaRequest(node, pool string) v1.ResourceCreate {
	return v1.ResourceCreate{Resource: &v1.Resource{NodeName: node, Props: map[string]string{"StorPoolName": pool}}}
}

// DiskStates returns the disk states of a resource's replicas by node, as reported by the API.
func (c *Cluster) DiskStates(resource string) map[string]string {
	c.t.Helper()
	out := map[string]string{}
	for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?resources="+resource) {
		state := ""
		if len(r.Volumes) > 0 && r.Volumes[0].State != nil {
			state = r.Volumes[0].State.DiskState
		}
		out[r.NodeName] = state
	}
	return out
}

// AwaitDisks waits until the disk states of a resource equal want.
func (c *Cluster) AwaitDisks(resource string, want map[string]string) {
	c.t.Helper()
	var got map[string]string
	for range 600 {
		got = c.DiskStates(resource)
		if fmt.Sprint(got) == fmt.Sprint(want) {
			return
		}
		time.Sleep(100 * time.Millisecond) // simulated time
	}
	c.t.Fatalf("disk states of %s = %v, want %v", resource, got, want)
}

// DevicePath returns the device path of volume 0 of a resource on a node.
func (c *Cluster) DevicePath(resource, node string) string {
	c.t.Helper()
	for _, r := range cluster.Get[[]v1.ResourceWithVolumes](c,
		"/v1/view/resources?resources="+resource+"&nodes="+node) {
		return r.Volumes[0].DevicePath
	}
	c.t.Fatalf("resource %s is not on %s", resource, node)
	return ""
}
