package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping/shippingtest"
)

// scheduled is a cluster whose resources are backed up every ten minutes, and every five what
// has changed.
func scheduled(t *testing.T, s v1.Schedule) *Cluster {
	t.Helper()
	c := withRemote(t)
	s.ScheduleName, s.FullCron, s.IncCron = "often", "*/10 * * * *", "*/5 * * * *"
	c.Must("POST", "/v1/schedules", s)
	c.Must("PUT", "/v1/remotes/s3r/backups/schedule/often/enable", v1.BackupSchedule{})
	return c
}

func backupsOf(c *Cluster, resource string) []v1.Backup {
	var out []v1.Backup
	for _, b := range Get[v1.BackupList](c, backups+"?rsc_name="+resource).Linstor {
		out = append(out, b)
	}
	slices.SortFunc(out, func(a, b v1.Backup) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// TestScheduledBackups: backups are made when they are due, and old ones go with all that
// rests on them; a level that is closer to the resource decides.
func TestScheduledBackups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		two := int32(2)
		c := scheduled(t, v1.Schedule{KeepRemote: &two, KeepLocal: &two})
		defer c.Close()
		c.Must("PUT", "/v1/remotes/s3r/backups/schedule/often/disable", v1.BackupSchedule{RscName: "bb"})
		time.Sleep(46 * time.Minute)
		got := backupsOf(c, "aa")
		var based []bool
		for _, b := range got {
			based = append(based, b.BasedOnID != "")
			if !b.Success || !b.Restorable {
				t.Errorf("backup %+v", b)
			}
		}
		if !slices.Equal(based, []bool{false, true, false, true}) {
			t.Errorf("incremental are %v: %+v", based, got)
		}
		if n := len(Get[[]v1.Snapshot](c, "/v1/view/snapshots?resources=aa")); n != 4 {
			t.Errorf("%d snapshots are kept", n)
		}
		if others := backupsOf(c, "bb"); len(others) != 0 {
			t.Errorf("bb is switched off: %+v", others)
		}
		plan := Get[v1.ScheduledRscsList](c, "/v1/view/schedules-by-resource?active-only=true").Data
		if len(plan) != 1 || plan[0].RscName != "aa" || plan[0].LastSnapTime <= 0 || plan[0].NextExecTime <= time.Now().UnixMilli() {
			t.Errorf("plan = %+v", plan)
		}
		if l := Get[v1.ScheduleDetailsList](c, "/v1/view/schedules-by-resource/bb").Data; len(l) != 1 || l[0].RscDfn == nil || *l[0].RscDfn || l[0].Ctrl == nil || !*l[0].Ctrl || l[0].RscGrp != nil {
			t.Errorf("levels = %+v", l)
		}
		c.Must("DELETE", "/v1/schedules/often", nil)
		time.Sleep(time.Hour)
		if n := len(backupsOf(c, "aa")); n != len(got) {
			t.Errorf("%d backups after the schedule was deleted, %d before", n, len(got))
		}
	})
}

// TestFiftyDueAtOnce: fifty resources that are due in the same minute are all backed up, a few at a
// time on each node.
func TestFiftyDueAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := withRemote(t)
		defer c.Close()
		for i := range 50 {
			c.Must("POST", "/v1/resource-groups/DfltRscGrp/spawn", v1.ResourceGroupSpawn{ResourceDefinitionName: fmt.Sprintf("many%02d", i), VolumeSizes: []int64{4096}})
		}
		c.Must("POST", "/v1/schedules", v1.Schedule{ScheduleName: "hourly", FullCron: "0 * * * *"})
		c.Must("PUT", "/v1/remotes/s3r/backups/schedule/hourly/enable", v1.BackupSchedule{})
		most := 0
		for range 90 {
			time.Sleep(time.Minute)
			on := map[string]int{}
			for tr := range c.World().Transfers.All {
				if tr.Phase == model.TransferRunning {
					on[tr.Node]++
					most = max(most, on[tr.Node])
				}
			}
		}
		if most > 3 {
			t.Errorf("a node worked on %d backups at a time", most)
		}
		good := map[string]bool{}
		for _, b := range Get[v1.BackupList](c, backups).Linstor {
			good[b.OriginRsc] = b.Success
		}
		for i := range 50 {
			if name := fmt.Sprintf("many%02d", i); !good[name] {
				t.Errorf("%s has no backup", name)
			}
		}
	})
}

// TestScheduledRetry: what has failed is made up for, as often as the schedule says; a controller
// that was away makes up for what it has missed.
func TestScheduledRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := int32(1)
		c := scheduled(t, v1.Schedule{OnFailure: "RETRY", MaxRetries: &one})
		defer c.Close()
		time.Sleep(11 * time.Minute)
		good := len(backupsOf(c, "aa"))
		broken, tries := true, 0
		c.Bucket.Fail(func(op, key string) error {
			if broken && op == "CreateUpload" && strings.HasPrefix(key, "aa") {
				tries++
				return lasting{shippingtest.ErrConnectionLost}
			}
			return nil
		})
		time.Sleep(8 * time.Minute)
		if tries != 2 {
			t.Errorf("%d tries, want the first and one more", tries)
		}
		broken = false
		c.StopController()
		time.Sleep(30 * time.Minute)
		c.StartController()
		c.Must("PATCH", "/v1/encryption/passphrase", "hush")
		time.Sleep(time.Minute)
		if n := len(backupsOf(c, "aa")); n <= good {
			t.Errorf("%d backups, %d before the controller was away", n, good)
		}
	})
}

// lasting is an error that trying again does not mend.
type lasting struct{ error }

func (lasting) Is(target error) bool { return target == shipping.ErrPermanent }
