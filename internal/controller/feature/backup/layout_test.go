package backup_test

import (
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestRestoreMakesRoomForDRBD restores backups whose data fills their storage into a resource with internal DRBD
// metadata, and one whose pool has rounded it up into a resource with an exact size.
func TestRestoreMakesRoomForDRBD(t *testing.T) {
	drbd := []v1.LayerType{v1.LayerTypeDrbd, v1.LayerTypeStorage}
	external := map[string]string{"StorPoolNameDrbdMeta": clustertest.PairPool}
	for name, tt := range map[string]struct {
		layers                   []v1.LayerType
		sourceProps, targetProps map[string]string
	}{
		"external metadata": {layers: drbd, sourceProps: external},
		"no DRBD":           {layers: drbd[1:]},
		"exact size":        {layers: drbd, targetProps: map[string]string{"DrbdOptions/ExactSize": "true"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := clustertest.WithDRBD(t, 2)
				defer c.Close()
				c.CreatePair(v1.ProviderKindLvmThin, nil)
				c.CreateS3Remote()
				c.DefineResource("source", tt.sourceProps)
				disk := clustertest.ReplicaRequest("n1", clustertest.PairPool)
				disk.LayerList = tt.layers
				c.Must("POST", "/v1/resource-definitions/source/resources/n1", disk)
				b := c.BackUp(v1.BackupCreate{RscName: "source"})
				c.Must("POST", "/v1/resource-definitions", v1.ResourceDefinitionCreate{
					ResourceDefinition: &v1.ResourceDefinition{Name: "target", Props: tt.targetProps,
						LayerData: []v1.ResourceDefinitionLayer{{Type: drbd[0]}, {Type: drbd[1]}}}})
				c.Must("POST", clustertest.BackupsPath+"/restore",
					v1.BackupRestore{LastBackup: b.ID, TargetRscName: "target", NodeName: "n1"})
				time.Sleep(5 * time.Minute) // simulated time
				m := c.Node("n1").Machine
				got, want := m.DeviceSize(c.DevicePath("target", "n1")), m.DeviceSize(c.DevicePath("source", "n1"))
				if got < want || want <= 0 {
					t.Errorf("the target has %d bytes, but its source has %d", got, want)
				}
			})
		})
	}
}
