package csitest

import (
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
)

// TestChangedBlocks checks that backup tools get the allocated ranges of a snapshot and can resume at an
// offset. Simulated devices hold data only at their start; testbed/blocks.sh writes to real devices.
func TestChangedBlocks(t *testing.T) {
	c, ctx := newFixture(t), t.Context()
	c.create(newRequest("pvc-1", "n1", nil))
	c.create(newRequest("pvc-2", "n1", nil))
	snapshot := func(name, volume string) string {
		return must(c.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: name, SourceVolumeId: volume})).
			GetSnapshot().GetSnapshotId()
	}
	first, metadata := snapshot("first", "pvc-1"), csi.NewSnapshotMetadataClient(c.conn)
	all := must(must(metadata.GetMetadataAllocated(ctx, &csi.GetMetadataAllocatedRequest{SnapshotId: first})).Recv())
	if b := all.GetBlockMetadata(); len(b) != 1 || b[0].GetSizeBytes() > 1<<20 ||
		all.GetVolumeCapacityBytes()>>20 != 1024 {
		t.Errorf("allocated blocks: %v", all)
	}
	delta := must(must(metadata.GetMetadataDelta(ctx, &csi.GetMetadataDeltaRequest{
		BaseSnapshotId:   first,
		TargetSnapshotId: snapshot("second", "pvc-1"),
		StartingOffset:   1 << 20,
	})).Recv())
	if len(delta.GetBlockMetadata()) > 0 {
		t.Errorf("changes reported beyond the end of the data: %v", delta)
	}
	_, otherVolumeErr := must(metadata.GetMetadataDelta(ctx, &csi.GetMetadataDeltaRequest{
		BaseSnapshotId:   first,
		TargetSnapshotId: snapshot("other", "pvc-2"),
	})).Recv()
	c.expectError(otherVolumeErr, codes.InvalidArgument, "different volumes")
	_, err := must(metadata.GetMetadataAllocated(ctx, &csi.GetMetadataAllocatedRequest{
		SnapshotId:     first,
		StartingOffset: 2 << 30,
	})).Recv()
	c.expectError(err, codes.OutOfRange, "starting_offset")
}

// TestHealth checks that isolating a node makes its volume inaccessible on that node and degraded elsewhere.
func TestHealth(t *testing.T) {
	c, ctx := newFixture(t), t.Context()
	c.create(newRequest("pvc-1", "n1", map[string]string{"autoPlace": "3"}))
	n1 := csi.NewNodeClient(c.conn)
	awaitHealth := func(want string) {
		t.Helper()
		kubetest.Eventually(t, want, func() string {
			got := "volume"
			for _, e := range must(c.ControllerGetVolumeHealth(ctx,
				&csi.ControllerGetVolumeHealthRequest{VolumeId: "pvc-1"})).GetVolumeHealth().GetHealthStatuses() {
				got += " " + e.GetStatus().String()
			}
			for _, e := range must(n1.NodeGetVolumeHealth(ctx, &csi.NodeGetVolumeHealthRequest{VolumeId: "pvc-1"})).
				GetVolumeHealth().GetHealthStatuses() {
				got += ", on n1 " + e.GetStatus().String()
			}
			for _, e := range must(n1.NodeGetStorageHealth(ctx, &csi.NodeGetStorageHealthRequest{})).
				GetBackendHealth() {
				got += ", " + e.GetReason()
			}
			return got + "."
		})
	}
	awaitHealth("volume.")
	c.sim.Network.Isolate("n1")
	awaitHealth("volume DEGRADED, on n1 INACCESSIBLE.")
	c.sim.Node("n1").Stop()
	awaitHealth("SatelliteNotOnline")
}

// TestOverProvision checks that the capacity is the pool size times the factor, minus the size of the
// volumes.
func TestOverProvision(t *testing.T) {
	c := newFixture(t)
	params := map[string]string{"overProvision": "0.5", "allowRemoteVolumeAccess": "false"}
	c.create(newRequest("pvc-1", "n1", params))
	if got := must(c.GetCapacity(t.Context(), &csi.GetCapacityRequest{
		Parameters:         params,
		AccessibleTopology: nodeTopology("n1"),
	})); got.GetAvailableCapacity() != 99<<30 {
		t.Errorf("the capacity is %v, want 99 GiB", got)
	}
}
