package storage_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestBitmapBlockSize checks that all disks that receive a volume's data get its bitmap block size, whatever the
// properties request by then.
func TestBitmapBlockSize(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 2)
		t.Cleanup(c.Close)
		for _, node := range []string{"n1", "n2"} {
			n := c.Node(node)
			n.Stop()
			n.DRBD.Utils = "9.33.0"
			n.Start(c.Logger())
		}
		time.Sleep(time.Minute) // simulated time
		expect := func(node, path string, body any) {
			t.Helper()
			c.Node(node).Machine.ForgetCommands()
			if status, response := c.Call("POST", path, body); status >= 300 {
				t.Fatalf("%s: %s", path, response)
			}
			time.Sleep(time.Minute) // simulated time
			if got := strings.Join(mutatingCommands(c.Node(node)), "\n"); !strings.Contains(got, "block-size 65536") {
				t.Errorf("%s: %s ran\n%s", path, node, got)
			}
		}
		const key, aa = "BitmapBlockSizeNewResource", "/v1/resource-definitions/aa"
		c.DefineResource("aa", map[string]string{key: "64"})
		expect("n1", aa+"/resources", []v1.ResourceCreate{clustertest.ReplicaRequest("n1", "pool")})
		c.Must("PUT", aa, v1.ResourceDefinitionModify{OverrideProps: map[string]string{key: "8"}})
		expect("n2", aa+"/resources", []v1.ResourceCreate{clustertest.ReplicaRequest("n2", "pool")})
		c.WriteData("n1", "data")
		c.Must("POST", aa+"/snapshots", map[string]string{"name": "snap"})
		expect("n1", aa+"/snapshot-restore-resource/snap", c.NewRestoreTarget("restored"))
		expect("n1", aa+"/clone", map[string]string{"name": "cloned"})
		c.CreateS3Remote()
		c.BackUp(v1.BackupCreate{RscName: "aa"})
		expect("n1", clustertest.BackupsPath+"/restore",
			v1.BackupRestore{SrcRscName: "aa", TargetRscName: "fetched", NodeName: "n1"})
		expect("n1", aa+"/snapshot-rollback/snap", nil)
		for _, name := range []string{"aa", "restored", "cloned", "fetched"} {
			c.ExpectData(name, "data", "n1")
		}
	})
}
