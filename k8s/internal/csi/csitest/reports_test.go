package csitest

import (
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
)

// TestChangedBlocks: backup programs get the ranges of a snapshot, and can resume at an offset. Simulated
// devices hold data at their beginning only; testbed/blocks.sh writes to real devices.
func TestChangedBlocks(t *testing.T) {
	c, ctx := call(t), t.Context()
	c.create(wanted("pvc-1", "n1", nil))
	c.create(wanted("pvc-2", "n1", nil))
	take := func(name, volume string) string {
		return must(c.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: name, SourceVolumeId: volume})).GetSnapshot().GetSnapshotId()
	}
	first, metadata := take("first", "pvc-1"), csi.NewSnapshotMetadataClient(c.conn)
	all := must(must(metadata.GetMetadataAllocated(ctx, &csi.GetMetadataAllocatedRequest{SnapshotId: first})).Recv())
	if b := all.GetBlockMetadata(); len(b) != 1 || b[0].GetSizeBytes() > 1<<20 || all.GetVolumeCapacityBytes()>>20 != 1024 {
		t.Errorf("allocated are %v", all)
	}
	delta := must(must(metadata.GetMetadataDelta(ctx, &csi.GetMetadataDeltaRequest{BaseSnapshotId: first, TargetSnapshotId: take("second", "pvc-1"), StartingOffset: 1 << 20})).Recv())
	if len(delta.GetBlockMetadata()) > 0 {
		t.Errorf("behind the data %v has changed", delta)
	}
	_, foreign := must(metadata.GetMetadataDelta(ctx, &csi.GetMetadataDeltaRequest{BaseSnapshotId: first, TargetSnapshotId: take("other", "pvc-2")})).Recv()
	c.refused(foreign, codes.InvalidArgument, "different volumes")
	_, err := must(metadata.GetMetadataAllocated(ctx, &csi.GetMetadataAllocatedRequest{SnapshotId: first, StartingOffset: 2 << 30})).Recv()
	c.refused(err, codes.OutOfRange, "starting_offset")
}

// TestHealth: a node that is cut off makes its volume inaccessible there, and degraded elsewhere.
func TestHealth(t *testing.T) {
	c, ctx := call(t), t.Context()
	c.create(wanted("pvc-1", "n1", map[string]string{"autoPlace": "3"}))
	n1 := csi.NewNodeClient(c.conn)
	await := func(want string) {
		t.Helper()
		kubetest.Eventually(t, want, func() string {
			got := "volume"
			for _, e := range must(c.ControllerGetVolumeHealth(ctx, &csi.ControllerGetVolumeHealthRequest{VolumeId: "pvc-1"})).GetVolumeHealth().GetHealthStatuses() {
				got += " " + e.GetStatus().String()
			}
			for _, e := range must(n1.NodeGetVolumeHealth(ctx, &csi.NodeGetVolumeHealthRequest{VolumeId: "pvc-1"})).GetVolumeHealth().GetHealthStatuses() {
				got += ", on n1 " + e.GetStatus().String()
			}
			for _, e := range must(n1.NodeGetStorageHealth(ctx, &csi.NodeGetStorageHealthRequest{})).GetBackendHealth() {
				got += ", " + e.GetReason()
			}
			return got + "."
		})
	}
	await("volume.")
	c.machines.Network.Isolate("n1")
	await("volume DEGRADED, on n1 INACCESSIBLE.")
	c.machines.Node("n1").Stop()
	await("SatelliteNotOnline")
}

// TestOverProvision: the capacity is the pool times the factor, less what volumes have reserved.
func TestOverProvision(t *testing.T) {
	c := call(t)
	params := map[string]string{"overProvision": "0.5", "allowRemoteVolumeAccess": "false"}
	c.create(wanted("pvc-1", "n1", params))
	if got := must(c.GetCapacity(t.Context(), &csi.GetCapacityRequest{Parameters: params, AccessibleTopology: on("n1")})); got.GetAvailableCapacity() != 99<<30 {
		t.Errorf("the capacity is %v, want 99 GiB", got)
	}
}
