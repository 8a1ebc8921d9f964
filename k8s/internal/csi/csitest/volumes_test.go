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

// caller calls the driver as the sidecars and the kubelet do.
type caller struct {
	t *testing.T
	csi.ControllerClient
	storage  *client.Client
	machines *cluster.Cluster
	conn     *grpc.ClientConn
}

func call(t *testing.T, objects ...*kubeapi.Client) caller {
	machines, c := storage(t)
	conn, err := grpc.NewClient(driver(t, c, objects...), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return caller{t, csi.NewControllerClient(conn), c, machines, conn}
}

func mounted() *csi.VolumeCapability {
	return &csi.VolumeCapability{AccessType: &csi.VolumeCapability_Mount{Mount: &csi.VolumeCapability_MountVolume{FsType: "ext4"}},
		AccessMode: &csi.VolumeCapability_AccessMode{Mode: csi.VolumeCapability_AccessMode_SINGLE_NODE_WRITER}}
}

func on(node string) *csi.Topology {
	return &csi.Topology{Segments: map[string]string{"linbit.com/hostname": node}}
}

// wanted is a claim of 1 GiB by a pod on a node.
func wanted(name, node string, params map[string]string) *csi.CreateVolumeRequest {
	return &csi.CreateVolumeRequest{Name: name, Parameters: params, CapacityRange: &csi.CapacityRange{RequiredBytes: gib << 10},
		VolumeCapabilities:        []*csi.VolumeCapability{mounted()},
		AccessibilityRequirements: &csi.TopologyRequirement{Preferred: []*csi.Topology{on(node)}, Requisite: []*csi.Topology{on("n1"), on("n2"), on("n3")}}}
}

func (c caller) create(r *csi.CreateVolumeRequest) *csi.Volume {
	c.t.Helper()
	out, err := c.CreateVolume(c.t.Context(), r)
	if err != nil {
		c.t.Fatalf("create %s: %v", r.GetName(), err)
	}
	return out.GetVolume()
}

// replicas lists the nodes of a volume; a star stands for one without a disk. Those that
// only count for the quorum are left out.
func (c caller) replicas(id string) string {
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

func (c caller) refused(err error, want codes.Code, words string) {
	c.t.Helper()
	if status.Code(err) != want || !strings.Contains(err.Error(), words) {
		c.t.Errorf("the answer is %v, want %v with %q", err, want, words)
	}
}

// TestReplicatedVolume: a volume has a replica where its pod is, others reach it over the
// network, and leave nothing behind.
func TestReplicatedVolume(t *testing.T) {
	c := call(t)
	v := c.create(wanted("pvc-1", "n3", map[string]string{"autoPlace": "2", "DrbdOptions/auto-add-quorum-tiebreaker": "false"}))
	if len(v.GetAccessibleTopology()) > 0 || v.GetVolumeId() != "pvc-1" {
		t.Errorf("the volume is %v; it can be used everywhere", v)
	}
	placed := c.replicas("pvc-1")
	if !strings.Contains(placed, "n3") || len(strings.Fields(placed)) != 2 {
		t.Fatalf("replicas are on %s, want two with one on n3", placed)
	}
	other := "n1"
	if strings.Contains(placed, other) {
		other = "n2"
	}
	out, err := c.ControllerPublishVolume(t.Context(), &csi.ControllerPublishVolumeRequest{VolumeId: "pvc-1", NodeId: other, VolumeCapability: mounted()})
	if err != nil || !strings.HasPrefix(out.GetPublishContext()["linstor.csi.linbit.com/device-path"], "/dev/drbd") {
		t.Fatalf("attached to %s: %v, %v", other, out, err)
	}
	if got := c.replicas("pvc-1"); !strings.Contains(got, other+"*") {
		t.Errorf("after the attachment replicas are on %s", got)
	}
	if _, err := c.ControllerUnpublishVolume(t.Context(), &csi.ControllerUnpublishVolumeRequest{VolumeId: "pvc-1", NodeId: other}); err != nil {
		t.Fatal(err)
	}
	if got := c.replicas("pvc-1"); got != placed {
		t.Errorf("after the detachment replicas are on %s, want %s", got, placed)
	}
}

// TestSnapshotsOutliveTheirVolume: a restored volume has its own life, and what was only
// kept for a snapshot goes with it.
func TestSnapshotsOutliveTheirVolume(t *testing.T) {
	c := call(t)
	c.create(wanted("pvc-1", "n2", map[string]string{"autoPlace": "2"}))
	snap, err := c.CreateSnapshot(t.Context(), &csi.CreateSnapshotRequest{Name: "snap-1", SourceVolumeId: "pvc-1"})
	if err != nil || snap.GetSnapshot().GetSnapshotId() != "InCluster:///pvc-1/snap-1" || !snap.GetSnapshot().GetReadyToUse() {
		t.Fatalf("the snapshot is %v, %v", snap, err)
	}
	if _, err := c.DeleteVolume(t.Context(), &csi.DeleteVolumeRequest{VolumeId: "pvc-1"}); err != nil {
		t.Fatal(err)
	}
	list, err := c.ListVolumes(t.Context(), &csi.ListVolumesRequest{})
	if err != nil || len(list.GetEntries()) > 0 {
		t.Errorf("deleted volumes are listed: %v, %v", list, err)
	}
	_, err = c.CreateVolume(t.Context(), wanted("pvc-1", "n2", nil))
	c.refused(err, codes.AlreadyExists, "its data is left alone")

	restored := wanted("pvc-2", "n2", map[string]string{"autoPlace": "2"})
	restored.CapacityRange.RequiredBytes *= 2
	restored.VolumeContentSource = &csi.VolumeContentSource{Type: &csi.VolumeContentSource_Snapshot{
		Snapshot: &csi.VolumeContentSource_SnapshotSource{SnapshotId: snap.GetSnapshot().GetSnapshotId()}}}
	if v := c.create(restored); v.GetCapacityBytes() != 2*gib<<10 {
		t.Errorf("the restored volume has %d bytes", v.GetCapacityBytes())
	}
	if _, err := c.DeleteSnapshot(t.Context(), &csi.DeleteSnapshotRequest{SnapshotId: snap.GetSnapshot().GetSnapshotId()}); err != nil {
		t.Fatal(err)
	}
	all, err := c.storage.ResourceDefinitions.List(t.Context())
	if err != nil || len(all) != 1 || all[0].Name != "pvc-2" {
		t.Errorf("left are %v, %v", all, err)
	}
}

// TestForgetDeleted: the definition of a deleted volume goes when its last snapshot has gone without the driver, and no other does.
func TestForgetDeleted(t *testing.T) {
	c, ctx := call(t), t.Context()
	for _, name := range []string{"gone", "live", "snapped"} {
		c.create(wanted(name, "n1", map[string]string{"layerList": "storage"}))
	}
	for _, name := range []string{"gone", "snapped"} {
		must(c.CreateSnapshot(ctx, &csi.CreateSnapshotRequest{Name: "of-" + name, SourceVolumeId: name}))
		must(c.DeleteVolume(ctx, &csi.DeleteVolumeRequest{VolumeId: name}))
	}
	must(c.storage.Snapshots.Delete(ctx, "gone", "of-gone"))
	err := controller.New(controller.Config{Client: c.storage, Log: slog.New(slog.DiscardHandler)}).ForgetDeleted(ctx)
	var left []string
	for _, rd := range must(c.storage.ResourceDefinitions.List(ctx)) {
		left = append(left, rd.Name)
	}
	if got := strings.Join(left, " "); got != "live snapped" || err != nil {
		t.Errorf("left are %s, %v", got, err)
	}
}

// TestRefusedByController: what only the controller finds wrong with a class is told with its cause, and leaves nothing behind.
func TestRefusedByController(t *testing.T) {
	c := call(t)
	for _, tt := range []struct {
		key, value string
		want       codes.Code
		words      string
	}{
		{"fsOpts", "-d /etc", codes.InvalidArgument, "may not be given here"},
		{"resourceGroup", "../nodes", codes.InvalidArgument, "not a valid resource group name"},
		{"storagePool", "missing", codes.ResourceExhausted, "Cause: the pool is not in the list"},
	} {
		_, err := c.CreateVolume(t.Context(), wanted("pvc-1", "n1", map[string]string{"layerList": "storage", tt.key: tt.value}))
		c.refused(err, tt.want, tt.words)
		if left := must(c.storage.ResourceDefinitions.List(t.Context())); len(left) > 0 {
			t.Errorf("%s=%s leaves %v", tt.key, tt.value, left)
		}
	}
}

// TestLocalVolume: the one copy of a volume that is not replicated is used where it is. On
// another node an empty one would be made otherwise.
func TestLocalVolume(t *testing.T) {
	c := call(t)
	v := c.create(wanted("pvc-1", "n2", map[string]string{"layerList": "storage"}))
	if top := v.GetAccessibleTopology(); len(top) != 1 || top[0].GetSegments()["linbit.com/hostname"] != "n2" {
		t.Errorf("the volume can be used on %v, want n2", top)
	}
	_, err := c.ControllerPublishVolume(t.Context(), &csi.ControllerPublishVolumeRequest{VolumeId: "pvc-1", NodeId: "n1", VolumeCapability: mounted()})
	c.refused(err, codes.FailedPrecondition, "its data is on node n2")
	if got := c.replicas("pvc-1"); got != "n2" {
		t.Errorf("replicas are on %s", got)
	}
}

// TestLocalClone: a copy of a volume that is not replicated is where its source is. An
// empty one elsewhere would be worse than none.
func TestLocalClone(t *testing.T) {
	c := call(t)
	params := map[string]string{"layerList": "storage"}
	c.create(wanted("pvc-1", "n2", params))
	clone := func(name, node string) *csi.CreateVolumeRequest {
		r := wanted(name, node, params)
		r.AccessibilityRequirements.Requisite = r.GetAccessibilityRequirements().GetPreferred()
		r.VolumeContentSource = &csi.VolumeContentSource{Type: &csi.VolumeContentSource_Volume{Volume: &csi.VolumeContentSource_VolumeSource{VolumeId: "pvc-1"}}}
		return r
	}
	_, err := c.CreateVolume(t.Context(), clone("pvc-2", "n1"))
	c.refused(err, codes.ResourceExhausted, "is on node n2")
	c.create(clone("pvc-3", "n2"))
	all, err := c.storage.ResourceDefinitions.List(t.Context())
	if err != nil || len(all) != 2 || c.replicas("pvc-3") != "n2" {
		t.Errorf("there are %v, %v", all, err)
	}
}

// TestNoSpace: the scheduler hears that it must try another node, and nothing half-made
// stays.
func TestNoSpace(t *testing.T) {
	c := call(t)
	huge := wanted("pvc-1", "n2", map[string]string{"autoPlace": "2"})
	huge.CapacityRange.RequiredBytes = 1 << 50
	_, err := c.CreateVolume(t.Context(), huge)
	c.refused(err, codes.ResourceExhausted, "pvc-1")
	_, err = c.CreateVolume(t.Context(), wanted("pvc-2", "n2", map[string]string{"storagePool": "none"}))
	c.refused(err, codes.ResourceExhausted, "pvc-2")
	all, err := c.storage.ResourceDefinitions.List(t.Context())
	if err != nil || len(all) > 0 {
		t.Errorf("left are %v, %v", all, err)
	}
	groups, err := c.storage.ResourceGroups.List(t.Context())
	if err != nil || len(groups) != 1 {
		t.Errorf("left are the groups %v, %v", groups, err)
	}
}

// TestVolumeAttributesClass: a volume gets more replicas and a setting of DRBD, and loses both
// with the next class.
func TestVolumeAttributesClass(t *testing.T) {
	c := call(t)
	c.create(wanted("pvc-1", "n2", map[string]string{"autoPlace": "1", "DrbdOptions/auto-add-quorum-tiebreaker": "false"}))
	modify := func(params map[string]string) error {
		_, err := c.ControllerModifyVolume(t.Context(), &csi.ControllerModifyVolumeRequest{VolumeId: "pvc-1", MutableParameters: params})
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
			t.Errorf("%v: it has %q buffers, %v", tt.params, rd.Props[buffers], err)
		}
		if got := c.replicas("pvc-1"); len(strings.Fields(got)) != tt.replicas {
			t.Errorf("%v: replicas are on %s", tt.params, got)
		}
	}
	c.refused(modify(map[string]string{"storagePool": "other"}), codes.InvalidArgument, "storagePool")
}

// TestDetachFromDeadNode: a pod that used its volume over the network can move when its node dies.
func TestDetachFromDeadNode(t *testing.T) {
	c, ctx := call(t), t.Context()
	attach := func(id, node string) string {
		return must(c.ControllerPublishVolume(ctx, &csi.ControllerPublishVolumeRequest{VolumeId: id, NodeId: node, VolumeCapability: mounted()})).GetPublishContext()[controller.ContextDevice]
	}
	for _, n := range []string{"n4", "n5"} {
		c.machines.AddNode(n, gib)
		c.machines.Register(n)
	}
	dead, volumes := c.machines.Node("n4"), map[string]string{"two": "n1 n2", "three": "n1 n2 n3"}
	for id, nodes := range volumes {
		c.create(wanted(id, "n1", map[string]string{"nodeList": nodes}))
		must(id, dead.Machine.Hold(attach(id, "n4")))
	}
	dead.Stop()
	dead.Machine.PowerLoss(0)
	kubetest.Eventually(t, "OFFLINE", func() string { return must(c.storage.Nodes.Get(ctx, "n4")).ConnectionStatus })
	for id := range volumes {
		must(c.ControllerUnpublishVolume(ctx, &csi.ControllerUnpublishVolumeRequest{VolumeId: id, NodeId: "n4"}))
		device := attach(id, "n5")
		kubetest.Eventually(t, "<nil>", func() string { return fmt.Sprint(c.machines.Node("n5").Machine.Hold(device)) })
	}
}

func TestFailedFileSystemIsNeverHandedOut(t *testing.T) {
	c := call(t)
	for _, n := range []string{"n1", "n2", "n3"} {
		c.machines.Node(n).Machine.Register("mkfs.ext4", func(*simhost.Machine, hostio.Cmd) hostio.Result {
			return hostio.Result{ExitCode: 1, Stderr: []byte("blocks too big")}
		})
	}
	for _, layers := range []string{"storage", "drbd storage"} {
		for try := range 3 {
			_, err := c.CreateVolume(t.Context(), wanted(layers[:4], "n1", map[string]string{"layerList": layers}))
			if err == nil || !strings.Contains(err.Error(), "blocks too big") {
				t.Errorf("layers %s, attempt %d: %v", layers, try+1, err)
			}
		}
	}
}
