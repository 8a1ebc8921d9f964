package csitest

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/container-storage-interface/spec/lib/go/csi"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"

	"github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/controller"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/kubeapi"
	"github.com/holdfast-storage/holdfast/k8s/internal/kube/kubetest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// fixture is a simulated cluster with a running driver. It calls the driver as the sidecars and the kubelet
// do.
type fixture struct {
	t *testing.T
	csi.ControllerClient
	storage *client.Client
	sim     *cluster.Cluster
	conn    *grpc.ClientConn
}

func newFixture(t *testing.T, kube ...*kubeapi.Client) fixture {
	sim, c := startCluster(t)
	conn, err := grpc.NewClient(startDriver(t, c, kube...), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return fixture{t, csi.NewControllerClient(conn), c, sim, conn}
}

func mountCapability() *csi.VolumeCapability {
	return &csi.VolumeCapability{
		AccessType: &csi.VolumeCapability_Mount{Mount: &csi.VolumeCapability_MountVolume{FsType: "ext4"}},
		AccessMode: &csi.VolumeCapability_AccessMode{Mode: csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER},
	}
}

func nodeTopology(node string) *csi.Topology {
	return &csi.Topology{Segments: map[string]string{"linbit.com/hostname": node}}
}

// newRequest returns the request for a 1 GiB claim of a pod on the given node.
func newRequest(name, node string, params map[string]string) *csi.CreateVolumeRequest {
	return &csi.CreateVolumeRequest{
		Name:               name,
		Parameters:         params,
		CapacityRange:      &csi.CapacityRange{RequiredBytes: gib << 10},
		VolumeCapabilities: []*csi.VolumeCapability{mountCapability()},
		AccessibilityRequirements: &csi.TopologyRequirement{
			Preferred: []*csi.Topology{nodeTopology(node)},
			Requisite: []*csi.Topology{nodeTopology("n1"), nodeTopology("n2"), nodeTopology("n3")},
		},
	}
}

func (c fixture) create(r *csi.CreateVolumeRequest) *csi.Volume {
	c.t.Helper()
	out, err := c.CreateVolume(c.t.Context(), r)
	if err != nil {
		c.t.Fatalf("create %s: %v", r.GetName(), err)
	}
	return out.GetVolume()
}

// replicaNodes lists the nodes that have a replica of a volume. Diskless replicas are marked with "*", and
// tiebreakers are omitted.
func (c fixture) replicaNodes(id string) string {
	c.t.Helper()
	list, err := c.storage.Resources.List(c.t.Context(), id)
	if err != nil {
		c.t.Fatal(err)
	}
	var out []string
	for _, r := range list {
		if slices.Contains(r.Flags, "TIE_BREAKER") {
			continue
		}
		star := ""
		if strings.Contains(strings.Join(r.Flags, " "), "DISKLESS") {
			star = "*"
		}
		out = append(out, r.NodeName+star)
	}
	return strings.Join(out, " ")
}

func (c fixture) expectError(err error, want codes.Code, wantMessage string) {
	c.t.Helper()
	if status.Code(err) != want || !strings.Contains(err.Error(), wantMessage) {
		c.t.Errorf("got %v, want code %v with %q", err, want, wantMessage)
	}
}

// TestReplicatedVolume checks that a volume gets a replica on the node of its pod, and that other nodes can
// attach it over the network and leave nothing behind when they detach.
func TestReplicatedVolume(t *testing.T) {
	c := newFixture(t)
	v := c.create(newRequest("pvc-1", "n3", map[string]string{
		"autoPlace":                              "2",
		"DrbdOptions/auto-add-quorum-tiebreaker": "false",
	}))
	if len(v.GetAccessibleTopology()) > 0 || v.GetVolumeId() != "pvc-1" {
		t.Errorf("got volume %v, want pvc-1 without topology constraints", v)
	}
	placed := c.replicaNodes("pvc-1")
	if !strings.Contains(placed, "n3") || len(strings.Fields(placed)) != 2 {
		t.Fatalf("replicas are on %s, want two with one on n3", placed)
	}
	other := "n1"
	if strings.Contains(placed, other) {
		other = "n2"
	}
	out, err := c.ControllerPublishVolume(t.Context(), &csi.ControllerPublishVolumeRequest{
		VolumeId:         "pvc-1",
		NodeId:           other,
		VolumeCapability: mountCapability(),
	})
	if err != nil || !strings.HasPrefix(out.GetPublishContext()["linstor.csi.linbit.com/device-path"], "/dev/drbd") {
		t.Fatalf("attached to %s: %v, %v", other, out, err)
	}
	if got := c.replicaNodes("pvc-1"); !strings.Contains(got, other+"*") {
		t.Errorf("after attaching, replicas are on %s", got)
	}
	if _, err := c.ControllerUnpublishVolume(t.Context(), &csi.ControllerUnpublishVolumeRequest{
		VolumeId: "pvc-1",
		NodeId:   other,
	}); err != nil {
		t.Fatal(err)
	}
	if got := c.replicaNodes("pvc-1"); got != placed {
		t.Errorf("after detaching, replicas are on %s, want %s", got, placed)
	}
}

// TestSnapshotsOutliveTheirVolume checks that a restored volume is independent of its snapshot, and that a
// resource definition kept only for a snapshot is deleted with the snapshot.
func TestSnapshotsOutliveTheirVolume(t *testing.T) {
	c := newFixture(t)
	c.create(newRequest("pvc-1", "n2", map[string]string{"autoPlace": "2"}))
	snap, err := c.CreateSnapshot(t.Context(), &csi.CreateSnapshotRequest{Name: "snap-1", SourceVolumeId: "pvc-1"})
	if err != nil || snap.GetSnapshot().GetSnapshotId() != "InCluster:///pvc-1/snap-1" || !snap.GetSnapshot().
		GetReadyToUse() {
		t.Fatalf("the snapshot is %v, %v", snap, err)
	}
	if _, err := c.DeleteVolume(t.Context(), &csi.DeleteVolumeRequest{VolumeId: "pvc-1"}); err != nil {
		t.Fatal(err)
	}
	list, err := c.ListVolumes(t.Context(), &csi.ListVolumesRequest{})
	if err != nil || len(list.GetEntries()) > 0 {
		t.Errorf("deleted volumes are listed: %v, %v", list, err)
	}
	_, err = c.CreateVolume(t.Context(), newRequest("pvc-1", "n2", nil))
	c.expectError(err, codes.AlreadyExists, "its data is left untouched")

	restored := newRequest("pvc-2", "n2", map[string]string{"autoPlace": "2"})
	restored.CapacityRange.RequiredBytes *= 2
	restored.VolumeContentSource = &csi.VolumeContentSource{Type: &csi.VolumeContentSource_Snapshot{
		Snapshot: &csi.VolumeContentSource_SnapshotSource{SnapshotId: snap.GetSnapshot().GetSnapshotId()}}}
	if v := c.create(restored); v.GetCapacityBytes() != 2*gib<<10 {
		t.Errorf("the restored volume has %d bytes", v.GetCapacityBytes())
	}
	if _, err := c.DeleteSnapshot(t.Context(),
		&csi.DeleteSnapshotRequest{SnapshotId: snap.GetSnapshot().GetSnapshotId()}); err != nil {
		t.Fatal(err)
	}
	all, err := c.storage.ResourceDefinitions.List(t.Context())
	if err != nil || len(all) != 1 || all[0].Name != "pvc-2" {
		t.Errorf("remaining resource definitions: %v, %v", all, err)
	}
}

// TestCleanUpDeleted checks that the definition of a deleted volume is removed after its last snapshot was
// deleted without the driver, and that no other definition is removed.
func TestCleanUpDeleted(t *testing.T) {
	c, ctx := newFixture(t), t.Context()
	for _, name := range []string{"gone", "live", "snapped"} {
		c.create(newRequest(name, "n1", map[string]string{"layerList": "storage"}))
	}
	for _, name := range []string{"gone", "snapped"} {
		must(c.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "of-" + name, SourceVolumeId: name}))
		must(c.DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: name}))
	}
	must(c.storage.Snapshots.Delete(ctx, "gone", "of-gone"))
	err := controller.New(controller.Config{Client: c.storage, Log: slog.New(slog.DiscardHandler)}).CleanUpDeleted(ctx)
	var left []string
	for _, rd := range must(c.storage.ResourceDefinitions.List(ctx)) {
		left = append(left, rd.Name)
	}
	if got := strings.Join(left, " "); got != "live snapped" || err != nil {
		t.Errorf("remaining resource definitions: %s, %v", got, err)
	}
}

// TestRejectedByController checks that a class error that only the storage controller detects is reported
// with its cause and leaves nothing behind.
func TestRejectedByController(t *testing.T) {
	c := newFixture(t)
	for _, tt := range []struct {
		key, value  string
		want        codes.Code
		wantMessage string
	}{
		{"fsOpts", "-d /etc", codes.InvalidArgument, "is not allowed"},
		{"resourceGroup", "../nodes", codes.InvalidArgument, "not a valid resource group name"},
		{"storagePool", "missing", codes.ResourceExhausted, "Cause: the pool is not one of the requested pools"},
	} {
		_, err := c.CreateVolume(t.Context(), newRequest("pvc-1", "n1", map[string]string{
			"layerList": "storage",
			tt.key:      tt.value,
		}))
		c.expectError(err, tt.want, tt.wantMessage)
		if left := must(c.storage.ResourceDefinitions.List(t.Context())); len(left) > 0 {
			t.Errorf("%s=%s left %v behind", tt.key, tt.value, left)
		}
	}
}

// TestLocalVolume checks that an unreplicated volume can be used only on the node of its replica. Otherwise
// an empty replica would be created on the other node.
func TestLocalVolume(t *testing.T) {
	c := newFixture(t)
	v := c.create(newRequest("pvc-1", "n2", map[string]string{"layerList": "storage"}))
	if top := v.GetAccessibleTopology(); len(top) != 1 || top[0].GetSegments()["linbit.com/hostname"] != "n2" {
		t.Errorf("the volume can be used on %v, want n2", top)
	}
	_, err := c.ControllerPublishVolume(t.Context(), &csi.ControllerPublishVolumeRequest{
		VolumeId:         "pvc-1",
		NodeId:           "n1",
		VolumeCapability: mountCapability(),
	})
	c.expectError(err, codes.FailedPrecondition, "its data is on node n2")
	if got := c.replicaNodes("pvc-1"); got != "n2" {
		t.Errorf("replicas are on %s", got)
	}
}

// TestLocalClone checks that the clone of an unreplicated volume is on the requested node, even if its
// source is not. TestSourceIsCopiedToAnotherNode checks the data.
func TestLocalClone(t *testing.T) {
	c := newFixture(t)
	params := map[string]string{"layerList": "storage"}
	c.create(newRequest("pvc-1", "n2", params))
	clone := func(name, node string) *csi.CreateVolumeRequest {
		r := newRequest(name, node, params)
		r.AccessibilityRequirements.Requisite = r.GetAccessibilityRequirements().GetPreferred()
		r.VolumeContentSource = &csi.VolumeContentSource{
			Type: &csi.VolumeContentSource_Volume{Volume: &csi.VolumeContentSource_VolumeSource{VolumeId: "pvc-1"}},
		}
		return r
	}
	for name, node := range map[string]string{"pvc-2": "n1", "pvc-3": "n2"} {
		if c.create(clone(name, node)); c.replicaNodes(name) != node {
			t.Errorf("%s is on %s, want %s", name, c.replicaNodes(name), node)
		}
	}
	c.sim.Must("PUT", "/v1/nodes/n3/evacuate", nil)
	_, err := c.CreateVolume(t.Context(), clone("pvc-4", "n3"))
	c.expectError(err, codes.ResourceExhausted, "is on node n2")
	if all, err := c.storage.ResourceDefinitions.List(t.Context()); err != nil || len(all) != 3 {
		t.Errorf("resource definitions: %v, %v", all, err)
	}
}

// TestNoSpace checks that the error makes the scheduler try another node, and that no partially created
// volume remains.
func TestNoSpace(t *testing.T) {
	c := newFixture(t)
	huge := newRequest("pvc-1", "n2", map[string]string{"autoPlace": "2"})
	huge.CapacityRange.RequiredBytes = 1 << 50
	_, err := c.CreateVolume(t.Context(), huge)
	c.expectError(err, codes.ResourceExhausted, "pvc-1")
	_, err = c.CreateVolume(t.Context(), newRequest("pvc-2", "n2", map[string]string{"storagePool": "none"}))
	c.expectError(err, codes.ResourceExhausted, "pvc-2")
	all, err := c.storage.ResourceDefinitions.List(t.Context())
	if err != nil || len(all) > 0 {
		t.Errorf("remaining resource definitions: %v, %v", all, err)
	}
	groups, err := c.storage.ResourceGroups.List(t.Context())
	if err != nil || len(groups) != 1 {
		t.Errorf("remaining resource groups: %v, %v", groups, err)
	}
}

// TestVolumeAttributesClass checks that a class adds replicas and a DRBD option to a volume, and that the
// next class removes both.
func TestVolumeAttributesClass(t *testing.T) {
	c := newFixture(t)
	c.create(newRequest("pvc-1", "n2", map[string]string{
		"autoPlace":                              "1",
		"DrbdOptions/auto-add-quorum-tiebreaker": "false",
	}))
	modify := func(params map[string]string) error {
		_, err := c.ControllerModifyVolume(t.Context(), &csi.ControllerModifyVolumeRequest{
			VolumeId:          "pvc-1",
			MutableParameters: params,
		})
		return err
	}
	const buffers = "DrbdOptions/Net/max-buffers"
	for _, tt := range []struct {
		params   map[string]string
		replicas int
		buffers  string
	}{
		{map[string]string{"autoPlace": "3", buffers: "8000"}, 3, "8000"},
		{map[string]string{"autoPlace": "1"}, 1, ""},
		{map[string]string{}, 1, ""},
	} {
		if err := modify(tt.params); err != nil {
			t.Fatalf("%v: %v", tt.params, err)
		}
		rd, err := c.storage.ResourceDefinitions.Get(t.Context(), "pvc-1")
		if err != nil || rd.Props[buffers] != tt.buffers {
			t.Errorf("%v: max-buffers is %q, %v", tt.params, rd.Props[buffers], err)
		}
		if got := c.replicaNodes("pvc-1"); len(strings.Fields(got)) != tt.replicas {
			t.Errorf("%v: replicas are on %s", tt.params, got)
		}
	}
	c.expectError(modify(map[string]string{"storagePool": "other"}), codes.InvalidArgument, "storagePool")
}

// TestDetachFromDeadNode checks that a pod that used its volume over the network can move when its node
// fails.
func TestDetachFromDeadNode(t *testing.T) {
	c, ctx := newFixture(t), t.Context()
	attach := func(id, node string) string {
		return must(c.ControllerPublishVolume(ctx, &csi.ControllerPublishVolumeRequest{
			VolumeId:         id,
			NodeId:           node,
			VolumeCapability: mountCapability(),
		})).GetPublishContext()[controller.ContextDevice]
	}
	for _, n := range []string{"n4", "n5"} {
		c.sim.AddNode(n, gib)
		c.sim.Register(n)
	}
	dead, volumes := c.sim.Node("n4"), map[string]string{"two": "n1 n2", "three": "n1 n2 n3"}
	for id, nodes := range volumes {
		c.create(newRequest(id, "n1", map[string]string{"nodeList": nodes}))
		must(id, dead.Machine.HoldOpen(attach(id, "n4")))
	}
	dead.Stop()
	dead.Machine.PowerLoss(0)
	kubetest.Eventually(t, "OFFLINE", func() string { return must(c.storage.Nodes.Get(ctx, "n4")).ConnectionStatus })
	for id := range volumes {
		must(c.ControllerUnpublishVolume(ctx, &csi.ControllerUnpublishVolumeRequest{VolumeId: id, NodeId: "n4"}))
		device := attach(id, "n5")
		kubetest.Eventually(t, "<nil>", func() string { return fmt.Sprint(c.sim.Node("n5").Machine.HoldOpen(device)) })
	}
}

func TestCreateFailsWhenMkfsFails(t *testing.T) {
	c := newFixture(t)
	for _, n := range []string{"n1", "n2", "n3"} {
		c.sim.Node(n).Machine.Register("mkfs.ext4", func(*simhost.Machine, hostio.Cmd) hostio.Result {
			return hostio.Result{ExitCode: 1, Stderr: []byte("blocks too big")}
		})
	}
	for _, layers := range []string{"storage", "drbd storage"} {
		for attempt := range 3 {
			_, err := c.CreateVolume(t.Context(), newRequest(layers[:4], "n1", map[string]string{"layerList": layers}))
			if err == nil || !strings.Contains(err.Error(), "blocks too big") {
				t.Errorf("layers %s, attempt %d: %v", layers, attempt+1, err)
			}
		}
	}
}
