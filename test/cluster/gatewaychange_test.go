package cluster

import (
	"bytes"
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const diskBody = `{"iqn":"` + diskTarget + `","service_ips":["10.0.0.99/24"],"resource_group":"three","volumes":[{"number":1,"size_kib":65536}]}`

// refusedTarget makes a call that has to fail with some words.
func (c *tended) refusedTarget(method, path, body, want string) {
	c.t.Helper()
	if status, _, text := c.target(method, path, body); status < http.StatusBadRequest || !strings.Contains(text, want) {
		c.t.Errorf("%s %s answers %d without %q: %s", method, path, status, want, text)
	}
}

// tool gives all nodes a program that always answers the same.
func (c *tended) tool(name, stdout string) {
	for n := range c.services {
		c.Node(n).Machine.Register(name, func(*simhost.Machine, hostio.Cmd) hostio.Result { return hostio.Result{Stdout: []byte(stdout)} })
	}
}

// stopped lists the agents that a node has stopped so far, in order.
func (c *tended) stopped(node string) (agents []string) {
	for _, command := range c.Node(node).Machine.Commands() {
		if program, ok := strings.CutSuffix(command.String(), " stop"); ok {
			agents = append(agents, program[strings.LastIndex(program, "/")+1:])
		}
	}
	return agents
}

// TestNodesJudgeTargets: what only nodes can know is refused before anything is stored, or told.
func TestNodesJudgeTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		c.tool("ip", "10.0.0.99 via 192.168.0.1 dev eth0")
		c.refusedTarget("POST", "iscsi", diskBody, "from a network of the nodes")
		c.tool("ip", "10.0.0.99 dev eth0 lladdr 52:54:00:00:00:09 REACHABLE")
		c.refusedTarget("POST", "iscsi?dry_run=true", diskBody, "10.0.0.99 is in use")
		c.refusedTarget("POST", "iscsi", diskBody, "10.0.0.99 is in use")
		if c.World().Definitions.Len() > 0 {
			t.Fatal("a refused target has left a resource")
		}
		c.tool("ip", "10.0.0.99 dev eth0")
		c.Node("n2").Machine.Unlink("/usr/local/sbin/iptables")
		if made := c.mustTarget("POST", "iscsi", diskBody); !strings.Contains(made.Status.Problems["n2"], "package iptables") {
			t.Errorf("the answer does not tell what n2 lacks: %+v", made.Status)
		}
		for _, call := range []string{"/api/v2/health", "/v1/explain/resources/disk1"} {
			if _, text := c.Call("GET", call, nil); !bytes.Contains(text, []byte("package iptables")) {
				t.Errorf("%s answers %s", call, text)
			}
		}
		c.refusedTarget("POST", "iscsi", strings.Replace(diskBody, "65536", "131072", 1), "exists")
		c.tool("ss", "ESTAB 0 0 10.0.0.99:3260 10.0.0.7:40000\n")
		c.refusedTarget("DELETE", "iscsi/"+diskTarget, "", "10.0.0.7")
		c.mustTarget("DELETE", "iscsi/"+diskTarget+"?force=true", "")
	})
}

// TestTargetEditedAndRolledBack: a target changes behind its closed port and after its units; a snapshot
// is taken while it is served, and clients know the volume after a rollback.
func TestTargetEditedAndRolledBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		const call, definition = "iscsi/" + diskTarget, "/v1/resource-definitions/disk1"
		node := c.mustTarget("POST", "iscsi", diskBody).Status.Primary
		unit := c.services[node].Params("lu1_disk1")
		c.mustTarget("PUT", call, `{"allowed_initiators":["iqn.2026-01.com.example:a"]}`)
		time.Sleep(5 * time.Second) // simulated time
		if got := c.stopped(node); !slices.Equal(got, []string{"portblock", "iSCSILogicalUnit", "iSCSITarget"}) {
			t.Errorf("the change has stopped %v", got)
		}
		c.Must("POST", definition+"/snapshots", v1.Snapshot{Name: "before"})
		c.mustTarget("POST", call+"/stop", "")
		c.Must("POST", definition+"/snapshot-rollback/before", nil)
		if _, text := c.Call("DELETE", definition, nil); !bytes.Contains(text, []byte("belongs to a target")) {
			t.Errorf("deleting the resource of a target answers %s", text)
		}
		node = c.mustTarget("POST", call+"/start", "").Status.Primary
		if got := c.services[node].Params("lu1_disk1"); !maps.Equal(got, unit) {
			t.Errorf("the unit was %v and is %v", unit, got)
		}
	})
}

// TestSeveralNFSTargets: the kernel's server has several addresses, NFS-Ganesha several targets.
func TestSeveralNFSTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		const rest = `"resource_group":"three","volumes":[{"number":1,"size_kib":65536}]}`
		const second = `{"name":"mail","service_ip":"10.0.0.97/24",` + rest
		node := c.mustTarget("POST", "nfs", `{"name":"home","service_ips":["10.0.0.95/24","10.0.0.96/24"],`+rest).Status.Primary
		if got := c.services[node].Params("service_ip1_home")["ip"]; got != "10.0.0.96" {
			t.Errorf("the second address is %q", got)
		}
		// The first entry of the start list changes, so that all entries are stopped.
		c.mustTarget("PUT", "nfs/home", `{"service_ip":"10.0.0.94/24"}`)
		c.refusedTarget("POST", "nfs", second, "ganesha")
		c.refusedTarget("PUT", "nfs/home", `{"implementation":"ganesha"}`, "stop the target")
		c.mustTarget("POST", "nfs/home/stop", "")
		c.mustTarget("PUT", "nfs/home", `{"implementation":"ganesha"}`)
		c.mustTarget("POST", "nfs/home/start", "")
		if made := c.mustTarget("POST", "nfs", second); made.Implementation != "ganesha" || made.Status.Service != "Started" {
			t.Errorf("the second target is %+v", made)
		}
	})
}

// TestTargetTakenOver: a target in an external file is listed beside broken files, and is taken over
// and handed back without a service being stopped.
func TestTargetTakenOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		const call, file = "iscsi/" + diskTarget, gatewayconf.Dir + "linstor-gateway-iscsi-disk1.toml"
		put := func(name, text string) {
			c.Must("PUT", "/v1/files/"+url.PathEscape(name), v1.ExternalFile{Content: base64.StdEncoding.EncodeToString([]byte(text))})
			time.Sleep(5 * time.Second) // simulated time
		}
		node := c.mustTarget("POST", "iscsi", diskBody).Status.Primary
		c.mustTarget("POST", call+"/revert", "")
		policy := func() string {
			d, _ := c.World().Definitions.Get("disk1")
			return d.Props["DrbdOptions/Resource/on-no-quorum"]
		}
		if policy() != "io-error" {
			t.Errorf("drbd-reactor gets a target with on-no-quorum %s", policy())
		}
		stored, _ := c.World().File(file)
		_, text, _ := strings.Cut(string(stored.Content), "\n")
		put(file, text+"preferred-nodes = [\""+node+"\"]\n")
		c.refusedTarget("POST", call+"/upgrade", "", "promoter settings")
		if got := c.stopped(node); len(got) > 0 {
			t.Errorf("handing back has stopped %v", got)
		}
		put(file, strings.ReplaceAll(text, gatewayconf.SerialOf(diskTarget, 1), "0ldser1a1"))
		put(gatewayconf.Dir+"linstor-gateway-iscsi-broken.toml", "[[promoter")
		if _, _, list := c.target("GET", "iscsi", ""); !strings.Contains(list, diskTarget) || !strings.Contains(list, "iscsi-broken.toml") {
			t.Errorf("the list is %s", list)
		}
		before := len(c.stopped(node))
		c.mustTarget("PUT", call+"/2", `{"size_kib":65536}`)
		time.Sleep(2 * time.Minute) // simulated time
		if got := c.stopped(node)[before:]; len(got) > 0 || c.services[node].Params("lu1_disk1")["scsi_sn"] != "0ldser1a1" {
			t.Errorf("taking over has stopped %v, and the unit is %v", got, c.services[node].Params("lu1_disk1"))
		}
		if policy() != "suspend-io" {
			t.Errorf("the target was taken over with on-no-quorum %s", policy())
		}
		c.mustTarget("DELETE", call, "")
		if _, left := c.World().File(file); left || len(c.services[node].Running()) > 0 {
			t.Error("the deleted target has left its file or services")
		}
	})
}
