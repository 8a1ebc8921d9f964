package backup_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// withSites runs a test on two clusters that know each other as "far", and allow shipments to replace their data.
func withSites(t *testing.T, test func(t *testing.T, home, away *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		home, away := twoClusters(t)
		defer home.Close()
		defer away.Close()
		away.OtherClusters = map[string]*cluster.Cluster{"far.example.com": home.Cluster}
		away.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{RemoteName: "far", URL: "far.example.com"})
		for _, c := range []*clustertest.Cluster{home, away} {
			c.Must("POST", "/v1/controller/properties",
				map[string]any{"override_props": map[string]string{"BackupShipping/AllowForceRestore": "true"}})
		}
		test(t, home, away)
	})
}

// ship sends the resource "aa", and returns its new snapshot and the snapshot that was the base.
func ship(t *testing.T, from *clustertest.Cluster, in v1.BackupShip) (snapshot, base string) {
	t.Helper()
	in.SrcRscName, in.DstRscName = "aa", "aa"
	refs := from.Must("POST", "/v1/remotes/far/backups/ship", in)[0].ObjRefs
	time.Sleep(3 * time.Minute) // simulated time
	op := cluster.Get[v1.Operation](from, "/v1/operations/"+refs[v1.RefOperation])
	if op.State != v1.OperationSucceeded {
		t.Fatalf("the shipment is %+v with %+v", op, op.Problem)
	}
	s, _ := from.World().Snapshots.Get("aa", refs["Snapshot"])
	return s.Name, s.Props["BackupShipping/Source/far/BaseSnapshot"]
}

func TestFailoverAndFailbackAreIncremental(t *testing.T) {
	withSites(t, func(t *testing.T, home, away *clustertest.Cluster) {
		previous, _ := ship(t, home, v1.BackupShip{})
		for _, step := range []struct {
			from, to *clustertest.Cluster
			data     string
		}{{home, away, "two"}, {home, away, "three"}, {away, home, "back"}, {home, away, "again"}} {
			step.from.WriteData("n1", step.data)
			snapshot, base := ship(t, step.from, v1.BackupShip{ForceRestore: true})
			if base != previous {
				t.Errorf("%s is based on %q, want %s", step.data, base, previous)
			}
			step.to.ExpectData("aa", step.data, "n1", "n2")
			previous = snapshot
		}
		kept := 0
		for s := range away.World().Snapshots.All {
			if s.KeptAsBase {
				kept++
			}
		}
		if kept != 1 {
			t.Errorf("%d snapshots are kept as a base", kept)
		}
	})
}

func TestBaseIsTheNewestCommonSnapshot(t *testing.T) {
	withSites(t, func(t *testing.T, home, away *clustertest.Cluster) {
		first, _ := ship(t, home, v1.BackupShip{DownloadOnly: true})
		second, _ := ship(t, home, v1.BackupShip{DownloadOnly: true})
		third, _ := ship(t, home, v1.BackupShip{DownloadOnly: true})
		home.Must("DELETE", "/v1/resource-definitions/aa/snapshots/"+third, nil)
		away.Must("DELETE", "/v1/resource-definitions/aa/snapshots/"+second, nil)
		home.WriteData("n1", "later")
		if _, base := ship(t, home, v1.BackupShip{}); base != first {
			t.Errorf("the base is %q, want %s", base, first)
		}
		r := cluster.Get[[]v1.ResourceWithVolumes](away, "/v1/view/resources?resources=aa")
		away.ExpectData("aa", "later", r[0].NodeName)
	})
}

func TestSnapshotWithTheNameOfTheBaseIsNoBase(t *testing.T) {
	withSites(t, func(t *testing.T, home, away *clustertest.Cluster) {
		first, _ := ship(t, home, v1.BackupShip{})
		away.Must("DELETE", "/v1/resource-definitions/aa/snapshots/"+first, nil)
		away.WriteData("n1", "other")
		away.Must("POST", "/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: first})
		if _, base := ship(t, home, v1.BackupShip{ForceRestore: true}); base != "" {
			t.Errorf("the base is %s", base)
		}
		away.ExpectData("aa", "before", "n1", "n2")
	})
}

// A failover adjusts the group after each resource, while the others have yet to be restored.
func TestAdjustingAGroupLeavesReceivedSnapshotsRestorable(t *testing.T) {
	withSites(t, func(t *testing.T, home, away *clustertest.Cluster) {
		home.WriteData("n1", "shipped")
		ship(t, home, v1.BackupShip{DownloadOnly: true})
		away.Must("POST", "/v1/resource-groups/adjustall", v1.ResourceGroupAdjust{})
		for s := range away.World().UserSnapshots("aa") {
			away.Must("POST", "/v1/resource-definitions/aa/snapshot-restore-resource/"+s.Name,
				v1.SnapshotRestore{ToResource: "aa"})
			away.ExpectData("aa", "shipped", s.Nodes[0].Node)
			return
		}
		t.Error("no snapshot was received")
	})
}
