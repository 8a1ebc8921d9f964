package backup_test

import (
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func TestMayBeDamaged(t *testing.T) {
	damageFoundAt := time.Unix(100, 0)
	tx := model.NewWorld().Begin(model.Env{})
	tx.PutRemote(&model.Remote{
		Name:   "s3",
		Damage: []model.Damage{{Backup: "full", Resource: "db", Since: damageFoundAt}},
	})
	before, after := damageFoundAt.Add(-time.Second), damageFoundAt.Add(time.Second)
	for name, tc := range map[string]struct {
		backup model.Transfer
		want   bool
	}{
		"the damaged backup": {model.Transfer{Definition: "db", Backup: "full", Requested: before}, true},
		"an earlier incremental": {model.Transfer{
			Definition: "db",
			Backup:     "b",
			BaseBackup: "a",
			Requested:  before,
		}, true},
		"a later incremental": {model.Transfer{
			Definition: "db",
			Backup:     "b",
			BaseBackup: "a",
			Requested:  after,
		}, false},
		"another full backup": {model.Transfer{Definition: "db", Backup: "b", Requested: before}, false},
		"another resource": {model.Transfer{
			Definition: "web",
			Backup:     "b",
			BaseBackup: "a",
			Requested:  before,
		}, false},
	} {
		tc.backup.Remote = "s3"
		if got := backingup.MayBeDamaged(tx.World, &tc.backup); got != tc.want {
			t.Errorf("%s: got %t, want %t", name, got, tc.want)
		}
	}
}
