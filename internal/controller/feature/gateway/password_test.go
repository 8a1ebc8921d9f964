package gateway_test

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// TestCHAPPasswordAtRest follows a target from before the cluster has a master passphrase, through a failover
// while the controller is locked, to a change of its password.
func TestCHAPPasswordAtRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		const path = "iscsi/" + diskTarget
		body := strings.Replace(diskBody, "{", `{"username":"u","password":"first-secret",`, 1)
		first := c.mustCallGateway("POST", "iscsi", body).Status.Primary
		expect := func(password string) {
			t.Helper()
			time.Sleep(time.Minute)
			status := c.mustCallGateway("GET", path, "").Status
			if got := c.Services[status.Primary].Params("target_disk1")["incoming_password"]; got != password ||
				len(status.Problems) > 0 {
				t.Errorf("password = %q, want %q; status = %+v", got, password, status)
			}
			stored, _ := c.World().Targets.Get("iscsi", diskTarget)
			if record, _ := json.Marshal(stored); strings.Contains(string(record), password) {
				t.Errorf("the password is stored in clear text: %s", record)
			}
		}
		c.Must("POST", "/v1/encryption/passphrase", v1.PassPhraseCreate{NewPassphrase: "master"})
		expect("first-secret")
		c.mustCallGateway("POST", "iscsi", body) // repeating the request is still harmless

		c.StopController()
		c.StartController()
		expect("first-secret")
		if stopped := c.stoppedAgents(first); len(stopped) > 0 {
			t.Errorf("the encryption or the locked controller stopped %v", stopped)
		}
		if _, text := c.Call("GET", "/v1/status", nil); !strings.Contains(string(text), "Targets with CHAP") {
			t.Errorf("there is no alert: %s", text)
		}
		c.expectTargetRejected("PUT", path, `{"service_ips":["10.0.0.98/24"]}`, "enter-passphrase")
		c.expectTargetRejected("POST", path+"/revert", "", "enter-passphrase")
		c.expectTargetRejected("POST", "iscsi", strings.NewReplacer("disk1", "disk2", ".99", ".97").Replace(body),
			"enter-passphrase")
		c.Node(first).Stop()
		c.Node(first).Machine.PowerLoss(0)
		expect("first-secret")
		if c.mustCallGateway("GET", path, "").Status.Primary == first {
			t.Error("the target did not fail over")
		}

		c.Must("PATCH", "/v1/encryption/passphrase", "master")
		c.PowerOn(first) // a target cannot be changed while a node is offline
		c.mustCallGateway("PUT", path, `{"service_ips":["10.0.0.98/24"]}`)
		expect("first-secret")
		c.mustCallGateway("PUT", path, `{"username":"u","password":"second-secret"}`)
		expect("second-secret")
		c.mustCallGateway("POST", path+"/revert", "")
		f := slices.Collect(c.World().Files.All)
		if len(f) != 1 || !bytes.Contains(f[0].Content, []byte("second-secret")) {
			t.Errorf("the reverted file does not have the password: %v", f)
		}
	})
}
