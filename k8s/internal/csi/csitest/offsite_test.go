package csitest

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

const (
	firstKey  = "1111111111111111111111111111111111111111111111111111111111111111"
	secondKey = "2222222222222222222222222222222222222222222222222222222222222222"
)

// offsiteRequest returns the request for an encrypted incremental backup of pvc-1.
func offsiteRequest(name string) *csi.CreateSnapshotRequest {
	params := map[string]string{}
	for k, v := range map[string]string{"type": "S3", "remote-name": "far", "s3-bucket": "b", "s3-prefix": "prod",
		"s3-endpoint": "http://s3", "s3-signing-region": "r", "allow-incremental": "true"} {
		params["snap.linstor.csi.linbit.com/"+k] = v
	}
	return &csi.CreateSnapshotRequest{Name: name, SourceVolumeId: "pvc-1", Parameters: params,
		Secrets: map[string]string{"access-key": "a", "secret-key": "s", "encryption-key": firstKey + "\n"}}
}

// backUp repeats a request, as the sidecar does, until the snapshot is ready.
func (c fixture) backUp(r *csi.CreateSnapshotRequest) (id string) {
	c.t.Helper()
	kubetest.Eventually(c.t, "true <nil>", func() string {
		out, err := c.CreateSnapshot(c.t.Context(), r)
		id = out.GetSnapshot().GetSnapshotId()
		return fmt.Sprintln(out.GetSnapshot().GetReadyToUse(), err)
	})
	return id
}

func (c fixture) device(id, node string) string {
	return must(c.storage.Resources.Volume(c.t.Context(), id, node, 0)).DevicePath
}

func (c fixture) write(id, node, value string) {
	c.t.Helper()
	if err := c.sim.Node(node).Machine.WriteContent(c.device(id, node), simhost.KeyUserData, value); err != nil {
		c.t.Fatal(err)
	}
}

// expectRestore repeats a request until its volume exists, and checks the data on a node.
func (c fixture) expectRestore(r *csi.CreateVolumeRequest, snapshot, node, want string) {
	c.t.Helper()
	r.VolumeContentSource = snapshotSource(snapshot)
	kubetest.Eventually(c.t, "<nil>", func() string {
		_, err := c.CreateVolume(c.t.Context(), r)
		return fmt.Sprint(err)
	})
	if got := c.sim.Node(node).Machine.ReadContent(c.device(r.GetName(), node), simhost.KeyUserData); got != want {
		c.t.Errorf("volume %s has %q, want %q", r.GetName(), got, want)
	}
}

func TestRetentionAndRestoreOnNewCluster(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	old, ctx := newFixture(t), t.Context()
	must(old.storage.Encryption.Create(ctx, "former"))
	encrypted := map[string]string{"encryption": "true", "layerList": "luks storage"}
	old.create(newRequest("pvc-1", "n1", encrypted))
	var ids []string
	for i := range 11 {
		old.write("pvc-1", "n1", fmt.Sprint("day ", i))
		ids = append(ids, old.backUp(offsiteRequest(fmt.Sprint("snapshot-", i))))
		if i >= 3 {
			must(old.DeleteSnapshot(ctx, &csi.DeleteSnapshotRequest{SnapshotId: ids[i-3]}))
		}
	}
	// The first chain has been freed. The second is kept, although its full backup has been deleted.
	fromReleased := newRequest("pvc-3", "n1", encrypted)
	fromReleased.VolumeContentSource = snapshotSource(ids[7])
	_, restoreErr := old.CreateVolume(ctx, fromReleased)
	old.expectError(restoreErr, codes.NotFound, "was released when its VolumeSnapshot was deleted")
	keys := strings.Join(old.sim.Bucket.Keys(), " ") + " "
	for i := range ids {
		if got := strings.Contains(keys, fmt.Sprint("^snapshot-", i, " ")); got != (i >= 7) {
			t.Errorf("the bucket has snapshot %d: %t", i, got)
		}
	}
	kubetest.Eventually(t, "3 local", func() string {
		return fmt.Sprint(len(must(old.storage.Snapshots.List(ctx, "pvc-1"))), " local")
	})
	if got := must(old.ListSnapshots(ctx, &csi.ListSnapshotsRequest{SnapshotId: ids[7]})); len(got.GetEntries()) > 0 {
		t.Errorf("a deleted snapshot is listed: %v", got)
	}

	req := offsiteRequest("")
	req.Parameters["csi.storage.k8s.io/snapshotter-secret-name"] = "s3"
	req.Parameters["csi.storage.k8s.io/snapshotter-secret-namespace"] = "storage"
	req.Secrets["passphrase"] = "former"
	data := map[string][]byte{}
	for k, v := range req.GetSecrets() {
		data[k] = []byte(v)
	}
	c := newFixture(t, fakeKubernetes(t, map[string]string{
		"volumesnapshotclasses": fmt.Sprintf("items: [{driver: linstor.csi.linbit.com, parameters: %s}]",
			must(json.Marshal(req.GetParameters()))),
		"s3": fmt.Sprintf("data: %s", must(json.Marshal(data))),
	}))
	for _, key := range old.sim.Bucket.Keys() {
		c.sim.Bucket.Set(key, old.sim.Bucket.Object(key))
	}
	must(c.storage.Encryption.Create(ctx, "another"))
	list := must(c.ListSnapshots(ctx, &csi.ListSnapshotsRequest{SnapshotId: ids[9]})).GetEntries()
	if len(list) != 1 || !list[0].GetSnapshot().GetReadyToUse() {
		t.Fatalf("the new cluster lists %v", list)
	}
	c.expectRestore(newRequest("pvc-2", "n2", encrypted), ids[9], "n2", "day 9")
	for _, i := range []int{9, 10, 8} {
		must(c.DeleteSnapshot(ctx, &csi.DeleteSnapshotRequest{SnapshotId: ids[i]}))
	}
	if keys := c.sim.Bucket.Keys(); len(keys) > 0 {
		t.Errorf("the bucket still has %v", keys)
	}
}

func TestSecretKeepsAllKeys(t *testing.T) {
	c := newFixture(t)
	must(c.storage.Encryption.Create(t.Context(), "hush"))
	c.create(newRequest("pvc-1", "n1", nil))
	c.backUp(offsiteRequest("snapshot-1"))
	req := offsiteRequest("snapshot-2")
	for key, want := range map[string]string{
		secondKey: "Keep the former keys", "": "contains no key", "hunter2": "line 1 is not a valid key",
	} {
		req.Secrets["encryption-key"] = key
		_, err := c.CreateSnapshot(t.Context(), req)
		c.expectError(err, codes.Internal, want)
		if key != "" && strings.Contains(err.Error(), key) {
			t.Errorf("the error has the key: %v", err)
		}
	}
	delete(req.GetSecrets(), "encryption-key")
	_, err := c.CreateSnapshot(t.Context(), req)
	c.expectError(err, codes.InvalidArgument, "the secret has no encryption-key")
	req.Secrets["encryption-key"] = secondKey + "\n" + firstKey
	c.backUp(req)

	// Without its remote, as after a recovery, a backup is neither reported as deleted nor continued unencrypted.
	kubetest.Eventually(t, "<nil>", func() string {
		_, err := c.storage.Remotes.Delete(t.Context(), "far")
		return fmt.Sprint(err)
	})
	_, err = c.DeleteSnapshot(t.Context(), &csi.DeleteSnapshotRequest{SnapshotId: "S3://far/pvc-1/snapshot-1"})
	c.expectError(err, codes.FailedPrecondition, "remote far does not exist")
	req = offsiteRequest("snapshot-3")
	delete(req.GetSecrets(), "encryption-key")
	kubetest.Eventually(t, "the new backup would not be", func() string {
		return fmt.Sprint(c.CreateSnapshot(t.Context(), req))
	})
	req.Secrets["encryption-key"] = secondKey + "\n" + firstKey
	c.backUp(req)
}

// failOnce makes the bucket reject an operation on volume data once, in a way that ends the transfer.
func (c fixture) failOnce(failing string) (failed *atomic.Bool) {
	failed = new(atomic.Bool)
	c.sim.Bucket.Fail(func(op, key string) error {
		if op == failing && strings.Contains(key, "_00000_") && !failed.Swap(true) {
			return shipping.ErrPermanent
		}
		return nil
	})
	return failed
}

func TestFailedTransfersAreRepeated(t *testing.T) {
	c := newFixture(t)
	must(c.storage.Encryption.Create(t.Context(), "hush"))
	c.create(newRequest("pvc-1", "n1", map[string]string{"layerList": "storage"}))
	c.write("pvc-1", "n1", "at the snapshot")
	req, uploadFailed := offsiteRequest("snapshot-1"), c.failOnce("CreateUpload")
	req.Parameters["snap.linstor.csi.linbit.com/delete-local"] = "true"
	must(c.CreateSnapshot(t.Context(), req))
	c.write("pvc-1", "n1", "later")
	id := c.backUp(req)

	// Only n3 has the pool of the class.
	c.sim.Node("n3").Machine.MakeDir("/other")
	c.sim.Node("n3").Machine.MountFS("/other", simhost.FileSystem{Type: "xfs", CapacityBytes: 100 << 30, Reflink: true})
	must(c.storage.StoragePools.Create(t.Context(), "n3", v1.StoragePool{StoragePoolName: "other",
		ProviderKind: v1.ProviderKindFileThin, Props: map[string]string{"StorDriver/FileDir": "/other"}}))
	downloadFailed := c.failOnce("Open")
	restored := newRequest("pvc-2", "n1", map[string]string{"layerList": "storage", "storagePool": "other"})
	c.expectRestore(restored, id, "n3", "at the snapshot")
	if !uploadFailed.Load() || !downloadFailed.Load() {
		t.Error("a transfer has not failed")
	}
}

func TestRestoreWhileLocalSnapshotIsOffline(t *testing.T) {
	c, local := newFixture(t), map[string]string{"layerList": "storage"}
	must(c.storage.Encryption.Create(t.Context(), "hush"))
	c.create(newRequest("pvc-1", "n1", local))
	c.write("pvc-1", "n1", "rows")
	id := c.backUp(offsiteRequest("snapshot-1"))
	c.sim.Node("n1").Disconnect()
	kubetest.Eventually(t, "OFFLINE", func() string {
		return must(c.storage.Nodes.Get(t.Context(), "n1")).ConnectionStatus
	})
	c.expectRestore(newRequest("pvc-2", "n2", local), id, "n2", "rows")
	c.sim.Node("n1").AllowConnections()
	kubetest.Eventually(t, "<nil> 2", func() string {
		_, err := c.DeleteSnapshot(t.Context(), &csi.DeleteSnapshotRequest{SnapshotId: id})
		return fmt.Sprintln(err, len(must(c.storage.ResourceDefinitions.List(t.Context()))))
	})
}
