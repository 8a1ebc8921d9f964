package gateway_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const diskTarget = "iqn.2026-01.com.example:disk1"

// gatewayCluster is a three-node cluster whose satellites can serve gateway targets.
type gatewayCluster struct {
	*clustertest.PromoterCluster
	t *testing.T
}

func newGatewayCluster(t *testing.T) *gatewayCluster {
	t.Helper()
	return startGatewayCluster(t, clustertest.New(t))
}

func startGatewayCluster(t *testing.T, c *clustertest.Cluster) *gatewayCluster {
	t.Helper()
	c.ExtFileDirs = []string{promoter.DefaultConfigDir}
	c.StartWithDRBD(3)
	g := &gatewayCluster{clustertest.NewPromoterCluster(c), t}
	for _, n := range []string{"n1", "n2", "n3"} {
		g.StartPromoter(n)
	}
	return g
}

// callGateway sends a request to the gateway API.
func (c *gatewayCluster) callGateway(method, path, body string) (int, v1.GatewayTarget, string) {
	c.t.Helper()
	var in any
	if body != "" {
		in = json.RawMessage(body)
	}
	status, data := c.Call(method, "/api/v2/"+path, in)
	var out v1.GatewayTarget
	_ = json.Unmarshal(data, &out) // error responses have a different shape
	return status, out, string(data)
}

func (c *gatewayCluster) mustCallGateway(method, path, body string) v1.GatewayTarget {
	c.t.Helper()
	status, out, text := c.callGateway(method, path, body)
	if status >= http.StatusBadRequest {
		c.t.Fatalf("%s %s returned %d: %s", method, path, status, text)
	}
	return out
}

// TestISCSITarget runs the life cycle of a target: create, serve, list, resize, add a volume, modify, fail
// over, stop, start and delete.
func TestISCSITarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		created := c.mustCallGateway("POST", "iscsi", `{"iqn":"`+diskTarget+`","service_ips":["10.0.0.99/24"],"resource_group":"three",
			"username":"u","password":"secret12chars","volumes":[{"number":1,"size_kib":1048576}]}`)
		node := created.Status.Primary
		if created.Status.Service != "Started" || created.Status.State != "OK" || node == "" {
			t.Fatalf("target status = %+v", created.Status)
		}
		// Clients identify the unit by its serial number, which is the start of the MD5 sum of "IQN-NUMBER".
		const serial = "df3c36c8"
		if got := c.Services[node].Params("lu1_disk1"); got["target_iqn"] != diskTarget || got["scsi_sn"] != serial {
			t.Errorf("logical unit parameters = %v", got)
		}
		if got := c.Services[node].Params("target_disk1")["incoming_password"]; got != "secret12chars" {
			t.Errorf("incoming_password = %q", got)
		}
		if _, _, text := c.callGateway("GET", "iscsi", ""); !strings.Contains(text, diskTarget) ||
			strings.Contains(text, "secret12chars") {
			t.Errorf("target list = %s", text)
		}
		c.StopPromoter(node)
		if !slices.Contains(c.Services[node].Running(), "lu1_disk1") {
			t.Error("the target stopped together with the satellite")
		}
		c.StartPromoter(node)
		if got := c.Services[node].Params("lu1_disk1")["scsi_sn"]; got != serial {
			t.Errorf("serial number after the satellite restarted = %q, want %q", got, serial)
		}

		c.mustCallGateway("PUT", "iscsi/"+diskTarget+"/1", `{"size_kib":2097152}`)
		c.mustCallGateway("PUT", "iscsi/"+diskTarget+"/2", `{"size_kib":1048576}`)
		if got := c.Services[node].Params("lu2_disk1"); got == nil {
			t.Error("the second logical unit is not served")
		}
		c.mustCallGateway("PUT", "iscsi/"+diskTarget, `{"service_ips":["10.0.0.98/24"]}`)
		if got := c.Services[node].Params("service_ip0_disk1")["ip"]; got != "10.0.0.98" {
			t.Errorf("service IP = %q", got)
		}

		c.Node(node).Stop()
		c.Node(node).Machine.PowerLoss(0)
		time.Sleep(30 * time.Second) // simulated time
		moved := c.mustCallGateway("GET", "iscsi/"+diskTarget, "")
		primary := moved.Status.Primary
		failedOver := primary != "" && primary != node
		if !failedOver || c.Services[primary].Params("lu1_disk1")["scsi_sn"] != serial ||
			moved.Volumes[1].SizeKiB != 2097152 {
			t.Errorf("target after %s lost power = %+v, %+v", node, moved, moved.Status)
		}
		c.StopPromoter(node)
		c.Node(node).Start(c.Logger())
		c.StartPromoter(node)
		time.Sleep(time.Minute) // simulated time

		if stopped := c.mustCallGateway("POST", "iscsi/"+diskTarget+"/stop", ""); stopped.Status.Service != "Stopped" {
			t.Errorf("status of the stopped target = %+v", stopped.Status)
		}
		c.mustCallGateway("DELETE", "iscsi/"+diskTarget+"/2", "")
		c.mustCallGateway("POST", "iscsi/"+diskTarget+"/start", "")
		c.mustCallGateway("DELETE", "iscsi/"+diskTarget, "")
		for n, s := range c.Services {
			if got := s.Running(); len(got) > 0 || len(c.Node(n).DRBD.ResourceNames()) > 0 {
				t.Errorf("after the deletion, %s runs services %v and DRBD resources %v",
					n, got, c.Node(n).DRBD.ResourceNames())
			}
		}
		if c.World().Definitions.Len() > 0 || c.World().Targets.Len() > 0 {
			t.Error("a definition or target remains after the deletion")
		}
	})
}

// TestInvalidTargets checks that an invalid target is either rejected before anything is created or rolled
// back.
func TestInvalidTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		c.mustCallGateway("POST", "nvme-of",
			`{"nqn":"example:nvme:disk2","service_ip":"10.0.0.90/24","resource_group":"three","volumes":[{"number":1,`+
				`"size_kib":1048576}]}`)
		volumes := `"volumes":[{"number":1,"size_kib":1048576}]`
		const iqn, address = `"iqn":"` + diskTarget + `"`, `"service_ips":["10.0.0.91/24"]`
		const sameNumberTwice = `"volumes":[{"number":1,"size_kib":1048576},{"number":1,"size_kib":4096}]`
		object := func(fields ...string) string { return "{" + strings.Join(fields, ",") + "}" }
		for body, want := range map[string]string{
			object(address, volumes): "iqn",
			object(`"iqn":"iqn.2026-01.com.example:--x"`, address, volumes): "iqn",
			object(iqn, volumes): "service_ips",
			object(iqn, `"service_ips":["10.0.0.90/24"]`, volumes):                    "example:nvme:disk2",
			object(iqn, `"service_ips":["10.0.0.1/24"]`, volumes):                     "node 'n1'",
			object(iqn, address, `"username":"u","password":"$(id)"`, volumes):        "password",
			object(iqn, address, `"allowed_initiators":["a b"]`, volumes):             "allowed_initiators",
			object(iqn, address, sameNumberTwice):                                     "number 1",
			object(`"iqn":"iqn.2026-01.com.example:disk2"`, address, volumes):         "disk2",
			object(iqn, address, `"volumes":[{"number":1,"size_kib":1099511627776}]`): "",
		} {
			status, _, text := c.callGateway("POST", "iscsi", body)
			if status != http.StatusBadRequest || !strings.Contains(text, want) ||
				!strings.Contains(text, `"code":"Bad Request"`) {
				t.Errorf("%s\nreturned %d: %s", body, status, text)
			}
		}
		// On all nodes, the path is occupied by a file that Holdfast did not write.
		const foreign = "/etc/drbd-reactor.d/linstor-gateway-iscsi-disk1.toml"
		for n := range c.Services {
			if err := c.Node(n).Machine.WriteFile(t.Context(), hostio.File{
				Path: foreign,
				Data: []byte("# foreign\n"),
			}); err != nil {
				t.Fatal(err)
			}
		}
		status, _, text := c.callGateway("POST", "iscsi",
			`{"iqn":"`+diskTarget+`","service_ips":["10.0.0.91/24"],"resource_group":"three",`+volumes+`}`)
		if status != http.StatusBadRequest || !strings.Contains(text, "not written by Holdfast") ||
			!strings.Contains(text, "the new target was removed") {
			t.Errorf("with foreign files, the request returned %d: %s", status, text)
		}
		for n := range c.Services {
			if data, err := c.Node(n).Machine.ReadFile(t.Context(), foreign); err != nil ||
				string(data) != "# foreign\n" {
				t.Errorf("file on %s = %q, %v", n, data, err)
			}
		}
		if _, ok := c.World().Targets.Get("iscsi", diskTarget); ok || c.World().Definitions.Len() != 1 {
			t.Error("the failed target was not rolled back")
		}
	})
}

// TestTargetsWithSamePortID checks that a target is rejected if its NQN maps to the same port ID as that of
// an existing target.
func TestTargetsWithSamePortID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		const rest = `"resource_group":"three","volumes":[{"number":1,"size_kib":1048576}]}`
		c.mustCallGateway("POST", "nvme-of", `{"nqn":"example:nvme:disk234","service_ip":"10.0.0.90/24",`+rest)
		second := `{"nqn":"example:nvme:disk373","service_ip":"10.0.0.91/24",` + rest
		status, _, text := c.callGateway("POST", "nvme-of", second)
		if status != http.StatusBadRequest || !strings.Contains(text, "port ID") {
			t.Errorf("creating the second target returned %d: %s", status, text)
		}
	})
}

// TestNFSTarget serves two exports from one NFS server.
func TestNFSTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		created := c.mustCallGateway("POST", "nfs", `{"name":"files","service_ip":"10.0.0.95/24","allowed_ips":["10.0.0.0/24"],"resource_group":"three",
			"volumes":[{"number":1,"size_kib":1048576,"export_path":"/a","file_system_root_owner":{"User":"root","Group":"root"}},{"number":2,"size_kib":1048576,"export_path":"/b","file_system":"xfs"}]}`)
		node := created.Status.Primary
		for name, want := range map[string]string{
			"export_1_0_files": "/srv/gateway-exports/files/a",
			"fs_2_files":       "/srv/gateway-exports/files/b",
		} {
			if got := c.Services[node].Params(name)["directory"]; got != want {
				t.Errorf("directory of %s = %q, want %q", name, got, want)
			}
		}
		c.Services[node].ResizedFileSystems()
		c.mustCallGateway("PUT", "nfs/files/2", `{"size_kib":2097152}`)
		time.Sleep(3 * time.Minute) // simulated time
		if grown := c.Services[node].ResizedFileSystems(); len(grown) != 3 ||
			grown[2] != "/srv/gateway-exports/files/b" {
			t.Errorf("resized file systems = %v, want each exactly once", grown)
		}
		c.mustCallGateway("DELETE", "nfs/files", "")
	})
}

// TestTargetIsProtected checks that requests that would break a target are rejected, that a target that no
// node serves reports a problem, and that repeating the create request never rolls the target back.
func TestTargetIsProtected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		body := `{"iqn":"` + diskTarget +
			`","service_ips":["10.0.0.99/24"],"resource_group":"three","volumes":[{"number":1,"size_kib":1048576}]}`
		c.mustCallGateway("POST", "iscsi", body)
		c.mustCallGateway("POST", "iscsi", body)
		for _, s := range c.Services {
			s.FailStart("lu1_disk1", true)
			s.Kill("lu1_disk1")
		}
		time.Sleep(2 * time.Minute) // simulated time
		const path = "/api/v2/iscsi/" + diskTarget
		const twoPrimaries = `{"override_props":{"DrbdOptions/Net/allow-two-primaries":"yes"}}`
		for _, call := range [][4]string{
			{"POST", "/api/v2/iscsi", body, "is not being served"},
			{"POST", "/api/v2/iscsi", strings.Replace(body, "1048576", "2097152", 1), "exists"},
			{"PUT", "/v1/resource-definitions/disk1", `{"override_props":{"DrbdOptions/Resource/quorum":"off"}}`,
				"quorum off"},
			{"PUT", "/v1/resource-groups/three", twoPrimaries, "allow-two-primaries yes"},
			{"PUT", "/v1/resource-definitions/disk1/resource-connections/n1/n3", twoPrimaries,
				"allow-two-primaries yes"},
			{"PUT", "/v1/node-connections/n2/n3", twoPrimaries, "allow-two-primaries yes"},
			{
				"POST", "/api/v2/nfs",
				`{"name":"files","service_ip":"10.0.0.95/24","volumes":[{"number":1,"size_kib":1048576,` +
					`"export_path":"/` + strings.Repeat("a", 256) + `"}]}`, "too long",
			},
			{
				"POST", "/api/v2/nfs",
				`{"name":"files","service_ip":"10.0.0.95/24","implementation":"ganesha","allowed_ips":["10.0.0.0/24",` +
					`"::/0"]}`, "Field 'allowed_ips'",
			},
			{"DELETE", "/v1/resource-definitions/disk1/volume-definitions/1", `{}`, "belongs to a gateway target"},
			{"PUT", path, `{"service_ips":["10.0.0.255/24"]}`, "not a valid service address"},
			{"PUT", path, `{"service_ips":["10.0.0.0/24"]}`, "not a valid service address"},
			{"PUT", path, `{"service_ips":["10.0.0.99/1"]}`, "not a valid service address"},
			{"PUT", path, `{"username":"u","password":"NULL12345678"}`, "Field 'password'"},
		} {
			if status, text := c.Call(call[0], call[1], json.RawMessage(call[2])); status < http.StatusBadRequest ||
				!strings.Contains(string(text), call[3]) {
				t.Errorf("%v returned %d: %s", call, status, text)
			}
		}
		if got := c.mustCallGateway("GET", "iscsi/"+diskTarget, "").Status; len(got.Problems) == 0 {
			t.Errorf("status of the unserved target = %+v", got)
		}
	})
}

// TestOperationSurvivesAControllerRestart restarts the controller at several points of a target's creation. A
// target that was stored must end up served or removed, and its operation must say which.
func TestOperationSurvivesAControllerRestart(t *testing.T) {
	for _, delay := range []time.Duration{0, 600 * time.Millisecond, 1200 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c := newGatewayCluster(t)
			defer c.Close()
			go c.callGateway("POST", "iscsi", `{"iqn":"`+diskTarget+`","service_ips":["10.0.0.99/24"],
				"resource_group":"three","volumes":[{"number":1,"size_kib":1048576}]}`)
			clustertest.Await(t, "the target to be stored", func() bool { return c.World().Targets.Len() > 0 })
			time.Sleep(delay) // simulated time
			c.StopController()
			c.StartController()
			time.Sleep(3 * time.Minute) // simulated time
			ops := cluster.Get[[]v1.Operation](c.Cluster, "/v1/operations")
			status, target, _ := c.callGateway("GET", "iscsi/"+diskTarget, "")
			want := v1.OperationFailed
			if status == http.StatusOK && target.Status.Service == "Started" {
				want = v1.OperationSucceeded
			} else if status != http.StatusNotFound || c.World().Definitions.Len() > 0 {
				t.Errorf("restart after %s: the target is neither served nor removed: %+v", delay, target)
			}
			creation := ops[len(ops)-1]
			if creation.State != want || creation.Subject != "iscsi "+diskTarget {
				t.Errorf("restart after %s: operations = %+v", delay, ops)
			}
		})
	}
}

// TestAutomaticSnapshotsDoNotBlockADeletion discards a new target of which a snapshot has been taken.
func TestAutomaticSnapshotsDoNotBlockADeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		c.Must("PUT", "/v1/resource-groups/three",
			v1.ResourceGroupModify{OverrideProps: map[string]string{"AutoSnapshot/RunEvery": "60"}})
		c.mustCallGateway("POST", "iscsi", `{"iqn":"`+diskTarget+`","service_ips":["10.0.0.99/24"],
			"resource_group":"three","volumes":[{"number":1,"size_kib":65536}]}`)
		time.Sleep(time.Minute) // simulated time
		_, err := c.Controller().Engine().Do(t.Context(), "test", func(tx *model.Tx) error {
			target, _ := tx.TargetOf("disk1")
			gateway.Discard(tx, target, "", nil)
			return nil
		})
		if err != nil || c.World().Snapshots.Len() == 0 {
			t.Fatalf("no snapshot was taken, or the target was not discarded: %v", err)
		}
		time.Sleep(5 * time.Minute) // simulated time
		if w := c.World(); w.Targets.Len()+w.Definitions.Len() > 0 {
			t.Errorf("%d targets and %d definitions are left", w.Targets.Len(), w.Definitions.Len())
		}
	})
}
