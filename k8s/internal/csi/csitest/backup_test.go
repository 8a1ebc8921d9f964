package csitest

import (
	"fmt"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestBackup ships a snapshot to a bucket and deletes the volume and the local snapshot. It then restores a
// volume, using only the snapshot's name as the handle. Deleting the snapshot also deletes what was
// downloaded for the restore.
func TestBackup(t *testing.T) {
	c := newFixture(t)
	if _, err := c.storage.Encryption.Create(t.Context(), "hush"); err != nil {
		t.Fatal(err)
	}
	c.create(newRequest("pvc-1", "n2", map[string]string{"autoPlace": "2"}))
	req := &csi.CreateSnapshotRequest{Name: "snapshot-1", SourceVolumeId: "pvc-1", Parameters: map[string]string{
		"snap.linstor.csi.linbit.com/type":              "S3",
		"snap.linstor.csi.linbit.com/remote-name":       "far",
		"snap.linstor.csi.linbit.com/s3-bucket":         "b",
		"snap.linstor.csi.linbit.com/s3-endpoint":       "http://s3",
		"snap.linstor.csi.linbit.com/s3-signing-region": "r",
	}}
	_, err := c.CreateSnapshot(t.Context(), req)
	c.expectError(err, codes.InvalidArgument, "no secret with the keys access-key and secret-key")
	req.Secrets = map[string]string{"access-key": "a", "secret-key": "s"}
	var snap *csi.Snapshot
	for !snap.GetReadyToUse() {
		out, err := c.CreateSnapshot(t.Context(), req)
		if err != nil {
			t.Fatal(err)
		}
		snap = out.GetSnapshot()
	}
	list, err := c.ListSnapshots(t.Context(), &csi.ListSnapshotsRequest{SnapshotId: "S3://far/pvc-1/snapshot-1"})
	listedAsReady := len(list.GetEntries()) == 1 && list.GetEntries()[0].GetSnapshot().GetReadyToUse()
	if err != nil || !listedAsReady || snap.GetSnapshotId() != "S3://far/pvc-1/snapshot-1" {
		t.Fatalf("the snapshot is %v, and listed as %v, %v", snap, list, err)
	}
	// The backup is complete in the bucket shortly before the controller releases its snapshot.
	for running := true; running; {
		ops, err := c.storage.Operations.List(t.Context(), client.Filter("states", "running"))
		if running = len(ops) > 0; err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.storage.Snapshots.Delete(t.Context(), "pvc-1", "snapshot-1"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.DeleteVolume(t.Context(), &csi.DeleteVolumeRequest{VolumeId: "pvc-1"}); err != nil {
		t.Fatal(err)
	}

	restored := newRequest("pvc-2", "n3", map[string]string{"autoPlace": "2", "storagePool": "pool"})
	restored.VolumeContentSource = &csi.VolumeContentSource{
		Type: &csi.VolumeContentSource_Snapshot{
			Snapshot: &csi.VolumeContentSource_SnapshotSource{SnapshotId: "snapshot-1"},
		},
	}
	for {
		_, err = c.CreateVolume(t.Context(), restored)
		if status.Code(err) != codes.Unavailable {
			break
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := c.DeleteSnapshot(t.Context(),
			&csi.DeleteSnapshotRequest{SnapshotId: "S3://far/pvc-1/snapshot-1"}); err != nil {
			t.Fatal(err)
		}
	}
	left, err := c.storage.Backups.List(t.Context(), "far")
	if err != nil || len(left.Linstor) > 0 {
		t.Errorf("backups left in the bucket: %v, %v", left, err)
	}
	all, err := c.storage.ResourceDefinitions.List(t.Context())
	if err != nil || len(all) != 1 || all[0].Name != "pvc-2" {
		t.Errorf("remaining resource definitions: %v, %v", all, err)
	}
}

// TestSnapshotToCluster checks that a snapshot of the type Linstor is ready once the target cluster has it,
// and that it remains there after it is deleted locally.
func TestSnapshotToCluster(t *testing.T) {
	c, target := newFixture(t), cluster.New(t, nil)
	target.Network, target.Offers = simhost.NewNetwork(), c.sim.Offers
	target.StartController()
	defer target.Close()
	target.AddNode("f1", 10*gib)
	target.Register("f1")
	c.sim.OtherClusters = map[string]*cluster.Cluster{"far.example.com": target}
	c.create(newRequest("pvc-1", "n1", nil))
	req := &csi.CreateSnapshotRequest{
		Name:           "snapshot-1",
		SourceVolumeId: "pvc-1",
		Parameters: map[string]string{
			"snap.linstor.csi.linbit.com/type":               "Linstor",
			"snap.linstor.csi.linbit.com/remote-name":        "far",
			"snap.linstor.csi.linbit.com/linstor-target-url": "far.example.com",
		},
	}
	const id = "Linstor://far/pvc-1/snapshot-1"
	kubetest.Eventually(t, id+" true", func() string {
		snap := must(c.CreateSnapshot(t.Context(), req)).GetSnapshot()
		return fmt.Sprintln(snap.GetSnapshotId(), snap.GetReadyToUse())
	})
	restored := newRequest("pvc-2", "n1", nil)
	restored.VolumeContentSource = snapshotSource(id)
	c.create(restored)
	must(c.DeleteSnapshot(t.Context(), &csi.DeleteSnapshotRequest{SnapshotId: id}))
	if got := cluster.Get[[]v1.Snapshot](target, "/v1/view/snapshots"); len(got) != 1 ||
		got[0].ResourceName != "backup-pvc-1" {
		t.Errorf("the target cluster has %+v", got)
	}
}

// TestRemoteIsUpdatedFromSecret checks that a rotated key is applied to the remote, and that a class cannot
// point the remote to another bucket.
func TestRemoteIsUpdatedFromSecret(t *testing.T) {
	const prefix = "snap.linstor.csi.linbit.com/"
	c := newFixture(t)
	if _, err := c.storage.Encryption.Create(t.Context(), "hush"); err != nil {
		t.Fatal(err)
	}
	c.create(newRequest("pvc-1", "n2", nil))
	req := &csi.CreateSnapshotRequest{
		Name:           "snapshot-1",
		SourceVolumeId: "pvc-1",
		Parameters: map[string]string{
			prefix + "type":              "S3",
			prefix + "remote-name":       "far",
			prefix + "s3-bucket":         "b",
			prefix + "s3-endpoint":       "https://s3",
			prefix + "s3-signing-region": "r",
		},
	}
	for _, key := range []string{"first", "rotated"} {
		req.Secrets = map[string]string{"access-key": key, "secret-key": key, "ca.crt": "CA " + key}
		if _, err := c.CreateSnapshot(t.Context(), req); err != nil {
			t.Fatal(err)
		}
		stored, _ := c.sim.World().Remotes.Get("far")
		if settings, err := remote.S3Settings(c.sim.World(), stored); err != nil || settings.SecretKey != key ||
			settings.CA != "CA "+key {
			t.Errorf("the remote does not have the key %s (%v)", key, err)
		}
	}
	req.Secrets["secret-key"] = "for another service"
	for _, name := range []string{"s3-endpoint", "s3-bucket", "s3-signing-region"} {
		before := req.Parameters[prefix+name]
		req.Parameters[prefix+name] = "other"
		_, err := c.CreateSnapshot(t.Context(), req)
		c.expectError(err, codes.InvalidArgument, "parameter "+name+" is other")
		req.Parameters[prefix+name] = before
	}
	stored, _ := c.sim.World().Remotes.Get("far")
	if settings, err := remote.S3Settings(c.sim.World(), stored); err != nil || settings.SecretKey != "rotated" {
		t.Errorf("a rejected class changed the remote's key (%v)", err)
	}
}
