package lifecycle_test

import (
	"strings"
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestIgnoredParametersAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewBackupFixture(t)
		defer c.Close()
		c.Must("POST", "/v1/resource-groups",
			v1.ResourceGroup{Name: "fast", SelectFilter: &v1.AutoSelectFilter{StoragePoolList: []string{"ssd"}}})
		b := c.BackUp(v1.BackupCreate{RscName: "aa"})
		const otherPool = "although resource group 'fast' specifies 'ssd'"
		const noEffect = "It has no effect"
		ignored := map[string]string{"Cache/FlushTimeout": "1000"}
		for _, call := range []struct {
			path string
			body any
			want string
		}{
			{"/v1/resource-definitions/aa/clone",
				v1.ResourceDefinitionCloneRequest{Name: "cc", ResourceGroup: "fast"}, otherPool},
			{clustertest.BackupsPath + "/restore", v1.BackupRestore{
				LastBackup:    b.ID,
				TargetRscName: "dd",
				NodeName:      "n3",
				DstRscGrp:     "fast",
			}, otherPool},
			{clustertest.BackupsPath + "/restore", v1.BackupRestore{
				LastBackup:    b.ID,
				TargetRscName: "bb",
				NodeName:      "n3",
				DstRscGrp:     "fast",
				DownloadOnly:  true,
			}, "'dst_rsc_grp' has no effect"},
			{clustertest.BackupsPath + "/restore?dry_run=true",
				v1.BackupRestore{LastBackup: b.ID, TargetRscName: "ee", NodeName: "n3", ForceMvRscGrp: true},
				"'force_mv_rsc_grp' has no effect"},
			{"/v1/controller/properties", v1.ControllerPropsModify{OverrideProps: ignored}, noEffect},
			{"/v1/resource-groups", v1.ResourceGroup{Name: "gg", Props: ignored}, noEffect},
			{"/v1/resource-definitions", v1.ResourceDefinitionCreate{
				ResourceDefinition: &v1.ResourceDefinition{Name: "ff", Props: ignored}}, noEffect},
			{"/v1/resource-definitions/ff/volume-definitions", v1.VolumeDefinitionCreate{
				VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 4096, Props: ignored}}, noEffect},
			{"/v1/resource-definitions/aa/clone",
				v1.ResourceDefinitionCloneRequest{Name: "hh", OverrideProps: ignored}, noEffect},
			{"/v1/resource-definitions/aa/snapshots", v1.Snapshot{Name: "s1"}, "s1"},
			{"/v1/resource-definitions/aa/snapshot-rollback/s1", v1.SnapshotRollback{ZfsRollbackStrategy: "clone"},
				"'zfs_rollback_strategy' has no effect"},
		} {
			if _, body := c.Call("POST", call.path, call.body); !strings.Contains(string(body), call.want) {
				t.Errorf("%s returned %s, want %q", call.path, body, call.want)
			}
		}
	})
}
