package snapshot_test

import (
	"testing"
	"testing/synctest"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

func TestRollbackKeepsThePassphrase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const path = "/v1/resource-definitions/web"
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		change := func(passphrase string) {
			c.Must("PUT", path+"/volume-definitions/0/encryption-passphrase",
				v1.VolumeDefinitionModifyPassphrase{NewPassphrase: passphrase})
		}
		change("leaked")
		c.WriteData("n1", "old")
		c.Must("POST", path+"/snapshots", v1.Snapshot{Name: "snap"})
		change("fresh")
		c.WriteData("n1", "new")
		c.Must("POST", path+"/snapshot-rollback/snap", nil)
		for _, node := range []string{"n1", "n2"} {
			c.Reboot(node)
			c.ExpectReads("old", node)
			st, _ := c.World().ResourceStatus.Get("web", node)
			layers := st.Volumes[0].Layers
			for passphrase, want := range map[string]bool{"leaked": false, "fresh": true} {
				_, err := hostio.RunChecked(t.Context(), c.Node(node).Machine, hostio.Cmd{Stdin: []byte(passphrase),
					Argv: []string{"cryptsetup", "open", "--test-passphrase", "--key-file", "-",
						layers[len(layers)-1].DevicePath}})
				if (err == nil) != want {
					t.Errorf("opening the disk on %s with %q returned %v", node, passphrase, err)
				}
			}
		}
	})
}
