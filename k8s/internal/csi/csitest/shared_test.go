package csitest

import (
	"strings"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
)

// TestSharedVolume checks that several nodes write to a volume through one NFS server, and that the server
// keeps the volume until it is stopped.
func TestSharedVolume(t *testing.T) {
	c := newFixture(t)
	r := newRequest("pvc-1", "n3", map[string]string{
		"autoPlace":                              "2",
		"nfsSquash":                              "root_squash",
		"allowRemoteVolumeAccess":                "false",
		"DrbdOptions/auto-add-quorum-tiebreaker": "false",
	})
	rwx := mountCapability()
	rwx.AccessMode.Mode = csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER
	r.VolumeCapabilities = []*csi.VolumeCapability{rwx}
	v := c.create(r)
	if len(v.GetAccessibleTopology()) > 0 ||
		v.GetVolumeContext()[share.ExportAttribute] != "nfs://nfs-pvc-1.storage.svc:12049/pvc-1" ||
		v.GetVolumeContext()[share.SquashAttribute] != "root_squash" {
		t.Errorf("unexpected volume: %v", v)
	}
	vds, err := c.storage.VolumeDefinitions.List(t.Context(), "pvc-1")
	hasStateVolume := len(vds) == 2 && vds[1].SizeKiB == 300<<10 && vds[1].Props["FileSystem/Type"] == "ext4"
	if err != nil || !hasStateVolume {
		t.Fatalf("volume definitions: %v, %v", vds, err)
	}
	placed := c.replicaNodes("pvc-1")
	other := "n1"
	if strings.Contains(placed, other) {
		other = "n2"
	}
	attach := func(id string, capability *csi.VolumeCapability, context map[string]string) (map[string]string, error) {
		out, err := c.ControllerPublishVolume(t.Context(), &csi.ControllerPublishVolumeRequest{
			VolumeId:         id,
			NodeId:           other,
			VolumeCapability: capability,
			VolumeContext:    context,
		})
		return out.GetPublishContext(), err
	}
	detach := func(id string) {
		t.Helper()
		if _, err := c.ControllerUnpublishVolume(t.Context(), &csi.ControllerUnpublishVolumeRequest{
			VolumeId: id,
			NodeId:   other,
		}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := attach("pvc-1", rwx, v.GetVolumeContext()); err != nil || c.replicaNodes("pvc-1") != placed {
		t.Errorf("attaching an NFS client must not add a replica: replicas are on %s, %v", c.replicaNodes("pvc-1"), err)
	}
	devices, err := attach(share.ServerHandle("pvc-1"), mountCapability(), nil)
	data, state := devices["linstor.csi.linbit.com/device-path"], devices["linstor.csi.linbit.com/state-device-path"]
	twoDevices := data != "" && state != "" && data != state
	if err != nil || !twoDevices {
		t.Fatalf("the server's devices are %v, %v", devices, err)
	}
	clone := newRequest("pvc-2", "n3", map[string]string{"autoPlace": "2"})
	clone.VolumeContentSource = &csi.VolumeContentSource{
		Type: &csi.VolumeContentSource_Volume{Volume: &csi.VolumeContentSource_VolumeSource{VolumeId: "pvc-1"}},
	}
	if _, err := c.DeleteVolume(t.Context(),
		&csi.DeleteVolumeRequest{VolumeId: c.create(clone).GetVolumeId()}); err != nil {
		t.Errorf("cannot delete the clone of an exported volume: %v", err)
	}
	detach("pvc-1")
	if got := c.replicaNodes("pvc-1"); !strings.Contains(got, other+"*") {
		t.Errorf("detaching the client also detached the server on %s: replicas are on %s", other, got)
	}
	_, err = c.DeleteVolume(t.Context(), &csi.DeleteVolumeRequest{VolumeId: "pvc-1"})
	c.expectError(err, codes.FailedPrecondition, "still exported over NFS on node "+other)
	detach(share.ServerHandle("pvc-1"))
	if got := c.replicaNodes("pvc-1"); got != placed {
		t.Errorf("after detaching the server, replicas are on %s, want %s", got, placed)
	}
	if _, err := c.DeleteVolume(t.Context(), &csi.DeleteVolumeRequest{VolumeId: "pvc-1"}); err != nil {
		t.Error(err)
	}
}
