package cluster

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const diskTarget = "iqn.2026-01.com.example:disk1"

// gatewayCluster is a cluster of three nodes whose satellites serve targets.
func gatewayCluster(t *testing.T) *tended {
	t.Helper()
	c := &tended{Cluster: New(t, testLog(t)), t: t, services: map[string]*simhost.Services{}, stops: map[string]func(){}}
	c.FileFolders = []string{promoter.DefaultConfigDir}
	fill(c.Cluster, 3)
	where := simhost.NewServiceTracker()
	for _, n := range []string{"n1", "n2", "n3"} {
		c.services[n] = simhost.NewServices(c.Node(n).Machine, where)
		c.tend(n)
	}
	return c
}

// target runs a call of the gateway's API.
func (c *tended) target(method, path, body string) (int, v1.GatewayTarget, string) {
	c.t.Helper()
	var in any
	if body != "" {
		in = json.RawMessage(body)
	}
	status, data := c.Call(method, "/api/v2/"+path, in)
	var out v1.GatewayTarget
	_ = json.Unmarshal(data, &out) // errors have another form
	return status, out, string(data)
}

func (c *tended) mustTarget(method, path, body string) v1.GatewayTarget {
	c.t.Helper()
	status, out, text := c.target(method, path, body)
	if status >= http.StatusBadRequest {
		c.t.Fatalf("%s %s answers %d: %s", method, path, status, text)
	}
	return out
}

// TestISCSITarget is the life of a target: made, served, listed, grown, extended, changed,
// moved by the loss of its node, stopped, started and deleted.
func TestISCSITarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		made := c.mustTarget("POST", "iscsi", `{"iqn":"`+diskTarget+`","service_ips":["10.0.0.99/24"],"resource_group":"three",
			"username":"u","password":"secret12chars","volumes":[{"number":1,"size_kib":1048576}]}`)
		node := made.Status.Primary
		if made.Status.Service != "Started" || made.Status.State != "OK" || node == "" {
			t.Fatalf("the target is %+v", made.Status)
		}
		if got := c.services[node].Params("lu1_disk1"); got["target_iqn"] != diskTarget || got["scsi_sn"] != "b6a4f7a4" && len(got["scsi_sn"]) != 8 {
			t.Errorf("the unit was started with %v", got)
		}
		if got := c.services[node].Params("target_disk1")["incoming_password"]; got != "secret12chars" {
			t.Errorf("the target asks for the password %q", got)
		}
		if _, _, text := c.target("GET", "iscsi", ""); !strings.Contains(text, diskTarget) || strings.Contains(text, "secret12chars") {
			t.Errorf("the list is %s", text)
		}
		c.stops[node]()
		if !slices.Contains(c.services[node].Running(), "lu1_disk1") {
			t.Error("the target has ended with the satellite")
		}
		c.tend(node)
		serial := c.services[node].Params("lu1_disk1")["scsi_sn"]

		c.mustTarget("PUT", "iscsi/"+diskTarget+"/1", `{"size_kib":2097152}`)
		c.mustTarget("PUT", "iscsi/"+diskTarget+"/2", `{"size_kib":1048576}`)
		if got := c.services[node].Params("lu2_disk1"); got == nil {
			t.Error("the second unit is not served")
		}
		c.mustTarget("PUT", "iscsi/"+diskTarget, `{"service_ips":["10.0.0.98/24"]}`)
		if got := c.services[node].Params("service_ip0_disk1")["ip"]; got != "10.0.0.98" {
			t.Errorf("the address is %q", got)
		}

		c.Node(node).Stop()
		c.Node(node).Machine.PowerLoss(0)
		time.Sleep(30 * time.Second) // simulated time
		moved := c.mustTarget("GET", "iscsi/"+diskTarget, "")
		if now := moved.Status.Primary; now == "" || now == node || c.services[now].Params("lu1_disk1")["scsi_sn"] != serial || moved.Volumes[1].SizeKiB != 2097152 {
			t.Errorf("after %s lost power the target is %+v, %+v", node, moved, moved.Status)
		}
		c.stops[node]()
		c.Node(node).Start(c.log)
		c.tend(node)
		time.Sleep(time.Minute) // simulated time

		if stopped := c.mustTarget("POST", "iscsi/"+diskTarget+"/stop", ""); stopped.Status.Service != "Stopped" {
			t.Errorf("the stopped target is %+v", stopped.Status)
		}
		c.mustTarget("DELETE", "iscsi/"+diskTarget+"/2", "")
		c.mustTarget("POST", "iscsi/"+diskTarget+"/start", "")
		c.mustTarget("DELETE", "iscsi/"+diskTarget, "")
		for n, s := range c.services {
			if got := s.Running(); len(got) > 0 || len(c.Node(n).DRBD.Running()) > 0 {
				t.Errorf("after the deletion %s runs %v and has %v", n, got, c.Node(n).DRBD.Running())
			}
		}
		if c.World().Definitions.Len() > 0 || c.World().Targets.Len() > 0 {
			t.Error("something is left in the cluster")
		}
	})
}

// TestBadTargets: what cannot work is refused before anything is made, or taken back.
func TestBadTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		c.mustTarget("POST", "nvme-of", `{"nqn":"example:nvme:disk2","service_ip":"10.0.0.90/24","resource_group":"three","volumes":[{"number":1,"size_kib":1048576}]}`)
		volumes := `"volumes":[{"number":1,"size_kib":1048576}]`
		for body, want := range map[string]string{
			`{"service_ips":["10.0.0.91/24"],` + volumes + `}`:                                                                                     "iqn",
			`{"iqn":"iqn.2026-01.com.example:--x","service_ips":["10.0.0.91/24"],` + volumes + `}`:                                                 "iqn",
			`{"iqn":"` + diskTarget + `",` + volumes + `}`:                                                                                         "service_ips",
			`{"iqn":"` + diskTarget + `","service_ips":["10.0.0.90/24"],` + volumes + `}`:                                                          "example:nvme:disk2",
			`{"iqn":"` + diskTarget + `","service_ips":["10.0.0.1/24"],` + volumes + `}`:                                                           "node 'n1'",
			`{"iqn":"` + diskTarget + `","service_ips":["10.0.0.91/24"],"username":"u","password":"$(id)",` + volumes + `}`:                        "password",
			`{"iqn":"` + diskTarget + `","service_ips":["10.0.0.91/24"],"allowed_initiators":["a b"],` + volumes + `}`:                             "allowed_initiators",
			`{"iqn":"` + diskTarget + `","service_ips":["10.0.0.91/24"],"volumes":[{"number":1,"size_kib":1048576},{"number":1,"size_kib":4096}]}`: "number 1",
			`{"iqn":"iqn.2026-01.com.example:disk2","service_ips":["10.0.0.91/24"],` + volumes + `}`:                                               "disk2",
			`{"iqn":"` + diskTarget + `","service_ips":["10.0.0.91/24"],"volumes":[{"number":1,"size_kib":1099511627776}]}`:                        "",
		} {
			status, _, text := c.target("POST", "iscsi", body)
			if status != http.StatusBadRequest || !strings.Contains(text, want) || !strings.Contains(text, `"code":"Bad Request"`) {
				t.Errorf("%s\nanswers %d: %s", body, status, text)
			}
		}
		// A file of somebody else is in the way on all nodes.
		const foreign = "/etc/drbd-reactor.d/linstor-gateway-iscsi-disk1.toml"
		for n := range c.services {
			if err := c.Node(n).Machine.WriteFile(t.Context(), hostio.File{Path: foreign, Data: []byte("# mine\n")}); err != nil {
				t.Fatal(err)
			}
		}
		status, _, text := c.target("POST", "iscsi", `{"iqn":"`+diskTarget+`","service_ips":["10.0.0.91/24"],"resource_group":"three",`+volumes+`}`)
		if status != http.StatusBadRequest || !strings.Contains(text, "not written by Holdfast") || !strings.Contains(text, "was taken back") {
			t.Errorf("with foreign files the answer is %d: %s", status, text)
		}
		for n := range c.services {
			if data, err := c.Node(n).Machine.ReadFile(t.Context(), foreign); err != nil || string(data) != "# mine\n" {
				t.Errorf("the file on %s is %q, %v", n, data, err)
			}
		}
		if _, ok := c.World().Targets.Get("iscsi", diskTarget); ok || c.World().Definitions.Len() != 1 {
			t.Error("the target that came to nothing is still there")
		}
	})
}

// TestTargetsThatCannotShareANode: the two NQNs lead to the same port ID.
func TestTargetsThatCannotShareANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		const rest = `"resource_group":"three","volumes":[{"number":1,"size_kib":1048576}]}`
		c.mustTarget("POST", "nvme-of", `{"nqn":"example:nvme:disk234","service_ip":"10.0.0.90/24",`+rest)
		if status, _, text := c.target("POST", "nvme-of", `{"nqn":"example:nvme:disk373","service_ip":"10.0.0.91/24",`+rest); status != http.StatusBadRequest || !strings.Contains(text, "port ID") {
			t.Errorf("the second target answers %d: %s", status, text)
		}
	})
}

// TestNFSTarget serves two exports by one server.
func TestNFSTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		made := c.mustTarget("POST", "nfs", `{"name":"files","service_ip":"10.0.0.95/24","allowed_ips":["10.0.0.0/24"],"resource_group":"three",
			"volumes":[{"number":1,"size_kib":1048576,"export_path":"/a","file_system_root_owner":{"User":"root","Group":"root"}},{"number":2,"size_kib":1048576,"export_path":"/b","file_system":"xfs"}]}`)
		node := made.Status.Primary
		for name, want := range map[string]string{"export_1_0_files": "/srv/gateway-exports/files/a", "fs_2_files": "/srv/gateway-exports/files/b"} {
			if got := c.services[node].Params(name)["directory"]; got != want {
				t.Errorf("%s is started with %q, want %q", name, got, want)
			}
		}
		c.services[node].Grown()
		c.mustTarget("PUT", "nfs/files/2", `{"size_kib":2097152}`)
		time.Sleep(3 * time.Minute) // simulated time
		if grown := c.services[node].Grown(); len(grown) != 3 || grown[2] != "/srv/gateway-exports/files/b" {
			t.Errorf("the file systems that were grown are %v, want each once", grown)
		}
		c.mustTarget("DELETE", "nfs/files", "")
	})
}

// TestTargetIsGuarded: no call undermines a target, a target that nobody serves says so, and repeating
// its creation never takes it back.
func TestTargetIsGuarded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		body := `{"iqn":"` + diskTarget + `","service_ips":["10.0.0.99/24"],"resource_group":"three","volumes":[{"number":1,"size_kib":1048576}]}`
		c.mustTarget("POST", "iscsi", body)
		c.mustTarget("POST", "iscsi", body)
		for _, s := range c.services {
			s.FailStart("lu1_disk1", true)
			s.Kill("lu1_disk1")
		}
		time.Sleep(2 * time.Minute) // simulated time
		const path, twoPrimaries = "/api/v2/iscsi/" + diskTarget, `{"override_props":{"DrbdOptions/Net/allow-two-primaries":"yes"}}`
		for _, call := range [][4]string{
			{"POST", "/api/v2/iscsi", body, "is not served"},
			{"POST", "/api/v2/iscsi", strings.Replace(body, "1048576", "2097152", 1), "exists"},
			{"PUT", "/v1/resource-definitions/disk1", `{"override_props":{"DrbdOptions/Resource/quorum":"off"}}`, "quorum off"},
			{"PUT", "/v1/resource-groups/three", twoPrimaries, "allow-two-primaries yes"},
			{"PUT", "/v1/resource-definitions/disk1/resource-connections/n1/n3", twoPrimaries, "allow-two-primaries yes"},
			{"PUT", "/v1/node-connections/n2/n3", twoPrimaries, "allow-two-primaries yes"},
			{"POST", "/api/v2/nfs", `{"name":"files","service_ip":"10.0.0.95/24","volumes":[{"number":1,"size_kib":1048576,"export_path":"/` + strings.Repeat("a", 256) + `"}]}`, "too long"},
			{"POST", "/api/v2/nfs", `{"name":"files","service_ip":"10.0.0.95/24","implementation":"ganesha","allowed_ips":["10.0.0.0/24","::/0"]}`, "Field 'allowed_ips'"},
			{"DELETE", "/v1/resource-definitions/disk1/volume-definitions/1", `{}`, "belongs to a target"},
			{"PUT", path, `{"service_ips":["10.0.0.255/24"]}`, "no usable address"},
			{"PUT", path, `{"service_ips":["10.0.0.0/24"]}`, "no usable address"},
			{"PUT", path, `{"service_ips":["10.0.0.99/1"]}`, "no usable address"},
			{"PUT", path, `{"username":"u","password":"NULL12345678"}`, "Field 'password'"},
		} {
			if status, text := c.Call(call[0], call[1], json.RawMessage(call[2])); status < http.StatusBadRequest || !strings.Contains(string(text), call[3]) {
				t.Errorf("%v answers %d: %s", call, status, text)
			}
		}
		if got := c.mustTarget("GET", "iscsi/"+diskTarget, "").Status; len(got.Problems) == 0 {
			t.Errorf("the target that nobody serves is %+v", got)
		}
	})
}
