package cluster

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const backups = "/v1/remotes/s3r/backups"

// withRemote is a cluster with data and a remote.
func withRemote(t *testing.T) *Cluster {
	t.Helper()
	c := snapshotted(t, nil)
	bucket(c)
	return c
}

// bucket makes the remote for backups.
func bucket(c *Cluster) {
	c.tb.Helper()
	c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
	c.Must("POST", "/v1/remotes/s3", v1.S3Remote{RemoteName: "s3r", Endpoint: "http://s3", Bucket: "b", Region: "r", AccessKey: "a", SecretKey: "s"})
}

// backUp makes a backup and waits for its end.
func backUp(t *testing.T, c *Cluster, in v1.BackupCreate) v1.Backup {
	t.Helper()
	snap := c.Must("POST", backups, in)[0].ObjRefs["Snapshot"]
	return awaitBackup(t, c, snap)
}

func awaitBackup(t *testing.T, c *Cluster, snap string) v1.Backup {
	t.Helper()
	for range 600 {
		for _, b := range Get[v1.BackupList](c, backups).Linstor {
			if b.OriginSnap == snap && !b.Shipping {
				return b
			}
		}
		time.Sleep(time.Second) // simulated time
	}
	t.Fatalf("the backup of snapshot %s does not end: %+v", snap, Get[v1.BackupList](c, backups))
	return v1.Backup{}
}

// TestBackupAndRestore: a full and an incremental backup are restored on another node, each with
// what was there at its time.
func TestBackupAndRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		full := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		put(t, c, "n3", "later")
		inc := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		if !full.Success || !inc.Success || full.BasedOnID != "" || inc.BasedOnID != full.ID+".meta" || !inc.Restorable {
			t.Fatalf("full %+v\nincremental %+v", full, inc)
		}
		for name, id := range map[string]string{"old": full.ID, "new": inc.ID} {
			c.Must("POST", backups+"/restore", v1.BackupRestore{LastBackup: id, TargetRscName: name, NodeName: "n3"})
		}
		awaitDisks(t, c, "old", map[string]string{"n3": up})
		awaitDisks(t, c, "new", map[string]string{"n3": up})
		reading(t, c, "old", "before", "n3")
		reading(t, c, "new", "later", "n3")
		time.Sleep(time.Minute)
		if left := Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources=old&resources=new"); len(left) != 0 {
			t.Errorf("snapshots are left: %+v", left)
		}
		if info := into[v1.BackupInfo](t, c, "POST", backups+"/info", v1.BackupInfoRequest{SrcRscName: "aa", NodeName: "n1"}); info.Count != 2 || info.Latest != inc.ID || len(info.Storpools) != 1 {
			t.Errorf("info = %+v", info)
		}

		if status, answer := c.Call("DELETE", backups+"?id="+full.ID, nil); status < 400 || !strings.Contains(string(answer), "rests on it") {
			t.Errorf("deleting the base answered %d %s", status, answer)
		}
		c.Must("DELETE", backups+"?all=true&dryrun=true", nil)
		if n := len(c.Bucket.Keys()); n != 4 {
			t.Errorf("%d objects after a dry run: %v", n, c.Bucket.Keys())
		}
		c.Must("DELETE", backups+"?cascading=true&id="+full.ID, nil)
		if left := c.Bucket.Keys(); len(left) != 0 {
			t.Errorf("left at the remote: %v", left)
		}
		if again := backUp(t, c, v1.BackupCreate{RscName: "aa"}); again.BasedOnID != "" || !again.Success {
			t.Errorf("after the deletion: %+v", again)
		}
	})
}

// TestBackupAborted: nothing is left of a backup that is aborted in the middle.
func TestBackupAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		stuck := make(chan struct{})
		c.Bucket.Fail(func(op, _ string) error {
			if op == "PutPart" {
				<-stuck
			}
			return nil
		})
		snap := c.Must("POST", backups, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
		time.Sleep(5 * time.Second)
		if status, answer := c.Call("DELETE", "/v1/resource-definitions/aa/snapshots/"+snap, nil); status < 400 {
			t.Errorf("a snapshot that is shipped can be deleted: %s", answer)
		}
		c.Must("POST", backups+"/abort", v1.BackupAbort{RscName: "aa"})
		close(stuck)
		if b := awaitBackup(t, c, snap); b.Success || b.FailMessages == "" {
			t.Errorf("aborted: %+v", b)
		}
		time.Sleep(time.Minute)
		if snaps := Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(snaps) != 0 || c.Bucket.Uploads() != 0 || len(c.Bucket.Keys()) != 0 {
			t.Errorf("left are snapshots %+v, %d uploads, objects %v", snaps, c.Bucket.Uploads(), c.Bucket.Keys())
		}
		if b := backUp(t, c, v1.BackupCreate{RscName: "aa"}); !b.Success {
			t.Errorf("the next one: %+v", b)
		}
	})
}

// TestBackupSurvivesRestarts: a controller and a satellite that are killed in the middle go on.
func TestBackupSurvivesRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		broken := true
		c.Bucket.Fail(func(op, _ string) error {
			if broken && op == "CompleteUpload" {
				return errCut
			}
			return nil
		})
		snap := c.Must("POST", backups, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
		time.Sleep(5 * time.Second)
		c.StopController()
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Stop()
			c.Node(n).Start(c.log)
		}
		broken = false
		c.StartController()
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		if b := awaitBackup(t, c, snap); !b.Success {
			t.Errorf("after restarts: %+v", b)
		}
		if n := c.Bucket.Uploads(); n != 0 {
			t.Errorf("%d uploads are left", n)
		}
	})
}

// TestTwentyBackupsAtOnce: all that are asked for at the same moment end in turn.
func TestTwentyBackupsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		var names []string
		for i := range 20 {
			name := "many" + string(rune('a'+i))
			names = append(names, name)
			defined(c, name, nil)
			c.Must("POST", "/v1/resource-definitions/"+name+"/resources", []v1.ResourceCreate{onPool("n1", "pool")})
		}
		for _, n := range names {
			awaitDisks(t, c, n, map[string]string{"n1": up})
			c.Must("POST", backups, v1.BackupCreate{RscName: n})
		}
		time.Sleep(5 * time.Minute)
		got := Get[v1.BackupList](c, backups).Linstor
		good := slices.Collect(func(yield func(string) bool) {
			for _, b := range got {
				if b.Success && !yield(b.OriginRsc) {
					return
				}
			}
		})
		if len(good) != len(names) {
			t.Errorf("%d of %d are good: %+v", len(good), len(names), got)
		}
	})
}

// into runs a call whose answer is no list of entries.
func into[T any](t *testing.T, c *Cluster, method, path string, body any) T {
	t.Helper()
	var out T
	status, data := c.Call(method, path, body)
	if status >= 400 || json.Unmarshal(data, &out) != nil {
		t.Fatalf("%s %s answered %d: %s", method, path, status, data)
	}
	return out
}

// TestBackupIsProven: a backup is read back, and restored on trial by its schedule; damage is told
// by the status of the cluster.
func TestBackupIsProven(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		b := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		proof := func() *v1.BackupVerification { return Get[v1.BackupList](c, backups).Linstor[b.ID].Verification }
		c.Must("POST", backups+"/verify", v1.BackupVerify{RscName: "aa"})
		time.Sleep(10 * time.Second)
		if p := proof(); p == nil || p.Problem != "" || p.Restored {
			t.Errorf("read back: %+v", p)
		}
		c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "trial", FullCron: "0 0 1 1 *", RestoreTestCron: "*/10 * * * *"})
		c.Must("PUT", "/v1/remotes/s3r/backups/schedule/trial/enable", v1.BackupSchedule{RscName: "aa"})
		time.Sleep(11 * time.Minute)
		if p := proof(); p == nil || p.Problem != "" || !p.Restored {
			t.Errorf("restored on trial: %+v", p)
		}
		if snaps := Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources=aa"); len(snaps) != 1 {
			t.Errorf("snapshots: %+v", snaps)
		}
		key := b.Vlms[0].S3.Key
		data := c.Bucket.Object(key)
		data[len(data)/2] ^= 1
		c.Bucket.Set(key, data)
		c.Must("POST", backups+"/verify", v1.BackupVerify{RscName: "aa"})
		time.Sleep(10 * time.Second)
		if p := proof(); p == nil || p.Problem == "" {
			t.Errorf("damaged: %+v", p)
		}
		if st := Get[v1.ClusterStatus](c, "/v1/status"); !slices.ContainsFunc(st.Alerts, func(n v1.Alert) bool { return n.Kind == v1.AlertBackup && n.Resource == "aa" }) {
			t.Errorf("the status knows nothing of it: %+v", st.Alerts)
		}
	})
}

// TestBackupOfLVM: backups of LVM's thin pools go into pools of files, and back.
func TestBackupOfLVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		m := c.Node("n3").Machine
		m.AddDisk("/dev/vdb", "b", 20<<30)
		lvm := simhost.NewLVM(m)
		if err := lvm.AddVG("vg", "/dev/vdb"); err != nil {
			t.Fatal(err)
		}
		if err := lvm.AddThinPool("vg", "thin"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/nodes/n3/storage-pools", v1.StoragePool{StoragePoolName: "thin", ProviderKind: v1.ProviderKindLvmThin, Props: map[string]string{model.KeyPoolBacking: "vg/thin"}})
		files := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		c.Must("POST", backups+"/restore", v1.BackupRestore{LastBackup: files.ID, TargetRscName: "onlvm", NodeName: "n3", StorPoolMap: map[string]string{"pool": "thin"}})
		awaitDisks(t, c, "onlvm", map[string]string{"n3": up})
		reading(t, c, "onlvm", "before", "n3")
		if err := m.SetMark(device(c, "onlvm", "n3"), simhost.MarkData, "by lvm"); err != nil {
			t.Fatal(err)
		}
		backUp(t, c, v1.BackupCreate{RscName: "onlvm"})
		thin := backUp(t, c, v1.BackupCreate{RscName: "onlvm"})
		c.Must("POST", backups+"/restore", v1.BackupRestore{LastBackup: thin.ID, TargetRscName: "onfile", NodeName: "n1", StorPoolMap: map[string]string{"thin": "pool"}})
		awaitDisks(t, c, "onfile", map[string]string{"n1": up})
		reading(t, c, "onfile", "by lvm", "n1")
		if thin.BasedOnID == "" {
			t.Error("the second backup rests on nothing")
		}
	})
}

// TestBackupOfZFS: volumes of ZFS are backed up, also what has changed alone, and restored on a
// node that has none of them. Nothing but the volumes is left in the pools.
func TestBackupOfZFS(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := onZFS(t)
		defer c.Close()
		full := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		put(t, c, "n3", "later")
		inc := backUp(t, c, v1.BackupCreate{RscName: "aa"})
		if !full.Success || !inc.Success || inc.BasedOnID != full.ID+".meta" {
			t.Fatalf("full %+v\nincremental %+v", full, inc)
		}
		for name, id := range map[string]string{"old": full.ID, "new": inc.ID} {
			c.Must("POST", backups+"/restore", v1.BackupRestore{LastBackup: id, TargetRscName: name, NodeName: "n3"})
		}
		awaitDisks(t, c, "old", map[string]string{"n3": up})
		awaitDisks(t, c, "new", map[string]string{"n3": up})
		reading(t, c, "old", "before", "n3")
		reading(t, c, "new", "later", "n3")
		time.Sleep(time.Minute)
		for _, name := range []string{"old", "new"} {
			c.Must("DELETE", "/v1/resource-definitions/"+name, nil)
		}
		time.Sleep(time.Hour)
		zpoolIsEmpty(t, c)
	})
}

// onZFS is withRemote with the data in ZFS pools.
func onZFS(t *testing.T) *Cluster {
	t.Helper()
	c := New(t, testLog(t))
	c.Rescan = time.Minute
	fill(c, 3)
	for _, n := range []string{"n1", "n2", "n3"} {
		m := c.Node(n).Machine
		m.AddDisk("/dev/vdc", "c", 1<<30)
		if err := simhost.NewZFS(m).AddPool("tank", "/dev/vdc"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{StoragePoolName: "tank", ProviderKind: v1.ProviderKindZfsThin, Props: map[string]string{"StorDriver/StorPoolName": "tank"}})
	}
	for _, n := range []string{"n1", "n2", "n3"} {
		c.Must("PUT", "/v1/nodes/"+n+"/reconnect", nil)
	}
	time.Sleep(time.Minute)
	bucket(c)
	defined(c, "aa", nil)
	for _, n := range []string{"n1", "n2"} {
		c.Must("POST", "/v1/resource-definitions/aa/resources", []v1.ResourceCreate{onPool(n, "tank")})
	}
	awaitDisks(t, c, "aa", map[string]string{"n1": up, "n2": up, "n3": "Diskless"})
	put(t, c, "n3", "before")
	return c
}

func zpoolIsEmpty(t *testing.T, c *Cluster) {
	t.Helper()
	left, err := c.Node("n3").Machine.Run(t.Context(), hostio.Command("zfs", "list", "-H", "-r", "-d", "2", "-t", "volume,snapshot", "-o", "name", "tank"))
	if err != nil || len(left.Stdout) > 0 {
		t.Errorf("left in the pool: %s, %v", left.Stdout, err)
	}
}
