package csitest

import (
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestFollowTopology(t *testing.T) {
	c := newFixture(t)
	for _, second := range []string{"n2", "n3"} {
		r := newRequest("pvc-"+second, "n1", map[string]string{"autoPlace": "2", "placementPolicy": "FollowTopology"})
		r.AccessibilityRequirements.Preferred = []*csi.Topology{
			nodeTopology("n1"), nodeTopology("unknown"), nodeTopology(second), nodeTopology("n2"), nodeTopology("n3")}
		for range 2 { // the placer alone would alternate between the nodes
			r.Name += "x"
			c.create(r)
			if got := c.replicaNodes(r.Name); got != "n1 "+second {
				t.Errorf("the replicas are on %s, want n1 and %s", got, second)
			}
		}
	}
}

// TestDisklessStoragePool checks that a client uses the pool of the class, and that a node without it can still attach.
func TestDisklessStoragePool(t *testing.T) {
	c, ctx := newFixture(t), t.Context()
	c.sim.Must("POST", "/v1/nodes/n2/storage-pools",
		v1.StoragePool{StoragePoolName: "clients", ProviderKind: "DISKLESS"})
	c.create(newRequest("pvc-1", "n1", map[string]string{"disklessStoragePool": "clients"}))
	for node, want := range map[string]string{"n2": "clients", "n3": "DfltDisklessStorPool"} {
		must(c.ControllerPublishVolume(ctx, &csi.ControllerPublishVolumeRequest{
			VolumeId: "pvc-1", NodeId: node, VolumeCapability: mountCapability()}))
		if got := must(c.storage.Resources.Volume(ctx, "pvc-1", node, 0)).StoragePoolName; got != want {
			t.Errorf("the client on %s is in pool %s, want %s", node, got, want)
		}
	}
}
