package cluster

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const restoreAA = "/v1/resource-definitions/aa/snapshot-restore-resource/s1"

// device is the path under which users reach volume 0 of a resource on a node.
func device(c *Cluster, resource, node string) string {
	c.tb.Helper()
	for _, r := range Get[[]v1.ResourceWithVolumes](c, "/v1/view/resources?resources="+resource+"&nodes="+node) {
		return r.Volumes[0].DevicePath
	}
	c.tb.Fatalf("resource %s is not on %s", resource, node)
	return ""
}

// reading checks what users find on a resource.
func reading(t *testing.T, c *Cluster, resource, want string, nodes ...string) {
	t.Helper()
	for _, n := range nodes {
		if got := c.Node(n).Machine.Mark(device(c, resource, n), simhost.MarkData); got != want {
			t.Errorf("%s on %s holds %q, want %q", resource, n, got, want)
		}
	}
}

func empty(c *Cluster, name string) v1.SnapshotRestore {
	c.tb.Helper()
	c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: name}})
	return v1.SnapshotRestore{ToResource: name}
}

// reboot has a host lose its power, and waits until the cluster knows it again.
func reboot(c *Cluster, node string) {
	n := c.Node(node)
	n.Stop()
	n.Machine.PowerLoss(0)
	n.Start(slog.New(slog.DiscardHandler))
	time.Sleep(time.Minute) // simulated time
}

// TestRestoreOfReplicas: all replicas begin with the data of the snapshot, without a sync, and
// the copy has a life of its own.
func TestRestoreOfReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		put(t, c, "n3", "after")
		c.Network.HoldResync(true)
		c.Must("POST", "/v1/resource-definitions/aa/snapshot-restore-volume-definition/s1", empty(c, "copy"))
		c.Must("POST", restoreAA, v1.SnapshotRestore{ToResource: "copy"})
		want := map[string]string{"n1": up, "n2": up, "n3": "Diskless"}
		awaitDisks(t, c, "copy", want)
		c.Network.HoldResync(false)
		reading(t, c, "copy", "before", "n1", "n2", "n3")
		reading(t, c, "aa", "after", "n1", "n2", "n3")

		c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil)
		c.Must("DELETE", "/v1/resource-definitions/aa", nil)
		reboot(c, "n1")
		awaitDisks(t, c, "copy", want)
		if err := c.Node("n1").Machine.SetMark(device(c, "copy", "n1"), simhost.MarkData, "own"); err != nil {
			t.Fatal(err)
		}
		reading(t, c, "copy", "own", "n1", "n2", "n3")
	})
}

// TestRestoreOnOneNode is how Kubernetes does it: one replica, which then grows, and gets others.
func TestRestoreOnOneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		in := empty(c, "copy")
		in.Nodes = []string{"n2"}
		c.Must("POST", restoreAA, in) // makes the volume definitions, too
		size, three := int64(1<<20), v1.FlexInt(3)
		c.Must("PUT", "/v1/resource-definitions/copy/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: &size})
		c.Must("POST", "/v1/resource-definitions/copy/autoplace", v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{PlaceCount: &three}})
		awaitDisks(t, c, "copy", map[string]string{"n1": up, "n2": up, "n3": up})
		reading(t, c, "copy", "before", "n1", "n2", "n3")
	})
}

// TestRestoreIntoLargerVolumes: what is beyond the data of the snapshot is made equal by a sync.
func TestRestoreIntoLargerVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		in := empty(c, "copy")
		c.Must("POST", "/v1/resource-definitions/copy/volume-definitions", v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 1 << 20}})
		c.Network.HoldResync(true)
		c.Must("POST", restoreAA+"?wait=10s", in)
		awaitDisks(t, c, "copy", map[string]string{"n1": up, "n2": "Inconsistent", "n3": "Diskless"})
		c.Network.HoldResync(false)
		awaitDisks(t, c, "copy", map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
		reading(t, c, "copy", "before", "n1", "n2", "n3")
	})
}

// TestRestoreOfEncryptedReplicas: the copy opens with its own identity and the same key, also
// after a restart, and while the master passphrase is not known it waits.
func TestRestoreOfEncryptedReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := encryptedPair(t)
		defer c.Close()
		both := map[string]string{"n1": up, "n2": up}
		if err := c.Node("n1").Machine.SetMark(device(c, "web", "n1"), simhost.MarkData, "secret"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/resource-definitions/web/snapshots", v1.Snapshot{Name: "s1"})
		c.Network.HoldResync(true)
		c.Must("POST", "/v1/resource-definitions/web/snapshot-restore-resource/s1", empty(c, "copy"))
		awaitDisks(t, c, "copy", both)
		reading(t, c, "copy", "secret", "n1", "n2")
		reboot(c, "n1")
		c.Network.HoldResync(false)
		awaitDisks(t, c, "copy", both)
		awaitDisks(t, c, "web", both)
		reading(t, c, "copy", "secret", "n1", "n2")
		reading(t, c, "web", "secret", "n1", "n2")
	})
}

// TestRestoreWithoutNodes: a node that is away, or gone, does not keep the others from it.
func TestRestoreWithoutNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Node("n1").Stop()
		c.Node("n1").Machine.PowerLoss(0)
		time.Sleep(time.Minute) // simulated time
		in := empty(c, "copy")
		rcs := c.Must("POST", restoreAA, in)
		if !slices.ContainsFunc(rcs, func(rc v1.ApiCallRc) bool {
			return rc.ObjRefs["Node"] == "n1" && rc.RetCode&v1.MaskBitsType == v1.MaskWarn
		}) {
			t.Errorf("nobody says that n1 is left out: %+v", rcs)
		}
		if _, placed := c.World().Resources.Get("copy", "n1"); placed {
			t.Error("it is placed on the node that is away")
		}
		reading(t, c, "copy", "before", "n2")
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		c.Must("POST", restoreAA, empty(c, "second"))
		reading(t, c, "second", "before", "n2")
	})
}

// TestRestoreRefused: what cannot be is refused before anything is stored, with the reason.
func TestRestoreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1", Nodes: []string{"n1"}})
		empty(c, "copy")
		for _, bad := range []struct {
			path  string
			in    v1.SnapshotRestore
			words []string
		}{
			{restoreAA, v1.SnapshotRestore{}, []string{"to_resource"}},
			{restoreAA, v1.SnapshotRestore{ToResource: "none"}, []string{"'none'", "not found"}},
			{restoreAA + "x", v1.SnapshotRestore{ToResource: "copy"}, []string{"'s1x'", "not found"}},
			{restoreAA, v1.SnapshotRestore{ToResource: "bb"}, []string{"'bb'", "already", "rollback"}},
			{restoreAA, v1.SnapshotRestore{ToResource: "copy", Nodes: []string{"n2"}}, []string{"'n2'", "'n1'"}},
			{restoreAA, v1.SnapshotRestore{ToResource: "copy", StorPoolRename: map[string]string{"typo": "pool"}}, []string{"stor_pool_rename", "'typo'"}},
			{restoreAA, v1.SnapshotRestore{ToResource: "copy", StorPoolRename: map[string]string{"pool": "nosuch"}}, []string{"'nosuch'"}},
		} {
			refused(c, "POST", bad.path, bad.in, bad.words...)
		}
		if d, _ := c.World().Definitions.Get("copy"); len(d.Volumes) > 0 {
			t.Errorf("left are %+v", d.Volumes)
		}
	})
}

// TestSnapshotStaysWhileItIsRestored: it is not deleted before the copy is there.
func TestSnapshotStaysWhileItIsRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := snapshotted(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		in := empty(c, "copy")
		c.Node("n1").Machine.SetFaults(failing("cp"))
		c.Call("POST", restoreAA+"?wait=5s", in)
		refused(c, "DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil, "'copy'", "'n1'")
		c.Node("n1").Machine.SetFaults(nil)
		awaitDisks(t, c, "copy", map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
		c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil)
		reading(t, c, "copy", "before", "n1", "n2", "n3")
	})
}

// TestUnreplicatedInUse: without DRBD a satellite looks itself whether a volume is in use. Then it
// is not rolled back, and a snapshot of several volumes says that they are of different moments.
func TestUnreplicatedInUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := replicated(t, 1)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "web", LayerData: []v1.ResourceDefinitionLayer{{Type: v1.LayerTypeStorage}}}})
		for range 2 {
			c.Must("POST", "/v1/resource-definitions/web/volume-definitions", v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
		}
		c.Must("POST", "/v1/resource-definitions/web/resources", []v1.ResourceCreate{onPool("n1", "pool")})
		const snapshots = "/v1/resource-definitions/web/snapshots"
		if rcs := c.Must("POST", snapshots, v1.Snapshot{Name: "s1"}); warned(rcs) {
			t.Errorf("a volume that nobody uses: %+v", rcs)
		}
		if err := c.Node("n1").Machine.Mount(device(c, "web", "n1"), "/srv"); err != nil {
			t.Fatal(err)
		}
		if rcs := c.Must("POST", snapshots, v1.Snapshot{Name: "s2"}); !warned(rcs) {
			t.Errorf("nobody says that the volumes are of different moments: %+v", rcs)
		}
		status, answer := c.Call("POST", "/v1/resource-definitions/web/snapshot-rollback/s1", nil)
		if status < 400 || !strings.Contains(string(answer), "in use on node 'n1'") {
			t.Errorf("the rollback of a volume in use answers %d %s", status, answer)
		}
		if _, there := c.World().Resources.Get("web", "n1"); !there {
			t.Error("the replica is gone")
		}
	})
}

func warned(rcs []v1.ApiCallRc) bool {
	return slices.ContainsFunc(rcs, func(rc v1.ApiCallRc) bool { return rc.RetCode&v1.MaskBitsType == v1.MaskWarn })
}
