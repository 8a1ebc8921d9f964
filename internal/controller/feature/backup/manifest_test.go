package backup_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/access"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/masterkey"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// TestMasterKeyForLinstor checks that the backup of an encrypted volume includes the master key, and that it
// uses LINSTOR's format only if the property requests that.
func TestMasterKeyForLinstor(t *testing.T) {
	for _, forLinstor := range []string{"", "True"} {
		tx := model.NewWorld().Begin(model.Env{Random: func(n int) []byte { return bytes.Repeat([]byte{7}, n) }})
		tx.SetController(&model.Controller{Props: map[string]string{"BackupShipping/MasterKeyForLinstor": forLinstor}})
		if err := access.ApplyConfiguredPassphrase(tx, "hush"); err != nil {
			t.Fatal(err)
		}
		tx.PutDefinition(&model.Definition{Name: "db"})
		tx.PutSnapshot(&model.SnapshotDefinition{
			Definition: "db",
			Name:       "s",
			Nodes: []model.SnapshotNode{{
				Node:  "n1",
				Stack: []v1.LayerType{v1.LayerTypeLuks, v1.LayerTypeStorage},
			}},
		})
		_, m := backup.BuildManifest(tx.World, &model.Transfer{
			Definition: "db",
			Snapshot:   "s",
			Node:       "n1",
			Backup:     "db_back_20270101_000000",
		}, link.ShipReport{}, time.Unix(0, 0))
		if m.LUKS == nil || (m.LUKS.Derivation == "") != (forLinstor != "") {
			t.Fatalf("property %q: LUKS = %+v", forLinstor, m.LUKS)
		}
		r := masterkey.Record{Hash: m.LUKS.Hash, Key: m.LUKS.Key, Salt: m.LUKS.Salt, Derivation: m.LUKS.Derivation}
		if _, err := masterkey.Unlock(r, "hush"); err != nil {
			t.Errorf("property %q: cannot unlock the master key: %v", forLinstor, err)
		}
	}
}
