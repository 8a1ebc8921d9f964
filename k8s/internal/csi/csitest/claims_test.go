package csitest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc/codes"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/yaml"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/kubeapi"
)

// must returns v, or panics if err is not nil.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// fakeKubernetes returns a client for a fake API server. objects maps the last segment of a request path to
// the response in YAML.
func fakeKubernetes(t *testing.T, objects map[string]string) *kubeapi.Client {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		must(w.Write(must(yaml.YAMLToJSON([]byte(objects[filepath.Base(r.URL.Path)])))))
	}))
	t.Cleanup(s.Close)
	return must(kubeapi.New(&rest.Config{Host: s.URL}))
}

func snapshotSource(id string) *csi.VolumeContentSource {
	return &csi.VolumeContentSource{
		Type: &csi.VolumeContentSource_Snapshot{Snapshot: &csi.VolumeContentSource_SnapshotSource{SnapshotId: id}},
	}
}

// TestConsistencyGroup checks that claims with the same label become volumes of one resource. Each member can
// be attached, grown and deleted without affecting the other, and both are snapshotted and restored together.
func TestConsistencyGroup(t *testing.T) {
	const label = "metadata: {labels: {linstor.csi.linbit.com/consistency-group: %s}}"
	c, ctx := newFixture(t, fakeKubernetes(t, map[string]string{
		"old": fmt.Sprintf(label, "a"),
		"new": fmt.Sprintf(label, "b"),
	})), t.Context()
	member := func(name, claim string) *csi.CreateVolumeRequest {
		return newRequest(name, "n1", map[string]string{
			"csi.storage.k8s.io/pvc/name":      claim,
			"csi.storage.k8s.io/pvc/namespace": "shop",
		})
	}
	ids := []string{c.create(member("pvc-1", "old")).GetVolumeId(), c.create(member("pvc-2", "old")).GetVolumeId()}
	group := handle.ConsistencyGroup("shop", "a")
	if again := c.create(member("pvc-1", "old")).GetVolumeId(); again != ids[0] || ids[0] == ids[1] ||
		handle.Resource(ids[1]) != group {
		t.Fatalf("members are %v; repeating the first request returned %s", ids, again)
	}
	devices := map[string]bool{}
	for _, id := range ids {
		devices[must(c.ControllerPublishVolume(ctx, &csi.ControllerPublishVolumeRequest{
			VolumeId:         id,
			NodeId:           "n2",
			VolumeCapability: mountCapability(),
		})).GetPublishContext()[controller.ContextDevice]] = true
	}
	for i, want := range []string{"n1 n2*", "n1"} {
		must(c.ControllerUnpublishVolume(ctx, &csi.ControllerUnpublishVolumeRequest{VolumeId: ids[i], NodeId: "n2"}))
		if got := c.replicaNodes(group); got != want || len(devices) != 2 {
			t.Errorf("with %d members detached the replicas are %s, want %s; the devices were %v",
				i+1, got, want, devices)
		}
	}

	_, err := c.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "single", SourceVolumeId: ids[0]})
	c.expectError(err, codes.FailedPrecondition, "VolumeGroupSnapshot")
	groups := csi.NewGroupControllerClient(c.conn)
	for i, snap := range must(groups.CreateVolumeGroupSnapshot(ctx, &csi.CreateVolumeGroupSnapshotRequest{
		Name:            "both",
		SourceVolumeIds: ids,
	})).GetGroupSnapshot().GetSnapshots() {
		restored := member(fmt.Sprint("restored-", i), "new")
		restored.VolumeContentSource = snapshotSource(snap.GetSnapshotId())
		ids = append(ids, c.create(restored).GetVolumeId())
		restored.Name = "twice"
		_, err = c.CreateVolume(ctx, restored)
		c.expectError(err, codes.AlreadyExists, "use a new value of the claim label")
	}
	must(groups.DeleteVolumeGroupSnapshot(ctx, &csi.DeleteVolumeGroupSnapshotRequest{GroupSnapshotId: "both"}))

	must(c.ControllerExpandVolume(ctx, &csi.ControllerExpandVolumeRequest{
		VolumeId:      ids[1],
		CapacityRange: &csi.CapacityRange{RequiredBytes: 2 << 30},
	}))
	for i, wantGiB := range []int64{4, 2, 1, 0} {
		for range 2 {
			must(c.DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: ids[i]}))
		}
		var left int64
		for _, e := range must(c.ListVolumes(ctx, &csi.ListVolumesRequest{})).GetEntries() {
			left += e.GetVolume().GetCapacityBytes() >> 30
		}
		if left != wantGiB {
			t.Errorf("after %d deletions %d GiB are left, want %d", i+1, left, wantGiB)
		}
	}
}

// TestSharedRawVolume checks that a migrating virtual machine gets two writers, but unrelated pods do not.
func TestSharedRawVolume(t *testing.T) {
	c := newFixture(t, fakeKubernetes(t, map[string]string{"persistentvolumes": `items:
- spec: {csi: {driver: linstor.csi.linbit.com, volumeHandle: vm}, claimRef: {namespace: shop, name: disk}}
- spec: {csi: {driver: linstor.csi.linbit.com, volumeHandle: db}, claimRef: {namespace: shop, name: data}}`, "pods": `items:
- {metadata: {name: from, labels: {vm.kubevirt.io/name: web}}, spec: {volumes: [{persistentVolumeClaim: {claimName: disk}}]}}
- {metadata: {name: to, labels: {vm.kubevirt.io/name: web}}}
- {metadata: {name: plug, ownerReferences: [{kind: Pod, name: to}]}, spec: {volumes: [{persistentVolumeClaim: {claimName: disk}}]}}
- {metadata: {name: reader}, spec: {volumes: [{persistentVolumeClaim: {claimName: disk, readOnly: true}}]}}
- {metadata: {name: a}, spec: {volumes: [{persistentVolumeClaim: {claimName: data}}]}}
- {metadata: {name: b}, spec: {volumes: [{persistentVolumeClaim: {claimName: data}}]}}`}))
	attach := func(name string) error {
		r := newRequest(name, "n1", nil)
		r.VolumeCapabilities[0] = blockCapability(csi.VolumeCapability_AccessMode_MULTI_NODE_MULTI_WRITER)
		_, err := c.ControllerPublishVolume(t.Context(), &csi.ControllerPublishVolumeRequest{
			VolumeId:         c.create(r).GetVolumeId(),
			NodeId:           "n2",
			VolumeCapability: r.VolumeCapabilities[0],
		})
		return err
	}
	if err := attach("vm"); err != nil {
		t.Error(err)
	}
	c.expectError(attach("db"), codes.FailedPrecondition, "pod a and pod b")
}

// TestUsePvcName checks that with usePvcName, a claim gets neither the data of another claim nor a volume
// that is about to be deleted.
func TestUsePvcName(t *testing.T) {
	c := newFixture(t, fakeKubernetes(t, map[string]string{"persistentvolumes": `items:
- {metadata: {name: pvc-1}, spec: {csi: {driver: linstor.csi.linbit.com, volumeHandle: shop-db-data}, persistentVolumeReclaimPolicy: Delete}}
- {metadata: {name: pvc-2}, spec: {csi: {driver: linstor.csi.linbit.com, volumeHandle: shop-kept}, persistentVolumeReclaimPolicy: Retain}}`}))
	for _, tt := range []struct {
		requested, namespace, claim string
		want                        codes.Code
		wantMessage                 string
	}{
		{"pvc-1", "shop", "db-data", codes.OK, ""},
		{"pvc-1", "shop", "db-data", codes.OK, ""},
		{"pvc-2", "shop", "kept", codes.OK, ""},
		{"pvc-3", "shop", "kept", codes.OK, ""},
		{"pvc-4", "shop-db", "data", codes.AlreadyExists, "not created for this claim"},
		{"pvc-5", "shop", "db-data", codes.FailedPrecondition, "will be deleted with persistent volume pvc-1"},
	} {
		r := newRequest(tt.requested, "n1", map[string]string{
			"usePvcName":                       "true",
			"layerList":                        "storage",
			"csi.storage.k8s.io/pvc/name":      tt.claim,
			"csi.storage.k8s.io/pvc/namespace": tt.namespace,
		})
		if tt.want == codes.OK {
			c.create(r)
			continue
		}
		_, err := c.CreateVolume(t.Context(), r)
		c.expectError(err, tt.want, tt.wantMessage)
	}
}

func blockCapability(mode csi.VolumeCapability_AccessMode_Mode) *csi.VolumeCapability {
	return &csi.VolumeCapability{
		AccessType: &csi.VolumeCapability_Block{Block: &csi.VolumeCapability_BlockVolume{}},
		AccessMode: &csi.VolumeCapability_AccessMode{Mode: mode},
	}
}
