package storage_test

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// TestEncryptedVolume runs the life cycle of an encrypted volume. After the host and the controller restart,
// the volume stays locked and reports this until the master passphrase is entered. It then gets its own
// passphrase and is deleted. No passphrase may appear on a command line or in the stored state.
func TestEncryptedVolume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t)
		c.Network = simhost.NewNetwork()
		n := c.AddNode("n1", 64<<20)
		c.StartController()
		defer c.Close()
		c.Register("n1")
		const path = "/v1/encryption/passphrase"
		c.Must("POST", "/v1/resource-definitions",
			v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: "web",
				LayerData: []v1.ResourceDefinitionLayer{{Type: v1.LayerTypeLuks}, {Type: v1.LayerTypeStorage}}}})
		c.Must("POST", "/v1/resource-definitions/web/volume-definitions",
			v1.VolumeDefinitionCreate{VolumeDefinition: &v1.VolumeDefinition{SizeKiB: 65536}})
		replicas := []v1.ResourceCreate{{Resource: &v1.Resource{
			NodeName: "n1",
			Props:    map[string]string{"StorPoolName": "pool"},
		}}}
		if status, body := c.Call("POST", "/v1/resource-definitions/web/resources", replicas); status < 400 ||
			!strings.Contains(string(body), "create-passphrase") {
			t.Errorf("without a master passphrase: %d %s", status, body)
		}
		c.Must("POST", path, v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Must("POST", "/v1/resource-definitions/web/resources", replicas)
		clustertest.AwaitDevice(t, n.Machine, clustertest.WebLUKSDevice, true)
		if got := n.Machine.DeviceSize(clustertest.WebLUKSDevice) >> 10; got < 65536 {
			t.Errorf("usable size = %d KiB", got)
		}
		if err := n.Machine.WriteContent(clustertest.WebLUKSDevice, simhost.KeyUserData, "precious"); err != nil {
			t.Fatal(err)
		}

		c.StopController()
		n.Stop()
		n.Machine.PowerLoss(0)
		n.Machine.Restart()
		n.Start(slog.New(slog.DiscardHandler))
		c.StartController()
		time.Sleep(30 * time.Second) // simulated time
		clustertest.AwaitDevice(t, n.Machine, clustertest.WebLUKSDevice, false)
		st, ok := c.World().ResourceStatus.Get("web", "n1")
		if !ok || st.Progress != model.ProgressWorking || !strings.Contains(st.Activity, "enter-passphrase") {
			t.Errorf("status of a locked volume: %+v", st)
		}
		c.Must("PATCH", path, "hush")
		clustertest.AwaitDevice(t, n.Machine, clustertest.WebLUKSDevice, true)
		if got := n.Machine.ReadContent(clustertest.WebLUKSDevice, simhost.KeyUserData); got != "precious" {
			t.Errorf("data after a reboot: %q", got)
		}

		c.Must("PUT", "/v1/resource-definitions/web/volume-definitions/0/encryption-passphrase",
			v1.VolumeDefinitionModifyPassphrase{NewPassphrase: "hush-own"})
		for range 100 {
			time.Sleep(100 * time.Millisecond) // simulated time
			if r, _ := c.World().Resources.Get("web", "n1"); r.Volumes[0].FormerKey == "" {
				break
			}
		}
		if r, _ := c.World().Resources.Get("web", "n1"); r.Volumes[0].FormerKey != "" {
			t.Error("the passphrase change did not finish")
		}
		if body := string(cluster.Get[json.RawMessage](c, "/v1/view/resources")); strings.Contains(body, "hush") {
			t.Errorf("a passphrase appears in %s", body)
		}
		for _, r := range n.Machine.Commands() {
			if strings.Contains(r.String(), "hush") {
				t.Errorf("a passphrase appears in %s", r)
			}
		}
		c.Must("DELETE", "/v1/resource-definitions/web", nil)
		clustertest.AwaitDevice(t, n.Machine, clustertest.WebLUKSDevice, false)
	})
}

func TestLockedPeersThatCostQuorumRaiseAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.WithDRBD(t, 3)
		defer c.Close()
		const path = "/v1/encryption/passphrase"
		c.Must("POST", path, v1.PassPhraseCreate{NewPassphrase: "hush"})
		c.Must("PUT", "/v1/resource-groups/three", v1.ResourceGroupModify{
			SelectFilter: &v1.AutoSelectFilter{LayerStack: []string{"DRBD", "LUKS", "STORAGE"}}})
		c.Spawn("three", "data")
		c.AwaitDisks("data", map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "UpToDate"})
		c.StopController()
		c.StartController()
		c.Reboot("n3")
		if alerts := c.AlertsOfKind(v1.AlertSuspended); len(alerts) > 0 {
			t.Errorf("with two of three disks: %+v", alerts)
		}
		c.Reboot("n2")
		if _, isRaised := c.AlertAbout("I/O is suspended on n1."); !isRaised {
			t.Errorf("with one of three disks: %+v", cluster.Get[v1.ClusterStatus](c, "/v1/status").Alerts)
		}
		c.Must("PATCH", path, "hush")
		time.Sleep(time.Minute) // simulated time
		if alerts := c.AlertsOfKind(v1.AlertSuspended); len(alerts) > 0 {
			t.Errorf("after the unlock: %+v", alerts)
		}
	})
}
