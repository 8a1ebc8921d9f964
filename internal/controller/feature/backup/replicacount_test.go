package backup_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestRestoreKeepsReplicaCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/aa",
			v1.ResourceDefinitionModify{ResourceGroup: "two", ReplicaCount: new(int32(1))})
		time.Sleep(time.Minute) // simulated time
		b := c.BackUp(v1.BackupCreate{RscName: "aa"})
		c.Must("POST", clustertest.BackupsPath+"/restore",
			v1.BackupRestore{LastBackup: b.ID, TargetRscName: "restored", NodeName: "n3"})
		time.Sleep(time.Minute) // simulated time
		if v := cluster.Get[v1.VolumeSummary](c, "/v1/volumes/restored"); v.DesiredReplicas != 1 {
			t.Errorf("restored volume = %+v, want one desired replica", v)
		}
	})
}
