package backup_test

import (
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// TestBackupAndRestore restores a full and an incremental backup on another node and checks that each
// contains the data from the time it was taken.
func TestBackupAndRestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		full := c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.WriteData("n3", "later")
		inc := c.BackUp(v1.BackupCreate{RscName: "aa"})
		succeeded := full.Success && inc.Success
		chained := full.BasedOnID == "" && inc.BasedOnID == full.ID+".meta"
		if !succeeded || !chained || !inc.Restorable {
			t.Fatalf("full %+v\nincremental %+v", full, inc)
		}
		for name, id := range map[string]string{"old": full.ID, "new": inc.ID} {
			c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
				LastBackup:    id,
				TargetRscName: name,
				NodeName:      "n3",
			})
		}
		awaitRestored(t, c, "old", "n3")
		awaitRestored(t, c, "new", "n3")
		c.ExpectData("old", "before", "n3")
		c.ExpectData("new", "later", "n3")
		time.Sleep(time.Minute)
		if left := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources=old&resources=new"); len(left) != 0 {
			t.Errorf("leftover snapshots: %+v", left)
		}
		infoRequest := v1.BackupInfoRequest{SrcRscName: "aa", NodeName: "n1"}
		info := callJSON[v1.BackupInfo](t, c, "POST", clustertest.BackupsPath+"/info", infoRequest)
		if info.Count != 2 || info.Latest != inc.ID || len(info.Storpools) != 1 {
			t.Errorf("info = %+v", info)
		}

		if status, resp := c.Call("DELETE", clustertest.BackupsPath+"?id="+full.ID, nil); status < 400 ||
			!strings.Contains(string(resp), "is an incremental of it") {
			t.Errorf("deleting the base backup returned %d %s", status, resp)
		}
		c.Must("DELETE", clustertest.BackupsPath+"?all=true&dryrun=true", nil)
		if n := len(c.Bucket.Keys()); n != 4 {
			t.Errorf("%d objects after a dry run: %v", n, c.Bucket.Keys())
		}
		c.Must("DELETE", clustertest.BackupsPath+"?cascading=true&id="+full.ID, nil)
		if left := c.Bucket.Keys(); len(left) != 0 {
			t.Errorf("leftover objects in the bucket: %v", left)
		}
		if again := c.BackUp(v1.BackupCreate{RscName: "aa"}); again.BasedOnID != "" || !again.Success {
			t.Errorf("backup after the deletion = %+v, want a successful full backup", again)
		}
	})
}

// TestBackupAborted checks that an aborted backup leaves no snapshots, uploads or objects behind.
func TestBackupAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		stuck := make(chan struct{})
		c.Bucket.Fail(func(op, _ string) error {
			if op == "PutPart" {
				<-stuck
			}
			return nil
		})
		snap := c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
		time.Sleep(5 * time.Second)
		if status, resp := c.Call("DELETE", "/v1/resource-definitions/aa/snapshots/"+snap, nil); status < 400 {
			t.Errorf("a snapshot was deleted while it was being shipped: %s", resp)
		}
		c.Must("POST", clustertest.BackupsPath+"/abort", v1.BackupAbort{RscName: "aa"})
		close(stuck)
		if b := c.AwaitBackup(snap); b.Success || b.FailMessages == "" {
			t.Errorf("aborted backup = %+v", b)
		}
		time.Sleep(time.Minute)
		if snaps := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots"); len(snaps) != 0 ||
			c.Bucket.UploadCount() != 0 ||
			len(c.Bucket.Keys()) != 0 {
			t.Errorf("leftovers: snapshots %+v, %d uploads, objects %v", snaps, c.Bucket.UploadCount(), c.Bucket.Keys())
		}
		if b := c.BackUp(v1.BackupCreate{RscName: "aa"}); !b.Success {
			t.Errorf("next backup = %+v", b)
		}
	})
}

// TestBackupSurvivesRestarts checks that a backup completes although the controller and the satellites are
// restarted while it runs.
func TestBackupSurvivesRestarts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.Bucket.Fail(func(op, _ string) error {
			if op == "CompleteUpload" {
				return errors.New("no route to host")
			}
			return nil
		})
		snap := c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
		time.Sleep(5 * time.Second)
		c.StopController()
		for _, n := range []string{"n1", "n2"} {
			c.Node(n).Stop()
			c.Node(n).Start(c.Logger())
		}
		c.Bucket.Fail(nil)
		c.StartController()
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		if b := c.AwaitBackup(snap); !b.Success {
			t.Errorf("backup after the restarts = %+v", b)
		}
		if n := c.Bucket.UploadCount(); n != 0 {
			t.Errorf("%d leftover uploads", n)
		}
	})
}

// TestTwentyBackupsAtOnce checks that backups that are requested at the same time all complete.
func TestTwentyBackupsAtOnce(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		var names []string
		for i := range 20 {
			name := "many" + string(rune('a'+i))
			names = append(names, name)
			c.DefineResource(name, nil)
			c.Must("POST", "/v1/resource-definitions/"+name+"/resources",
				[]v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
		}
		for _, n := range names {
			awaitRestored(t, c, n, "n1")
			c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: n})
		}
		time.Sleep(5 * time.Minute)
		got := cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor
		succeeded := slices.Collect(func(yield func(string) bool) {
			for _, b := range got {
				if b.Success && !yield(b.OriginRsc) {
					return
				}
			}
		})
		if len(succeeded) != len(names) {
			t.Errorf("%d of %d backups succeeded: %+v", len(succeeded), len(names), got)
		}
	})
}

// callJSON sends a request whose response is not a list of return codes, and decodes the response into a T.
func callJSON[T any](t *testing.T, c *clustertest.Cluster, method, path string, body any) T {
	t.Helper()
	var out T
	status, data := c.Call(method, path, body)
	if status >= 400 || json.Unmarshal(data, &out) != nil {
		t.Fatalf("%s %s returned %d: %s", method, path, status, data)
	}
	return out
}

// TestBackupVerification verifies a backup by reading it back and by a scheduled restore test. Corruption
// must raise an alert in the cluster status.
func TestBackupVerification(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		b := c.BackUp(v1.BackupCreate{RscName: "aa"})
		verification := func() *v1.BackupVerification {
			return cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor[b.ID].Verification
		}
		c.Must("POST", clustertest.BackupsPath+"/verify", v1.BackupVerify{RscName: "aa"})
		time.Sleep(10 * time.Second)
		if p := verification(); p == nil || p.Problem != "" || p.Restored {
			t.Errorf("verification after reading back = %+v", p)
		}
		c.Must("POST", "/v1/schedules", v1.Schedule{
			ScheduleName:    "trial",
			FullCron:        "0 0 1 1 *",
			RestoreTestCron: "*/10 * * * *",
		})
		c.Must("PUT", "/v1/remotes/s3r/backups/schedule/trial/enable", v1.BackupSchedule{RscName: "aa"})
		time.Sleep(11 * time.Minute)
		if p := verification(); p == nil || p.Problem != "" || !p.Restored {
			t.Errorf("verification after the restore test = %+v", p)
		}
		if snaps := cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources=aa"); len(snaps) != 1 {
			t.Errorf("snapshots: %+v", snaps)
		}
		key := b.Vlms[0].S3.Key
		data := c.Bucket.Object(key)
		data[len(data)/2] ^= 1
		c.Bucket.Set(key, data)
		c.Must("POST", clustertest.BackupsPath+"/verify", v1.BackupVerify{RscName: "aa"})
		time.Sleep(10 * time.Second)
		if p := verification(); p == nil || p.Problem == "" {
			t.Errorf("verification of the corrupt backup = %+v", p)
		}
		if st := cluster.Get[v1.ClusterStatus](c, "/v1/status"); !slices.ContainsFunc(st.Alerts, func(n v1.Alert) bool {
			return n.Kind == v1.AlertBackup && n.Resource == "aa"
		}) {
			t.Errorf("no alert for the corrupt backup: %+v", st.Alerts)
		}
	})
}

// TestBackupOfLVM restores a backup of a file pool into an LVM thin pool, and the reverse.
func TestBackupOfLVM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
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
		c.Must("POST", "/v1/nodes/n3/storage-pools", v1.StoragePool{
			StoragePoolName: "thin",
			ProviderKind:    v1.ProviderKindLvmThin,
			Props:           map[string]string{model.KeyPoolBacking: "vg/thin"},
		})
		fileBackup := c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			LastBackup:    fileBackup.ID,
			TargetRscName: "onlvm",
			NodeName:      "n3",
			StorPoolMap:   map[string]string{"pool": "thin"},
		})
		c.AwaitDisks("onlvm", map[string]string{"n3": "UpToDate"})
		c.ExpectData("onlvm", "before", "n3")
		if err := m.WriteContent(c.DevicePath("onlvm", "n3"), simhost.KeyUserData, "by lvm"); err != nil {
			t.Fatal(err)
		}
		c.BackUp(v1.BackupCreate{RscName: "onlvm"})
		thinBackup := c.BackUp(v1.BackupCreate{RscName: "onlvm"})
		c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
			LastBackup:    thinBackup.ID,
			TargetRscName: "onfile",
			NodeName:      "n1",
			StorPoolMap:   map[string]string{"thin": "pool"},
		})
		c.AwaitDisks("onfile", map[string]string{"n1": "UpToDate"})
		c.ExpectData("onfile", "by lvm", "n1")
		if thinBackup.BasedOnID == "" {
			t.Error("the second backup is not incremental")
		}
	})
}

// TestBackupOfZFS takes full and incremental backups of ZFS volumes and restores them on a node that has no
// replica. Deleting the restored resources must leave the pool empty.
func TestBackupOfZFS(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	synctest.Test(t, func(t *testing.T) {
		c := zfsClusterWithRemote(t)
		defer c.Close()
		full := c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.WriteData("n3", "later")
		inc := c.BackUp(v1.BackupCreate{RscName: "aa"})
		if !full.Success || !inc.Success || inc.BasedOnID != full.ID+".meta" {
			t.Fatalf("full %+v\nincremental %+v", full, inc)
		}
		for name, id := range map[string]string{"old": full.ID, "new": inc.ID} {
			c.Must("POST", clustertest.BackupsPath+"/restore", v1.BackupRestore{
				LastBackup:    id,
				TargetRscName: name,
				NodeName:      "n3",
			})
		}
		awaitRestored(t, c, "old", "n3")
		awaitRestored(t, c, "new", "n3")
		c.ExpectData("old", "before", "n3")
		c.ExpectData("new", "later", "n3")
		time.Sleep(time.Minute)
		for _, name := range []string{"old", "new"} {
			c.Must("DELETE", "/v1/resource-definitions/"+name, nil)
		}
		time.Sleep(time.Hour)
		expectEmptyZpool(t, c)
	})
}

// zfsClusterWithRemote is like clustertest.NewBackupFixture, but stores the data in ZFS pools.
func zfsClusterWithRemote(t *testing.T) *clustertest.Cluster {
	t.Helper()
	c := clustertest.New(t)
	c.StartWithDRBD(3)
	for _, n := range []string{"n1", "n2", "n3"} {
		m := c.Node(n).Machine
		m.AddDisk("/dev/vdc", "c", 1<<30)
		if err := simhost.NewZFS(m).AddPool("tank", "/dev/vdc"); err != nil {
			t.Fatal(err)
		}
		c.Must("POST", "/v1/nodes/"+n+"/storage-pools", v1.StoragePool{
			StoragePoolName: "tank",
			ProviderKind:    v1.ProviderKindZfsThin,
			Props:           map[string]string{"StorDriver/StorPoolName": "tank"},
		})
	}
	for _, n := range []string{"n1", "n2", "n3"} {
		c.Must("PUT", "/v1/nodes/"+n+"/reconnect", nil)
	}
	time.Sleep(time.Minute)
	c.CreateS3Remote()
	c.DefineResource("aa", nil)
	for _, n := range []string{"n1", "n2"} {
		c.Must("POST", "/v1/resource-definitions/aa/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest(n, "tank")})
	}
	c.AwaitDisks("aa", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
	c.WriteData("n3", "before")
	return c
}

func expectEmptyZpool(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	for e := range c.World().Trash.All {
		c.Must("DELETE", "/v1/trash/"+e.ID, nil)
	}
	time.Sleep(5 * time.Minute) // simulated time
	left, err := c.Node("n3").Machine.Run(t.Context(),
		hostio.Command("zfs", "list", "-H", "-r", "-d", "2", "-t", "volume,snapshot", "-o", "name", "tank"))
	if err != nil || len(left.Stdout) > 0 {
		t.Errorf("leftover datasets in the pool: %s, %v", left.Stdout, err)
	}
}

// awaitRestored waits for the first replica of a restore. Further replicas follow within a second.
func awaitRestored(t *testing.T, c *clustertest.Cluster, resource, node string) {
	t.Helper()
	clustertest.Await(t, "the restore of "+resource, func() bool { return c.DiskStates(resource)[node] == "UpToDate" })
}

// An upload that has begun as an incremental must never get the manifest of a full backup.
func TestBaseLostDuringRestartOfController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		full := c.BackUp(v1.BackupCreate{RscName: "aa"})
		resume := make(chan struct{})
		var isUploading atomic.Bool
		c.Bucket.Fail(func(_, key string) error {
			if strings.Contains(key, "_00000_") {
				isUploading.Store(true)
				<-resume
			}
			return nil
		})
		snapshot := c.Must("POST", clustertest.BackupsPath, v1.BackupCreate{RscName: "aa"})[0].ObjRefs["Snapshot"]
		clustertest.Await(t, "the upload", isUploading.Load)
		c.StopController()
		if err := c.Bucket.Delete(t.Context(), full.ID+".meta"); err != nil {
			t.Error(err)
		}
		close(resume)
		c.StartController()
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		if b := c.AwaitBackup(snapshot); b.Success {
			t.Errorf("an incremental without its base is shown as successful: %+v", b)
		}
		if b := c.BackUp(v1.BackupCreate{RscName: "aa"}); !b.Success || b.BasedOnID != "" {
			t.Errorf("the next backup is %+v, want a full one", b)
		}
	})
}
