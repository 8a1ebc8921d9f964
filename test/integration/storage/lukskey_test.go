package storage_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// encryptedStorage returns the device below the LUKS layer of resource "web".
func encryptedStorage(c *clustertest.Cluster, node string) string {
	st, _ := c.World().ResourceStatus.Get("web", node)
	layers := st.Volumes[0].Layers
	return layers[len(layers)-1].DevicePath
}

func TestOnlyGeneratedPassphrasesAreNotStretched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithEncryptedPair(t)
		defer c.Close()
		expect := func(node, want string) {
			t.Helper()
			time.Sleep(10 * time.Second) // simulated time
			if got := c.Node(node).LUKS.KeyDerivation(encryptedStorage(c, node)); got != want {
				t.Errorf("key derivation on %s = %q, want %q", node, got, want)
			}
		}
		expect("n1", "pbkdf2")

		const path = "/v1/resource-definitions/web/volume-definitions/0/encryption-passphrase"
		c.ExpectRejected("PUT", path,
			v1.VolumeDefinitionModifyPassphrase{NewPassphrase: link.RandomPassphrasePrefix + "weak"}, "reserved")
		c.Must("PUT", path, v1.VolumeDefinitionModifyPassphrase{NewPassphrase: "weak"})
		expect("n1", "argon2id")

		c.AddNode("n3", 64<<20)
		c.Register("n3")
		c.Must("POST", "/v1/resource-definitions/web/resources",
			[]v1.ResourceCreate{clustertest.ReplicaRequest("n3", "pool")})
		expect("n3", "argon2id")
	})
}
