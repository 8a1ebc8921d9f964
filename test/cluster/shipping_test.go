package cluster

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// twoClusters are one with data and another one that it knows as "far".
func twoClusters(t *testing.T) (near, far *Cluster) {
	t.Helper()
	near = snapshotted(t, nil)
	far = New(t, testLog(t))
	far.Offers, far.Rescan = near.Offers, time.Minute
	fill(far, 2)
	near.Others = map[string]*Cluster{"far.example.com": far}
	near.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{RemoteName: "far", URL: "far.example.com"})
	return near, far
}

// sent waits until the shipping of a snapshot is over.
func sent(t *testing.T, c *Cluster, snap string) v1.Backup {
	t.Helper()
	for range 1200 {
		for _, b := range Get[v1.BackupList](c, "/v1/remotes/far/backups").Linstor {
			if b.OriginSnap == snap && !b.Shipping {
				return b
			}
		}
		time.Sleep(time.Second) // simulated time
	}
	t.Fatalf("the shipping of snapshot %s does not end: %+v", snap, Get[v1.BackupList](c, "/v1/remotes/far/backups"))
	return v1.Backup{}
}

// TestShippedToAnotherCluster: a resource goes to another cluster with its data, and nothing of
// the way is left there.
func TestShippedToAnotherCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := twoClusters(t)
		defer near.Close()
		defer far.Close()
		rcs := near.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{SrcRscName: "aa", DstRscName: "copy"})
		if b := sent(t, near, rcs[0].ObjRefs["Snapshot"]); !b.Success {
			t.Fatalf("shipping: %+v", b)
		}
		res := Get[[]v1.ResourceWithVolumes](far, "/v1/view/resources?resources=copy")
		if len(res) == 0 {
			t.Fatal("the other cluster has no replica")
		}
		reading(t, far, "copy", "before", res[0].NodeName)
		if left := Get[[]v1.Snapshot](far, "/v1/view/snapshots"); len(left) != 0 {
			t.Errorf("snapshots are left: %+v", left)
		}
		if status, answer := near.Call("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{SrcRscName: "aa", DstRscName: "copy"}); status >= 400 {
			t.Fatalf("shipping again answered %s", answer)
		}
		time.Sleep(time.Minute)
		for _, b := range Get[v1.BackupList](near, "/v1/remotes/far/backups").Linstor {
			if !b.Success && !strings.Contains(b.FailMessages, "already exists") {
				t.Errorf("shipping over a resource: %+v", b)
			}
		}
	})
}

// TestShippingEnded: a shipping that is aborted leaves nothing in either cluster.
func TestShippingEnded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := twoClusters(t)
		defer near.Close()
		defer far.Close()
		near.Others["far.example.com"] = nil
		snap := near.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{SrcRscName: "aa", DstRscName: "copy"})[0].ObjRefs["Snapshot"]
		time.Sleep(10 * time.Second)
		near.Must("POST", "/v1/remotes/far/backups/abort", v1.BackupAbort{RscName: "aa"})
		if b := sent(t, near, snap); b.Success || !strings.Contains(b.FailMessages, "aborted") {
			t.Errorf("aborted: %+v", b)
		}
		time.Sleep(time.Minute)
		if n := len(Get[[]v1.Snapshot](near, "/v1/view/snapshots")); n != 0 {
			t.Errorf("%d snapshots are left", n)
		}
		if n := len(Get[[]v1.ResourceDefinition](far, "/v1/resource-definitions")); n != 0 {
			t.Errorf("%d definitions are left in the other cluster", n)
		}
	})
}

// TestShippedEncrypted: the other cluster opens an encrypted volume with its own master
// passphrase, and never learns this one's.
func TestShippedEncrypted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near := encryptedPair(t)
		defer near.Close()
		far := New(t, testLog(t))
		far.Network, far.Offers = simhost.NewNetwork(), near.Offers
		defer far.Close()
		fill(far, 1)
		far.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "another"})
		if err := near.Node("n1").Machine.SetMark(device(near, "web", "n1"), simhost.MarkData, "secret"); err != nil {
			t.Fatal(err)
		}
		near.Others = map[string]*Cluster{"far.example.com": far}
		near.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{RemoteName: "far", URL: "far.example.com"})
		rcs := near.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{SrcRscName: "web", SrcNodeName: "n1", DstRscName: "copy"})
		if b := sent(t, near, rcs[0].ObjRefs["Snapshot"]); !b.Success {
			t.Fatalf("shipping: %+v", b)
		}
		awaitDisks(t, far, "copy", map[string]string{"n1": up})
		reading(t, far, "copy", "secret", "n1")
	})
}

// TestShippedBySchedule: another cluster gets the snapshots of a resource by schedule, only what
// has changed between whole ones, and keeps as many as the schedule says. Where it has lost the last
// one, it gets all again.
func TestShippedBySchedule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := twoClusters(t)
		defer near.Close()
		defer far.Close()
		one := int32(1)
		near.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "often", FullCron: "0 */1 * * *", IncCron: "*/10 * * * *", KeepRemote: &one, KeepLocal: &one})
		near.Must("PUT", "/v1/remotes/far/backups/schedule/often/enable", v1.BackupSchedule{RscName: "aa", DstRscName: "copy"})
		snapshots := func() (whole, all []string) {
			for _, s := range Get[[]v1.Snapshot](far, "/v1/view/snapshots?resources=copy") {
				if all = append(all, s.Name); s.Props["BackupShipping/Target/BaseSnapshot"] == "" {
					whole = append(whole, s.Name)
				}
			}
			return whole, all
		}
		time.Sleep(35 * time.Minute)
		put(t, near, "n3", "later")
		time.Sleep(10 * time.Minute)
		whole, all := snapshots()
		if len(whole) != 1 || len(all) != 4 {
			t.Fatalf("the other cluster has snapshots %v, whole are %v: %+v", all, whole, Get[v1.BackupList](near, "/v1/remotes/far/backups"))
		}
		far.Must("POST", "/v1/resource-definitions/copy/snapshot-restore-resource/"+all[len(all)-1], empty(far, "back"))
		time.Sleep(time.Minute)
		res := Get[[]v1.ResourceWithVolumes](far, "/v1/view/resources?resources=back")
		if len(res) == 0 {
			t.Fatal("nothing was restored")
		}
		reading(t, far, "back", "later", res[0].NodeName)

		far.Must("DELETE", "/v1/resource-definitions/copy/snapshots/"+all[len(all)-1], nil)
		time.Sleep(10 * time.Minute)
		if whole, all = snapshots(); len(whole) != 1 || len(all) != 1 {
			t.Errorf("after one was deleted there: %v, whole are %v", all, whole)
		}
		time.Sleep(20 * time.Minute)
		if whole, all = snapshots(); len(whole) != 1 {
			t.Errorf("after the next whole one: %v, whole are %v", all, whole)
		}
	})
}

// TestShippedAsLinstorDoes: a cluster that speaks like LINSTOR gets a resource with its data, and nobody
// else can have it receive anything.
func TestShippedAsLinstorDoes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := twoClusters(t)
		defer near.Close()
		defer far.Close()
		near.AsLinstor, far.AsLinstor = true, true
		far.Others = map[string]*Cluster{"192.0.2.2": near}
		ship := func(to string) v1.Backup {
			rcs := near.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{SrcRscName: "aa", DstRscName: to})
			return sent(t, near, rcs[0].ObjRefs["Snapshot"])
		}
		if b := ship("copy"); b.Success || !strings.Contains(b.FailMessages, "not known here") {
			t.Errorf("shipping to a cluster that does not know this one: %+v", b)
		}
		id := Get[map[string]string](near, "/v1/controller/properties")["Cluster/LocalID"]
		far.Must("POST", "/v1/remotes/linstor", v1.LinstorRemote{RemoteName: "near", URL: "192.0.2.9", ClusterID: id})
		if b := ship("copy"); b.Success || !strings.Contains(b.FailMessages, "192.0.2.2") {
			t.Errorf("shipping from another host: %+v", b)
		}
		far.Must("PUT", "/v1/remotes/linstor/near", v1.LinstorRemote{URL: "192.0.2.2", ClusterID: id})
		if b := ship("copy"); !b.Success {
			t.Fatalf("shipping: %+v", b)
		}
		time.Sleep(time.Minute) // LINSTOR's way ends when all is sent, not when a resource was made of it
		res := Get[[]v1.ResourceWithVolumes](far, "/v1/view/resources?resources=copy")
		if len(res) == 0 {
			t.Fatal("the other cluster has no replica")
		}
		reading(t, far, "copy", "before", res[0].NodeName)
		if left := Get[[]v1.Snapshot](far, "/v1/view/snapshots"); len(left) != 0 {
			t.Errorf("snapshots are left: %+v", left)
		}
		// LINSTOR starts from an empty volume, so that an increment would lose data.
		for range 2 {
			rcs := near.Must("POST", "/v1/remotes/far/backups/ship", v1.BackupShip{SrcRscName: "aa", DstRscName: "kept", DownloadOnly: true})
			if b := sent(t, near, rcs[0].ObjRefs["Snapshot"]); !b.Success || b.BasedOnID != "" {
				t.Errorf("shipping the snapshot alone: %+v", b)
			}
		}
	})
}
