package backup_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
	"github.com/holdfast-storage/holdfast/test/tools"
)

// clusterWithSchedule returns a cluster whose resources get a full backup every ten minutes and an
// incremental backup every five.
func clusterWithSchedule(t *testing.T, s v1.Schedule) *clustertest.Cluster {
	t.Helper()
	c := clustertest.NewBackupFixture(t)
	s.ScheduleName, s.FullCron, s.IncCron = "often", "*/10 * * * *", "*/5 * * * *"
	c.Must("POST", "/v1/schedules", s)
	c.Must("PUT", "/v1/remotes/s3r/backups/schedule/often/enable", v1.BackupSchedule{})
	return c
}

func backupsOf(c *clustertest.Cluster, resource string) []v1.Backup {
	var out []v1.Backup
	for _, b := range cluster.Get[v1.BackupList](c, clustertest.BackupsPath+"?rsc_name="+resource).Linstor {
		out = append(out, b)
	}
	slices.SortFunc(out, func(a, b v1.Backup) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// TestScheduledBackups checks that backups are taken when they are due, that old full backups are deleted
// together with their incrementals, and that the setting closest to the resource takes precedence.
func TestScheduledBackups(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	synctest.Test(t, func(t *testing.T) {
		two := int32(2)
		c := clusterWithSchedule(t, v1.Schedule{KeepRemote: &two, KeepLocal: &two})
		defer c.Close()
		c.Must("PUT", "/v1/remotes/s3r/backups/schedule/often/disable", v1.BackupSchedule{RscName: "bb"})
		time.Sleep(46 * time.Minute)
		got := backupsOf(c, "aa")
		var incremental []bool
		for _, b := range got {
			incremental = append(incremental, b.BasedOnID != "")
			if !b.Success || !b.Restorable {
				t.Errorf("backup %+v", b)
			}
		}
		if !slices.Equal(incremental, []bool{false, true, false, true}) {
			t.Errorf("incremental flags = %v: %+v", incremental, got)
		}
		if n := len(cluster.Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources=aa")); n != 4 {
			t.Errorf("%d snapshots are kept, want 4", n)
		}
		if unexpected := backupsOf(c, "bb"); len(unexpected) != 0 {
			t.Errorf("bb was backed up although its schedule is disabled: %+v", unexpected)
		}
		plan := cluster.Get[v1.ScheduledRscsList](c, "/v1/view/schedules-by-resource?active-only=true").Data
		onlyAA := len(plan) == 1 && plan[0].RscName == "aa"
		if !onlyAA || plan[0].LastSnapTime <= 0 || plan[0].NextExecTime <= time.Now().UnixMilli() {
			t.Errorf("plan = %+v", plan)
		}
		l := cluster.Get[v1.ScheduleDetailsList](c, "/v1/view/schedules-by-resource/bb").Data
		offForResource := len(l) == 1 && l[0].RscDfn != nil && !*l[0].RscDfn
		onForController := len(l) == 1 && l[0].Ctrl != nil && *l[0].Ctrl
		if !offForResource || !onForController || l[0].RscGrp != nil {
			t.Errorf("levels = %+v", l)
		}
		c.Must("DELETE", "/v1/schedules/often", nil)
		time.Sleep(time.Hour)
		if n := len(backupsOf(c, "aa")); n != len(got) {
			t.Errorf("got %d backups after the schedule was deleted, want %d", n, len(got))
		}
	})
}

// TestFiftyDueAtOnce checks that fifty resources that are due in the same minute are all backed up, with
// limited concurrency on each node.
func TestFiftyDueAtOnce(t *testing.T) {
	tools.SkipIfShort(t, "backs up fifty resources")
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		for i := range 50 {
			c.Must("POST", "/v1/resource-groups/DfltRscGrp/spawn", v1.ResourceGroupSpawn{
				ResourceDefinitionName: fmt.Sprintf("many%02d", i),
				VolumeSizes:            []int64{4096},
			})
		}
		c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "hourly", FullCron: "0 * * * *"})
		c.Must("PUT", "/v1/remotes/s3r/backups/schedule/hourly/enable", v1.BackupSchedule{})
		peak := 0
		for range 90 {
			time.Sleep(time.Minute)
			perNode := map[string]int{}
			for tr := range c.World().Transfers.All {
				if tr.Phase == model.TransferRunning {
					perNode[tr.Node]++
					peak = max(peak, perNode[tr.Node])
				}
			}
		}
		if peak > 3 {
			t.Errorf("a node ran %d backups concurrently, want at most 3", peak)
		}
		succeeded := map[string]bool{}
		for _, b := range cluster.Get[v1.BackupList](c, clustertest.BackupsPath).Linstor {
			succeeded[b.OriginRsc] = b.Success
		}
		for i := range 50 {
			if name := fmt.Sprintf("many%02d", i); !succeeded[name] {
				t.Errorf("%s has no backup", name)
			}
		}
	})
}

// TestScheduledRetry checks that a failed backup is retried as often as the schedule allows, and that a
// controller catches up on the backups that it missed while it was down.
func TestScheduledRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := int32(1)
		c := clusterWithSchedule(t, v1.Schedule{OnFailure: "RETRY", MaxRetries: &one})
		defer c.Close()
		time.Sleep(11 * time.Minute)
		before := len(backupsOf(c, "aa"))
		var attempts atomic.Int64
		c.Bucket.Fail(func(op, key string) error {
			if op == "CreateUpload" && strings.HasPrefix(key, "aa") {
				attempts.Add(1)
				return permanentError{shippingtest.ErrConnectionLost}
			}
			return nil
		})
		time.Sleep(8 * time.Minute)
		if n := attempts.Load(); n != 2 {
			t.Errorf("got %d attempts, want 2", n)
		}
		c.Bucket.Fail(nil)
		c.StopController()
		time.Sleep(30 * time.Minute)
		c.StartController()
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		time.Sleep(time.Minute)
		if n := len(backupsOf(c, "aa")); n <= before {
			t.Errorf("got %d backups, want more than the %d from before the controller was down", n, before)
		}
	})
}

func TestSchedulesRetryIndependently(t *testing.T) {
	tools.SkipIfShort(t, "it takes seconds")
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		for _, name := range []string{"first", "second"} {
			c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: name, FullCron: "0 1 * * *", OnFailure: "RETRY"})
			c.Must("PUT", "/v1/remotes/s3r/backups/schedule/"+name+"/enable", v1.BackupSchedule{RscName: "aa"})
		}
		recovery := time.Now().Truncate(24 * time.Hour).Add(time.Hour + 30*time.Second)
		c.Bucket.Fail(func(op, _ string) error {
			if op == "CreateUpload" && time.Now().Before(recovery) {
				return permanentError{shippingtest.ErrConnectionLost}
			}
			return nil
		})
		time.Sleep(2 * time.Hour)
		if got := backupsOf(c, "aa"); len(got) != 2 || !got[0].Success || !got[1].Success {
			t.Errorf("backups = %+v, want one of each schedule", got)
		}
	})
}

func TestStalledBackupRaisesAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const key = "BackupShipping/MaxConcurrentBackupsPerNode"
		c := clusterWithSchedule(t, v1.Schedule{})
		defer c.Close()
		c.Must("POST", "/v1/controller/properties",
			v1.ControllerPropsModify{OverrideProps: map[string]string{key: "0"}})
		time.Sleep(11 * time.Minute)
		if alert, _ := c.AlertAbout("No node can send"); !strings.Contains(alert.Cause, key) {
			t.Errorf("alert = %+v", alert)
		}
		c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{DeleteProps: []string{key}})
		time.Sleep(time.Minute)
		c.ExpectAlerts()
	})
}

func TestDeletingABackupSparesARollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		b := c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.WriteData("n3", "after")
		// The nodes go offline after the stop, because the rollback fails if they could still write.
		hasStopped := func() bool {
			d, _ := c.World().Definitions.Get("aa")
			return d.Rollback != nil && !d.Rollback.Stopping
		}
		for _, node := range []string{"n1", "n2"} {
			c.Node(node).Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
				if hasStopped() && p.Op == simhost.OpRun && !p.After {
					return simhost.Fault{Kind: simhost.Fail, Exit: 1}
				}
				return simhost.Fault{}
			}))
		}
		c.Must("POST", "/v1/resource-definitions/aa/snapshot-rollback/"+b.OriginSnap+"?wait=false", nil)
		clustertest.Await(t, "the replicas have stopped", hasStopped)
		for _, node := range []string{"n1", "n2"} {
			c.Node(node).Disconnect()
			c.Node(node).Machine.SetFaults(nil)
		}
		time.Sleep(time.Minute)
		c.Must("DELETE", clustertest.BackupsPath+"?id="+b.ID, nil)
		time.Sleep(time.Minute)
		c.Node("n1").AllowConnections()
		c.Node("n2").AllowConnections()
		time.Sleep(5 * time.Minute)
		c.ExpectData("aa", "before", "n1", "n2")
	})
}

// permanentError is an error that retrying does not fix.
type permanentError struct{ error }

func (permanentError) Is(target error) bool { return target == shipping.ErrPermanent }

func TestRemoteOfAScheduleIsNotDeleted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clusterWithSchedule(t, v1.Schedule{})
		defer c.Close()
		c.ExpectRejected("DELETE", "/v1/remotes?remote_name=S3R", nil, "backup schedule delete s3r often")
		// Earlier versions have allowed it.
		if _, err := c.Controller().Engine().Do(t.Context(), "test", func(tx *model.Tx) error {
			tx.DeleteRemote("s3r")
			return nil
		}); err != nil {
			t.Fatal(err)
		}
		time.Sleep(11 * time.Minute)
		if _, found := c.AlertAbout("failed"); !found {
			t.Error("the missing backups raise no alert")
		}
	})
}

func TestSilentRemoteDelaysNoSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		silence := make(chan struct{})
		defer close(silence)
		c.Bucket.Fail(func(string, string) error { <-silence; return nil })
		c.Must("POST", "/v1/schedules",
			v1.Schedule{ScheduleName: "tests", FullCron: "0 0 1 6 *", RestoreTestCron: "* * * * *"})
		c.Must("PUT", "/v1/remotes/s3r/backups/schedule/tests/enable", v1.BackupSchedule{})
		time.Sleep(2 * time.Minute)
		c.Must("PUT", "/v1/resource-definitions/aa",
			v1.ResourceDefinitionModify{OverrideProps: map[string]string{"AutoSnapshot/RunEvery": "1"}})
		time.Sleep(5 * time.Minute)
		if got := cluster.Get[[]v1.Snapshot](c, "/v1/resource-definitions/aa/snapshots"); len(got) < 4 {
			t.Errorf("%d snapshots were taken in five minutes", len(got))
		}
	})
}

func TestSilentRemoteDelaysNoOtherBackup(t *testing.T) {
	// The remote falls silent before the upload, during it, or after it.
	for _, object := range []string{"", "_00000_", ".meta"} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.NewBackupFixture(t)
			defer c.Close()
			c.Must("POST", "/v1/remotes/s3", v1.S3Remote{RemoteName: "silent", Endpoint: "http://other", Bucket: "b",
				Region: "r", AccessKey: "a", SecretKey: "s"})
			c.Must("POST", "/v1/controller/properties", v1.ControllerPropsModify{
				OverrideProps: map[string]string{backingup.KeyMaxTransfers: "0"}})
			c.Must("PUT", "/v1/nodes/n1",
				v1.NodeModify{OverrideProps: map[string]string{backingup.KeyMaxTransfers: "1"}})
			silence := make(chan struct{})
			defer close(silence)
			var isWaiting atomic.Bool
			c.Bucket.Fail(func(op, key string) error {
				if !strings.EqualFold(op, "list") && strings.Contains(key, "bb_") && strings.Contains(key, object) {
					isWaiting.Store(true)
					<-silence
				}
				return nil
			})
			c.Must("POST", "/v1/remotes/silent/backups", v1.BackupCreate{RscName: "bb"})
			clustertest.Await(t, "a request for "+object, isWaiting.Load)
			start := time.Now()
			if b := c.BackUp(v1.BackupCreate{RscName: "aa"}); !b.Success || time.Since(start) > 30*time.Second {
				t.Errorf("silent at %q: after %s, got %+v", object, time.Since(start), b)
			}
		})
	}
}

func TestBackupThatWaitsForThePreviousOneIsAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		silence := make(chan struct{})
		answer := sync.OnceFunc(func() { close(silence) })
		defer answer()
		c.Bucket.Fail(func(_, key string) error {
			if strings.Contains(key, "_00000_") {
				<-silence
			}
			return nil
		})
		c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "often", FullCron: "* * * * *"})
		c.Must("PUT", "/v1/remotes/s3r/backups/schedule/often/enable", v1.BackupSchedule{RscName: "aa"})
		time.Sleep(14 * time.Minute)
		const message = "backup of schedule often to remote s3r is overdue"
		if alert, _ := c.AlertAbout(message); !strings.Contains(alert.Cause, "previous backup has not ended") {
			t.Errorf("the alert is %+v", alert)
		}
		if got := cluster.Get[[]v1.Snapshot](c, "/v1/resource-definitions/aa/snapshots"); len(got) != 1 {
			t.Errorf("%d backups have started, want one", len(got))
		}
		answer()
		time.Sleep(5 * time.Minute)
		if alert, exists := c.AlertAbout(message); exists {
			t.Errorf("the alert remains: %+v", alert)
		}
	})
}

func TestBackupsThatNeverRunAreAnAlert(t *testing.T) {
	for key, value := range map[string]string{"SnapshotShipping/RunEvery": "1", "Schedule/s3r/gone/Enabled": "True"} {
		synctest.Test(t, func(t *testing.T) {
			c := clustertest.NewBackupFixture(t)
			defer c.Close()
			_, err := c.Controller().Engine().Do(t.Context(), "test", func(tx *model.Tx) error {
				d, _ := tx.Definitions.Get("aa")
				next := *d
				next.Props = maps.Clone(d.Props)
				next.Props[key] = value
				tx.PutDefinition(&next)
				return nil
			})
			if _, ok := c.AlertAbout("never run"); err != nil || !ok {
				t.Errorf("%s raises no alert (%v)", key, err)
			}
		})
	}
}
