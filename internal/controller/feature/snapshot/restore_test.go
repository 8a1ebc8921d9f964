package snapshot_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const restoreAA = "/v1/resource-definitions/aa/snapshot-restore-resource/s1"

// TestRestoreOfReplicas checks that all replicas of a restored resource start with the snapshot's data
// without a sync, and that the restored resource is independent of its source.
func TestRestoreOfReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.WriteData("n3", "after")
		c.Network.HoldResync(true)
		c.Must("POST", "/v1/resource-definitions/aa/snapshot-restore-volume-definition/s1", c.NewRestoreTarget("copy"))
		c.Must("POST", restoreAA, v1.SnapshotRestore{ToResource: "copy"})
		want := map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"}
		c.AwaitDisks("copy", want)
		c.Network.HoldResync(false)
		c.ExpectData("copy", "before", "n1", "n2", "n3")
		c.ExpectData("aa", "after", "n1", "n2", "n3")

		c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil)
		c.Must("DELETE", "/v1/resource-definitions/aa", nil)
		c.Reboot("n1")
		c.AwaitDisks("copy", want)
		if err := c.Node("n1").Machine.WriteContent(c.DevicePath("copy", "n1"), simhost.KeyUserData,
			"own"); err != nil {
			t.Fatal(err)
		}
		c.ExpectData("copy", "own", "n1", "n2", "n3")
	})
}

// TestRestoreOnOneNode restores the way Kubernetes does: it creates one replica, resizes it and then adds
// more replicas.
func TestRestoreOnOneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		in := c.NewRestoreTarget("copy")
		in.Nodes = []string{"n2"}
		c.Must("POST", restoreAA, in) // also creates the volume definitions
		size, three := int64(1<<20), v1.FlexInt(3)
		c.Must("PUT", "/v1/resource-definitions/copy/volume-definitions/0", v1.VolumeDefinitionModify{SizeKiB: &size})
		c.Must("POST", "/v1/resource-definitions/copy/autoplace",
			v1.AutoPlaceRequest{SelectFilter: &v1.AutoSelectFilter{PlaceCount: &three}})
		c.AwaitDisks("copy", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.ExpectData("copy", "before", "n1", "n2", "n3")
	})
}

// TestRestoreIntoLargerVolumes checks that a sync makes the replicas identical beyond the end of the
// snapshot's data.
func TestRestoreIntoLargerVolumes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		in := c.NewRestoreTarget("copy")
		c.Must("POST", "/v1/resource-definitions/copy/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 1 << 20}})
		c.Network.HoldResync(true)
		c.Must("POST", restoreAA+"?wait=10s", in)
		c.AwaitDisks("copy", map[string]string{"n1": "UpToDate", "n2": "Inconsistent", "n3": "Diskless"})
		c.Network.HoldResync(false)
		c.AwaitDisks("copy", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		c.ExpectData("copy", "before", "n1", "n2", "n3")
	})
}

// TestRestoreOfEncryptedReplicas checks that a restored resource opens with its own identity and the source's
// key, including after a reboot.
func TestRestoreOfEncryptedReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		both := map[string]string{"n1": "UpToDate", "n2": "UpToDate"}
		if err := c.Node("n1").Machine.WriteContent(c.DevicePath("web", "n1"), simhost.KeyUserData,
			"secret"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/resource-definitions/web/snapshots", v1.Snapshot{Name: "s1"})
		c.Network.HoldResync(true)
		c.Must("POST", "/v1/resource-definitions/web/snapshot-restore-resource/s1", c.NewRestoreTarget("copy"))
		c.AwaitDisks("copy", both)
		c.ExpectData("copy", "secret", "n1", "n2")
		c.Reboot("n1")
		c.Network.HoldResync(false)
		c.AwaitDisks("copy", both)
		c.AwaitDisks("web", both)
		c.ExpectData("copy", "secret", "n1", "n2")
		c.ExpectData("web", "secret", "n1", "n2")
	})
}

// TestRestoreWithUnavailableNode checks that an offline or lost node does not prevent a restore on the other
// nodes.
func TestRestoreWithUnavailableNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		c.Node("n1").Stop()
		c.Node("n1").Machine.PowerLoss(0)
		time.Sleep(time.Minute) // simulated time
		in := c.NewRestoreTarget("copy")
		rcs := c.Must("POST", restoreAA, in)
		if !slices.ContainsFunc(rcs, func(rc v1.ApiCallRc) bool {
			return rc.ObjRefs["Node"] == "n1" && rc.RetCode&v1.MaskBitsType == v1.MaskWarn
		}) {
			t.Errorf("no warning that n1 was skipped: %+v", rcs)
		}
		if _, placed := c.World().Resources.Get("copy", "n1"); placed {
			t.Error("a replica was placed on the offline node")
		}
		c.ExpectData("copy", "before", "n2")
		c.Must("DELETE", "/v1/nodes/n1/lost", nil)
		c.Must("POST", restoreAA, c.NewRestoreTarget("second"))
		c.ExpectData("second", "before", "n2")
	})
}

// TestRestoreRejected checks that an impossible restore is rejected with a reason before anything is stored.
func TestRestoreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1", Nodes: []string{"n1"}})
		c.NewRestoreTarget("copy")
		for _, bad := range []struct {
			path    string
			in      v1.SnapshotRestore
			wantErr []string
		}{
			{restoreAA, v1.SnapshotRestore{}, []string{"to_resource"}},
			{restoreAA, v1.SnapshotRestore{ToResource: "none"}, []string{"'none'", "not found"}},
			{restoreAA + "x", v1.SnapshotRestore{ToResource: "copy"}, []string{"'s1x'", "not found"}},
			{restoreAA, v1.SnapshotRestore{ToResource: "bb"}, []string{"'bb'", "already", "rollback"}},
			{restoreAA, v1.SnapshotRestore{ToResource: "copy", Nodes: []string{"n9"}}, []string{"'n9'", "not found"}},
			{restoreAA, v1.SnapshotRestore{
				ToResource:     "copy",
				StorPoolRename: map[string]string{"typo": "pool"},
			}, []string{"stor_pool_rename", "'typo'"}},
			{restoreAA, v1.SnapshotRestore{
				ToResource:     "copy",
				StorPoolRename: map[string]string{"pool": "nosuch"},
			}, []string{"'nosuch'"}},
		} {
			c.ExpectRejected("POST", bad.path, bad.in, bad.wantErr...)
		}
		if d, _ := c.World().Definitions.Get("copy"); len(d.Volumes) > 0 {
			t.Errorf("leftover volume definitions: %+v", d.Volumes)
		}
	})
}

// TestSnapshotKeptDuringRestore checks that a snapshot cannot be deleted until a restore from it has
// finished.
func TestSnapshotKeptDuringRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		c.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"})
		in := c.NewRestoreTarget("copy")
		c.Node("n1").Machine.SetFaults(clustertest.FailCommands("cp"))
		c.Call("POST", restoreAA+"?wait=5s", in)
		c.ExpectRejected("DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil, "'copy'", "'n1'")
		c.Node("n1").Machine.SetFaults(nil)
		c.AwaitDisks("copy", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		c.Must("DELETE", "/v1/resource-definitions/aa/snapshots/s1", nil)
		c.ExpectData("copy", "before", "n1", "n2", "n3")
	})
}

func TestRestoreNamesTheDisklessReplicaThatBlocksIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewSnapshotFixture(t, nil)
		defer c.Close()
		const aa = "/v1/resource-definitions/aa"
		c.Must("POST", aa+"/snapshots", v1.Snapshot{Name: "s1"})
		c.Must("DELETE", aa+"/resources", nil)
		c.Call("POST", aa+"/resources/n3?wait=1s",
			v1.ResourceCreate{Resource: &v1.Resource{Flags: []string{"DRBD_DISKLESS"}}})
		restore := v1.SnapshotRestore{ToResource: "aa"}
		c.ExpectRejected("POST", aa+"/snapshot-restore-resource/s1", restore, "resource delete n3 aa")
		c.Must("DELETE", aa+"/resources/n3", nil)
		c.Must("POST", aa+"/snapshot-restore-resource/s1", restore)
		c.ExpectData("aa", "before", "n1", "n2")
	})
}
