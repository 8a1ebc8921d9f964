package backup_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// twoClusters returns a source cluster with data, and a destination cluster that the source knows as the
// remote "far".
func twoClusters(t *testing.T) (src, dst *clustertest.Cluster) {
	t.Helper()
	src = clustertest.NewSnapshotFixture(t, nil)
	dst = clustertest.New(t)
	dst.Offers = src.Offers
	dst.StartWithDRBD(2)
	src.OtherClusters = map[string]*cluster.Cluster{"far.example.com": dst.Cluster}
	src.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{RemoteName: "far", URL: "far.example.com"})
	return src, dst
}

// awaitShipment waits until the shipment of a snapshot has finished.
func awaitShipment(t *testing.T, c *clustertest.Cluster, snap string) v1.Backup {
	t.Helper()
	for range 1200 {
		for _, b := range cluster.Get[v1.BackupList](c, "/v1/remotes/far/backups").Linstor {
			if b.OriginSnap == snap && !b.Shipping {
				return b
			}
		}
		time.Sleep(time.Second) // simulated time
	}
	t.Fatalf("the shipment of snapshot %s did not finish: %+v",
		snap, cluster.Get[v1.BackupList](c, "/v1/remotes/far/backups"))
	return v1.Backup{}
}

// TestShipToAnotherCluster checks that a resource arrives in another cluster with its data, the replicas
// of its group, and only the snapshot that the next shipment needs.
func TestShipToAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		rcs := src.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{SrcRscName: "aa", DstRscName: "copy"})
		if b := awaitShipment(t, src, rcs[0].ObjRefs["Snapshot"]); !b.Success {
			t.Fatalf("shipping: %+v", b)
		}
		res := cluster.Get[[]v1.ResourceWithVolumes](dst, "/v1/view/resources?resources=copy")
		if len(res) != 2 {
			t.Fatalf("the other cluster has %d replicas", len(res))
		}
		dst.AwaitDisks("copy", map[string]string{"n1": "UpToDate", "n2": "UpToDate"})
		dst.ExpectData("copy", "before", "n1", "n2")
		if kept := cluster.Get[[]v1.Snapshot](dst, "/v1/view/snapshots"); len(kept) != 1 {
			t.Errorf("snapshots: %+v", kept)
		}
		if status, resp := src.Call("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{
			SrcRscName: "aa",
			DstRscName: "copy",
		}); status >= 400 {
			t.Fatalf("the second shipment returned %s", resp)
		}
		time.Sleep(time.Minute)
		for _, b := range cluster.Get[v1.BackupList](src, "/v1/remotes/far/backups").Linstor {
			if !b.Success && !strings.Contains(b.FailMessages, "already exists") {
				t.Errorf("shipment onto an existing resource: %+v", b)
			}
		}
	})
}

// TestShipmentAborted checks that an aborted shipment leaves nothing behind in either cluster.
func TestShipmentAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		src.OtherClusters["far.example.com"] = nil
		snap := src.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{
			SrcRscName: "aa",
			DstRscName: "copy",
		})[0].ObjRefs["Snapshot"]
		time.Sleep(10 * time.Second)
		src.Must("POST", "/v1/remotes/far/backups/abort", v1.BackupAbort{RscName: "aa"})
		if b := awaitShipment(t, src, snap); b.Success || !strings.Contains(b.FailMessages, "aborted") {
			t.Errorf("aborted shipment = %+v", b)
		}
		time.Sleep(time.Minute)
		if n := len(cluster.Get[[]v1.Snapshot](src, "/v1/view/snapshots")); n != 0 {
			t.Errorf("%d leftover snapshots", n)
		}
		if n := len(cluster.Get[[]v1.ResourceDefinition](dst, "/v1/resource-definitions")); n != 0 {
			t.Errorf("%d leftover definitions in the other cluster", n)
		}
	})
}

// TestShipEncrypted checks that the destination opens an encrypted volume with its own master passphrase and
// never learns that of the source.
func TestShipEncrypted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := clustertest.WithEncryptedPair(t)
		defer src.Close()
		dst := clustertest.New(t)
		dst.Network, dst.Offers = simhost.NewNetwork(), src.Offers
		defer dst.Close()
		dst.StartWithDRBD(1)
		dst.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "another"})
		if err := src.Node("n1").Machine.WriteContent(src.DevicePath("web", "n1"), simhost.KeyUserData,
			"secret"); err != nil {
			t.Fatal(err)
		}
		src.OtherClusters = map[string]*cluster.Cluster{"far.example.com": dst.Cluster}
		src.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{RemoteName: "far", URL: "far.example.com"})
		rcs := src.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{
			SrcRscName:  "web",
			SrcNodeName: "n1",
			DstRscName:  "copy",
		})
		if b := awaitShipment(t, src, rcs[0].ObjRefs["Snapshot"]); !b.Success {
			t.Fatalf("shipping: %+v", b)
		}
		dst.AwaitDisks("copy", map[string]string{"n1": "UpToDate"})
		dst.ExpectData("copy", "secret", "n1")
	})
}

// TestShipBySchedule checks that a schedule ships snapshots to another cluster, incrementally between full
// shipments, and that the destination keeps as many as configured. If the destination has lost the latest
// snapshot, the next shipment is based on the one before.
func TestShipBySchedule(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		one := int32(1)
		src.Must("POST", "/v1/schedules", v1.Schedule{
			ScheduleName: "often",
			FullCron:     "0 */1 * * *",
			IncCron:      "*/10 * * * *",
			KeepRemote:   &one,
			KeepLocal:    &one,
		})
		src.Must("PUT", "/v1/remotes/far/backups/schedule/often/enable", v1.BackupSchedule{
			RscName:    "aa",
			DstRscName: "copy",
		})
		snapshots := func() (full, all []string) {
			for _, s := range cluster.Get[[]v1.Snapshot](dst, "/v1/view/snapshots?resources=copy") {
				if all = append(all, s.Name); s.Props["BackupShipping/Target/BaseSnapshot"] == "" {
					full = append(full, s.Name)
				}
			}
			return full, all
		}
		time.Sleep(35 * time.Minute)
		src.WriteData("n3", "later")
		time.Sleep(10 * time.Minute)
		full, all := snapshots()
		if len(full) != 1 || len(all) != 4 {
			t.Fatalf("the other cluster has snapshots %v, of which %v are full: %+v",
				all, full, cluster.Get[v1.BackupList](src, "/v1/remotes/far/backups"))
		}
		dst.Must("POST", "/v1/resource-definitions/copy/snapshot-restore-resource/"+all[len(all)-1],
			dst.NewRestoreTarget("back"))
		time.Sleep(time.Minute)
		res := cluster.Get[[]v1.ResourceWithVolumes](dst, "/v1/view/resources?resources=back")
		if len(res) == 0 {
			t.Fatal("nothing was restored")
		}
		dst.ExpectData("back", "later", res[0].NodeName)

		dst.Must("DELETE", "/v1/resource-definitions/copy/snapshots/"+all[len(all)-1], nil)
		time.Sleep(10 * time.Minute)
		if full, all = snapshots(); len(full) != 1 || len(all) != 4 {
			t.Errorf("snapshots after deleting the latest: %v, of which %v are full", all, full)
		}
		time.Sleep(20 * time.Minute)
		if full, all = snapshots(); len(full) != 1 {
			t.Errorf("snapshots after the next full shipment: %v, of which %v are full", all, full)
		}
	})
}

// TestShipWithLinstorProtocol checks that a cluster that uses LINSTOR's shipping protocol receives a resource
// with its data, and accepts shipments only from a known cluster at its known address.
func TestShipWithLinstorProtocol(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		src.OthersActAsLinstor, dst.OthersActAsLinstor = true, true
		dst.OtherClusters = map[string]*cluster.Cluster{"192.0.2.2": src.Cluster}
		ship := func(to string) v1.Backup {
			rcs := src.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{SrcRscName: "aa", DstRscName: to})
			return awaitShipment(t, src, rcs[0].ObjRefs["Snapshot"])
		}
		if b := ship("copy"); b.Success || !strings.Contains(b.FailMessages, "' is unknown") {
			t.Errorf("shipment to a cluster that does not know the source: %+v", b)
		}
		id := cluster.Get[map[string]string](src, "/v1/controller/properties")["Cluster/LocalID"]
		dst.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{RemoteName: "near", URL: "192.0.2.9", ClusterID: id})
		if b := ship("copy"); b.Success || !strings.Contains(b.FailMessages, "192.0.2.2") {
			t.Errorf("shipment from an unexpected host: %+v", b)
		}
		dst.Must("PUT", "/v1/remotes/linstor/near", v1.LinstorRemote{URL: "192.0.2.2", ClusterID: id})
		dst.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{
			OverrideProps: map[string]string{"Holdfast/Backup/LinstorSenders": "192.0.2.0/24"}})
		if b := ship("copy"); !b.Success {
			t.Fatalf("shipping: %+v", b)
		}
		time.Sleep(time.Minute) // LINSTOR's protocol finishes when the data is sent, before it is restored
		res := cluster.Get[[]v1.ResourceWithVolumes](dst, "/v1/view/resources?resources=copy")
		if len(res) == 0 {
			t.Fatal("the other cluster has no replica")
		}
		dst.ExpectData("copy", "before", res[0].NodeName)
		if left := cluster.Get[[]v1.Snapshot](dst, "/v1/view/snapshots"); len(left) != 0 {
			t.Errorf("leftover snapshots: %+v", left)
		}
		// LINSTOR receives into an empty volume, so an incremental shipment would lose data.
		for range 2 {
			rcs := src.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{
				SrcRscName:   "aa",
				DstRscName:   "kept",
				DownloadOnly: true,
			})
			if b := awaitShipment(t, src, rcs[0].ObjRefs["Snapshot"]); !b.Success || b.BasedOnID != "" {
				t.Errorf("download-only shipment = %+v", b)
			}
		}
	})
}

// TestOperationFollowsARestartAsFull checks that the loss of the base is not reported as a failure.
func TestOperationFollowsARestartAsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		for range 2 {
			refs := src.Must("POST", "/v1/remotes/far/backups/ship",
				v1.BackupShip{SrcRscName: "aa", DstRscName: "copy", DownloadOnly: true})[0].ObjRefs
			time.Sleep(time.Minute) // simulated time
			op := cluster.Get[v1.Operation](src, "/v1/operations/"+refs[v1.RefOperation])
			if op.State != v1.OperationSucceeded || dst.World().Snapshots.Len() != 1 {
				t.Fatalf("the operation is %+v with %+v", op, op.Problem)
			}
			dst.Must("DELETE", "/v1/resource-definitions/copy/snapshots/"+refs["Snapshot"], nil)
		}
	})
}

func TestSecondSiteReportsThatItDependsOnOneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		before := cluster.Get[v1.ClusterStatus](dst, "/v1/status").Tolerance.Nothing
		name := src.Must("POST", "/v1/remotes/far/backups/ship",
			v1.BackupShip{SrcRscName: "aa", DstRscName: "copy", DownloadOnly: true})[0].ObjRefs["Snapshot"]
		time.Sleep(time.Minute) // simulated time
		if got := cluster.Get[v1.ClusterStatus](dst, "/v1/status").Tolerance; got.Nothing != before+1 {
			t.Errorf("the tolerance is %+v", got)
		}
		s, _ := dst.World().Snapshots.Get("copy", name)
		report := cluster.Get[v1.FailureReport](dst, "/v1/explain/failure?nodes="+s.Nodes[0].Node)
		if len(report.Resources) != 1 || report.Resources[0].Outcome != v1.FailureNoData {
			t.Errorf("the failure of the receiving node is predicted as %+v", report)
		}
		if got := risk.SoleSnapshots(dst.World())[s.Nodes[0].Node]; len(got) != 1 {
			t.Errorf("the web UI would list %v", got)
		}
		isAlerted := func() bool {
			return slices.ContainsFunc(cluster.Get[v1.ClusterStatus](dst, "/v1/status").Alerts,
				func(a v1.Alert) bool { return strings.Contains(a.Message, "newest snapshot cannot be restored") })
		}
		wasAlerted := isAlerted()
		dst.Node(s.Nodes[0].Node).Disconnect()
		time.Sleep(time.Minute) // simulated time
		if wasAlerted || !isAlerted() {
			t.Errorf("alert while the node is online: %t; while it is offline: %t", wasAlerted, isAlerted())
		}
	})
}

func TestSecondSiteGetsNoReplicasBeforeARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src, dst := twoClusters(t)
		defer src.Close()
		defer dst.Close()
		name := src.Must("POST", "/v1/remotes/far/backups/ship",
			v1.BackupShip{SrcRscName: "aa", DstRscName: "copy", DownloadOnly: true})[0].ObjRefs["Snapshot"]
		time.Sleep(time.Minute) // simulated time
		const path = "/v1/resource-definitions/copy"
		s, _ := dst.World().Snapshots.Get("copy", name)
		node := s.Nodes[0].Node
		dst.ExpectRejected("POST", path+"/resources/"+node+"/make-available", nil, "snapshot resource restore")
		dst.ExpectRejected("POST", path+"/autoplace", v1.AutoPlaceRequest{}, "snapshot resource restore")
		dst.Must("POST", path+"/snapshot-restore-resource/"+name, v1.SnapshotRestore{ToResource: "copy"})
		dst.ExpectData("copy", "before", node)

		// After a failback, the trash has older data than the next shipment.
		dst.Must("DELETE", path+"/resources", nil)
		time.Sleep(time.Minute) // simulated time
		name = src.Must("POST", "/v1/remotes/far/backups/ship",
			v1.BackupShip{SrcRscName: "aa", DstRscName: "copy", DownloadOnly: true})[0].ObjRefs["Snapshot"]
		time.Sleep(time.Minute) // simulated time
		dst.ExpectRejected("POST", path+"/resources/"+node+"/make-available", nil, "data is in snapshot '"+name)
		if rcs := dst.Must("POST", path+"/autoplace", v1.AutoPlaceRequest{}); !strings.Contains(fmt.Sprint(rcs), name) {
			t.Errorf("no warning names the snapshot: %+v", rcs)
		}
	})
}
