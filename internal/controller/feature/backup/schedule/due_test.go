package schedule

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestBackupIsDueAfterClockCorrection(t *testing.T) {
	now := time.Date(2027, 3, 2, 12, 0, 0, 0, time.UTC)
	b := binding{remote: "bucket", schedule: "nightly"}
	for ahead, wantDue := range map[time.Duration]bool{-time.Hour: false, time.Minute: false, 1000 * time.Hour: true} {
		tx := model.NewWorld().Begin(model.Env{})
		d := &model.Definition{Name: "data", Props: map[string]string{
			b.key(keyEnabled): "True", b.key(keyLastBackupTime): formatMillis(now.Add(ahead)),
		}}
		tx.PutDefinition(d)
		tx.PutResource(&model.Resource{Definition: "data", Node: "n1"})
		tx.PutRemote(&model.Remote{Name: "bucket"})
		tx.PutSchedule(&model.Schedule{Name: "nightly", FullCron: "0 3 * * *"})
		runs := NextBackups(tx.World, d, now, now)
		if len(runs) != 1 || runs[0].At.Before(now) != wantDue {
			t.Errorf("last run %s ahead: next runs are %+v, want due: %v", ahead, runs, wantDue)
		}
	}
}
