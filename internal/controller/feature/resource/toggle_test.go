package resource_test

import (
	"encoding/json"
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

// TestEncryptedToggle checks that a replica that becomes diskful gets its own key and receives its data
// through DRBD. No passphrase may appear on a command line.
func TestEncryptedToggle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "hush"})
		count := v1.FlexInt(2)
		c.Must("POST", "/v1/resource-groups", v1.ResourceGroup{
			Name: "safe",
			SelectFilter: &v1.AutoSelectFilter{PlaceCount: &count,
				NodeNameList: []string{"n1", "n2"}, LayerStack: []string{"drbd", "luks", "storage"}},
		})
		c.Spawn("safe", "web")
		c.Must("POST", "/v1/resource-definitions/web/resources/n3/make-available", v1.ResourceMakeAvailable{})
		c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		if got := c.Node("n3").LUKS.OpenContainers(); len(got) != 0 {
			t.Errorf("the diskless replica has LUKS mappings %v", got)
		}
		c.Must("PUT", "/v1/resource-definitions/web/resources/n3/toggle-disk/diskful/pool", nil)
		c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		keys := map[string]bool{}
		for _, n := range []string{"n1", "n2", "n3"} {
			if got := fmt.Sprint(c.Node(n).LUKS.OpenContainers()); got != "["+path.Base(clustertest.WebLUKSDevice)+"]" {
				t.Errorf("LUKS mappings on %s = %s", n, got)
			}
			r, _ := c.World().Resources.Get("web", n)
			keys[r.Volumes[0].Key] = r.Volumes[0].Key != ""
			for _, cmd := range c.Node(n).Machine.Commands() {
				if strings.Contains(cmd.String(), "hush") {
					t.Errorf("%s: the passphrase appears in %s", n, cmd)
				}
			}
		}
		if len(keys) != 3 || keys[""] {
			t.Errorf("got %d distinct keys for three replicas", len(keys))
		}
		c.Must("PUT", "/v1/resource-definitions/web/resources/n3/toggle-disk/diskless", nil)
		c.AwaitDisks("web", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
		clustertest.AwaitDevice(t, c.Node("n3").Machine, clustertest.WebLUKSDevice, false)
	})
}

// TestToggleExistingDisk checks that requesting a disk for a diskful replica is a no-op, but only if the
// request names the replica's own storage pool. This also applies while the removal of the disk is pending.
func TestToggleExistingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		c.Node("n3").Machine.MakeDir("/pool/second")
		c.Must("POST", "/v1/nodes/n3/storage-pools", v1.StoragePool{
			StoragePoolName: "second",
			ProviderKind:    v1.ProviderKindFileThin,
			Props:           map[string]string{model.KeyPoolBacking: "/pool/second"},
		})
		filter := v1.AutoSelectFilter{StoragePoolList: []string{"pool"}}
		c.Must("PUT", "/v1/resource-groups/three", v1.ResourceGroupModify{SelectFilter: &filter})
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		const toggle = "/v1/resource-definitions/data/resources/n3/toggle-disk"
		expectOtherPoolsRejected := func(when string) {
			t.Helper()
			for _, bad := range []struct {
				pool    string
				code    v1.Code
				wantErr []string
			}{
				{"nosuch", v1.FailNotFoundStoragePool, []string{"nosuch", "n3", "storage-pool list"}},
				{"second", v1.FailInvalidStoragePoolName, []string{"second", "'pool'", "volume 0", "--diskless"}},
				{"DfltDisklessStorPool", v1.FailInvalidStoragePoolName, []string{"DfltDisklessStorPool", "'pool'"}},
			} {
				c.ExpectRejected("PUT", toggle+"/diskful/"+bad.pool, nil, bad.wantErr...)
				c.ExpectRejected("PUT", toggle, v1.ToggleDiskRequest{
					Operation:   "INTO_DRBD_DISKFUL",
					StoragePool: bad.pool,
				}, bad.wantErr...)
				_, resp := c.Call("PUT", toggle+"/diskful/"+bad.pool, nil)
				var rcs []v1.ApiCallRc
				err := json.Unmarshal(resp, &rcs)
				hasCode := err == nil && len(rcs) > 0 && rcs[0].RetCode.Number() == bad.code.Number()
				if !hasCode || rcs[0].Cause == "" || rcs[0].Correction == "" {
					t.Errorf("%s, pool %s: %s, %v", when, bad.pool, resp, err)
				}
			}
		}
		expectOtherPoolsRejected("with a disk")
		rev := c.World().Rev
		for _, same := range []string{"", "/pool", "/POOL"} {
			if rcs := c.Must("PUT", toggle+"/diskful"+same, nil); rcs[0].RetCode.Number() != v1.InfoNoop.Number() {
				t.Errorf("repeated request with pool %q: %+v", same, rcs)
			}
		}
		if c.World().Rev != rev {
			t.Error("the repeated request changed the cluster state")
		}
		// Disconnect the peers so that the removal has to wait and can be canceled.
		c.Network.Cut("n3", "n1")
		c.Network.Cut("n3", "n2")
		time.Sleep(time.Minute) // simulated time
		c.Call("PUT", toggle+"/diskless?wait=1s", nil)
		if r, _ := c.World().Resources.Get("data", "n3"); r.Toggle != model.ToggleRemoveRequested {
			t.Fatalf("the removal is not waiting: toggle = %v", r.Toggle)
		}
		expectOtherPoolsRejected("with a pending removal")
		c.Call("PUT", toggle+"/diskful/pool?wait=1s", nil)
		if r, _ := c.World().Resources.Get("data", "n3"); r.Toggle != model.ToggleNone || r.Diskless != model.Diskful {
			t.Errorf("the removal was not canceled: %+v", r)
		}
	})
}

// TestToggle toggles a replica to diskless and back to diskful.
func TestToggle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDisklessReplica(t, "n3")
		defer c.Close()
		c.Must("PUT", "/v1/resource-definitions/data/resources/n3/toggle-disk/diskful/pool", nil)
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
	})
}
