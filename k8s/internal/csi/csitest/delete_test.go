package csitest

import (
	"fmt"
	"log/slog"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
)

func (c fixture) deleteVolume(id string) error {
	_, err := c.DeleteVolume(c.t.Context(), &csi.DeleteVolumeRequest{VolumeId: id})
	return err
}

// TestDeleteAfterUnmount checks that the node decides whether a volume is in use, and not its last report. Unmounting a
// volume without DRBD causes no report.
func TestDeleteAfterUnmount(t *testing.T) {
	for _, hasSnapshot := range []bool{false, true} {
		t.Run(fmt.Sprint("snapshot=", hasSnapshot), func(t *testing.T) {
			c, ctx := newFixture(t), t.Context()
			c.create(newRequest("pvc-1", "n1", map[string]string{"layerList": "storage"}))
			if hasSnapshot {
				must(c.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "snap-1", SourceVolumeId: "pvc-1"}))
			}
			node, device := c.sim.Node("n1"), must(c.storage.Resources.View(ctx))[0].Volumes[0].DevicePath
			if err := node.Machine.Mount(device, "/data"); err != nil {
				t.Fatal(err)
			}
			node.Agent().Rescan("pvc-1")
			kubetest.Eventually(t, "true", func() string {
				inUse := must(c.storage.Resources.List(ctx, "pvc-1"))[0].State.InUse
				return fmt.Sprint(inUse != nil && *inUse)
			})
			c.expectError(c.deleteVolume("pvc-1"), codes.FailedPrecondition, "in use")

			if err := node.Machine.Release(device); err != nil {
				t.Fatal(err)
			}
			if err := c.deleteVolume("pvc-1"); err != nil {
				t.Errorf("after the unmount: %v", err)
			}
		})
	}
}

func TestProtectedVolumeWithSnapshotStaysUsable(t *testing.T) {
	c, ctx := newFixture(t), t.Context()
	c.create(newRequest("pvc-1", "n1", nil))
	must(c.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "snap-1", SourceVolumeId: "pvc-1"}))
	must(c.storage.ResourceDefinitions.Modify(ctx, "pvc-1",
		v1.ResourceDefinitionModify{OverrideProps: map[string]string{"Holdfast/DeleteProtection": "true"}}))
	c.expectError(c.deleteVolume("pvc-1"), codes.FailedPrecondition, "protected")
	if listed := must(c.ListVolumes(ctx, &csi.ListVolumesRequest{})).GetEntries(); len(listed) != 1 {
		t.Errorf("the driver lists %d volumes after the refused deletion", len(listed))
	}
}

func TestDeletionWaitsForRecovery(t *testing.T) {
	c, ctx := newFixture(t), t.Context()
	c.create(newRequest("pvc-1", "n1", nil))
	snapshot := must(c.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "snap-1", SourceVolumeId: "pvc-1"}))
	c.sim.LoseDatabase()
	api := httptest.NewServer(c.sim.Controller().API())
	defer api.Close()
	driver := controller.New(controller.Config{
		Client: must(client.New(client.Config{Controllers: []string{api.URL}})), Log: slog.New(slog.DiscardHandler)})
	attempt := func() string {
		_, volumeErr := driver.DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: "pvc-1"})
		_, err := driver.DeleteSnapshot(ctx,
			&csi.DeleteSnapshotRequest{SnapshotId: snapshot.GetSnapshot().GetSnapshotId()})
		if volumeErr == nil || err == nil {
			t.Fatalf("a deletion reports success: %v, %v", volumeErr, err)
		}
		return err.Error()
	}
	kubetest.Eventually(t, "the database is new", attempt)
	c.sim.CreateNode("n1")
	kubetest.Eventually(t, "node n1 has data", attempt)
}

func TestProtectedSnapshotKeepsItsBackup(t *testing.T) {
	c, ctx := newFixture(t), t.Context()
	must(c.storage.Encryption.Create(ctx, "hush"))
	c.create(newRequest("pvc-1", "n1", nil))
	id := c.backUp(offsiteRequest("snapshot-1"))
	c.sim.Must("PUT", "/v1/resource-definitions/pvc-1/snapshots/snapshot-1",
		map[string]any{"override_props": map[string]string{"Holdfast/DeleteProtection": "true"}})
	before := c.sim.Bucket.Keys()
	_, err := c.DeleteSnapshot(ctx, &csi.DeleteSnapshotRequest{SnapshotId: id})
	c.expectError(err, codes.FailedPrecondition, "protected")
	if after := c.sim.Bucket.Keys(); !slices.Equal(after, before) {
		t.Errorf("the bucket had %v, and has %v", before, after)
	}
}
