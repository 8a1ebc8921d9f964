package csitest

import (
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func (c fixture) attach(v *csi.Volume, node string) error {
	_, err := c.ControllerPublishVolume(c.t.Context(), &csi.ControllerPublishVolumeRequest{VolumeId: v.GetVolumeId(),
		NodeId: node, VolumeCapability: mountCapability(), VolumeContext: v.GetVolumeContext()})
	return err
}

func TestLocalAccessIsRecorded(t *testing.T) {
	c := newFixture(t)
	for remote, want := range map[string]string{"false": "true", "true": ""} {
		v := c.create(newRequest("remote-"+remote, "n1",
			map[string]string{"autoPlace": "2", "allowRemoteVolumeAccess": remote}))
		if err := c.attach(v, "n1"); err != nil {
			t.Fatal(err)
		}
		d := must(c.storage.ResourceDefinitions.Get(t.Context(), v.GetVolumeId()))
		if got := d.Props["Holdfast/LocalAccess"]; got != want {
			t.Errorf("with remote access %s, the property is %q", remote, got)
		}
	}
}

func TestOnlyReplicaOnDrainedNode(t *testing.T) {
	c := newFixture(t)
	v := c.create(newRequest("single", "n1", map[string]string{"autoPlace": "1", "layerList": "drbd storage"}))
	must(c.storage.Nodes.EnterMaintenance(t.Context(), "n1", v1.MaintenanceEnter{StopUnreplicated: true}))
	c.expectError(c.attach(v, "n2"), codes.Unavailable, "cordoned")
	if err := c.attach(v, "n1"); err != nil {
		t.Error(err)
	}
}

// TestRestoreFollowsThePod checks the node of a restored volume that can be used only there.
func TestRestoreFollowsThePod(t *testing.T) {
	c := newFixture(t, fakeKubernetes(t, map[string]string{
		"scheduled": "metadata: {annotations: {volume.kubernetes.io/selected-node: n1}}",
	}))
	c.create(newRequest("pvc-1", "n2", map[string]string{"layerList": "storage"}))
	c.write("pvc-1", "n2", "orders")
	snapshot := must(c.CreateSnapshot(t.Context(), &csi.CreateSnapshotRequest{Name: "monday", SourceVolumeId: "pvc-1"}))
	expect := func(claim, node string) {
		c.expectRestore(newRequest(claim, "n1", map[string]string{"layerList": "storage",
			"csi.storage.k8s.io/pvc/name": claim, "csi.storage.k8s.io/pvc/namespace": "shop"}),
			snapshot.GetSnapshot().GetSnapshotId(), node, "orders")
	}
	expect("scheduled", "n1")
	expect("immediate", "n2")
	must(c.storage.Nodes.EnterMaintenance(t.Context(), "n2", v1.MaintenanceEnter{StopUnreplicated: true}))
	expect("during-drain", "n1")
	must(c.storage.Nodes.ExitMaintenance(t.Context(), "n2", v1.MaintenanceExit{Force: true}))
	for _, name := range []string{"pvc-1", "immediate"} {
		must(c.DeleteVolume(t.Context(), &csi.DeleteVolumeRequest{VolumeId: name}))
	}
	must(c.storage.Nodes.Evacuate(t.Context(), "n2", v1.NodeEvacuate{}))
	expect("during-evacuation", "n1")
}
