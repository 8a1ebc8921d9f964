package gateway_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

const diskBody = `{"iqn":"` + diskTarget +
	`","service_ips":["10.0.0.99/24"],"resource_group":"three","volumes":[{"number":1,"size_kib":65536}]}`

// expectTargetRejected sends a gateway request that must fail with an error that contains want.
func (c *gatewayCluster) expectTargetRejected(method, path, body, want string) {
	c.t.Helper()
	if status, _, text := c.callGateway(method, path, body); status < http.StatusBadRequest ||
		!strings.Contains(text, want) {
		c.t.Errorf("%s %s returned %d, want an error that contains %q: %s", method, path, status, want, text)
	}
}

// stubCommand installs a command on all nodes that always prints stdout.
func (c *gatewayCluster) stubCommand(name, stdout string) {
	for n := range c.Services {
		c.Node(n).Machine.Register(name, func(*simhost.Machine, hostio.Cmd) hostio.Result {
			return hostio.Result{Stdout: []byte(stdout)}
		})
	}
}

// stoppedAgents returns the resource agents that a node has stopped so far, in order.
func (c *gatewayCluster) stoppedAgents(node string) (agents []string) {
	for _, command := range c.Node(node).Machine.Commands() {
		if binary, ok := strings.CutSuffix(command.String(), " stop"); ok {
			agents = append(agents, binary[strings.LastIndex(binary, "/")+1:])
		}
	}
	return agents
}

// TestTargetChecksOnNodes covers problems that only the nodes can detect. They must be rejected before
// anything is stored, or be reported in the response.
func TestTargetChecksOnNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		c.stubCommand("ip", "10.0.0.99 via 192.168.0.1 dev eth0")
		c.expectTargetRejected("POST", "iscsi", diskBody, "from a subnet of the nodes")
		c.stubCommand("ip", "10.0.0.99 dev eth0 lladdr 52:54:00:00:00:09 REACHABLE")
		c.expectTargetRejected("POST", "iscsi?dry_run=true", diskBody, "10.0.0.99 is in use")
		c.expectTargetRejected("POST", "iscsi", diskBody, "10.0.0.99 is in use")
		if c.World().Definitions.Len() > 0 {
			t.Fatal("a rejected target left a resource definition behind")
		}
		c.stubCommand("ip", "10.0.0.99 dev eth0")
		c.Node("n2").Machine.Unlink("/usr/local/sbin/iptables")
		if created := c.mustCallGateway("POST", "iscsi", diskBody); !strings.Contains(created.Status.Problems["n2"],
			"package iptables") {
			t.Errorf("the response does not report the package that is missing on n2: %+v", created.Status)
		}
		for _, endpoint := range []string{"/api/v2/health", "/v1/explain/resources/disk1"} {
			if _, text := c.Call("GET", endpoint, nil); !bytes.Contains(text, []byte("package iptables")) {
				t.Errorf("%s returned %s", endpoint, text)
			}
		}
		c.expectTargetRejected("POST", "iscsi", strings.Replace(diskBody, "65536", "131072", 1), "exists")
		c.stubCommand("ss", "ESTAB 0 0 10.0.0.99:3260 10.0.0.7:40000\n")
		c.expectTargetRejected("DELETE", "iscsi/"+diskTarget, "", "10.0.0.7")
		c.mustCallGateway("DELETE", "iscsi/"+diskTarget+"?force=true", "")
	})
}

// TestTargetEditedAndRolledBack checks that a target is reconfigured only after its port is blocked and its
// logical units are stopped, that a snapshot can be taken while it is served, and that the volume keeps its
// identity for clients after a rollback.
func TestTargetEditedAndRolledBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		const endpoint, definition = "iscsi/" + diskTarget, "/v1/resource-definitions/disk1"
		node := c.mustCallGateway("POST", "iscsi", diskBody).Status.Primary
		unit := c.Services[node].Params("lu1_disk1")
		c.mustCallGateway("PUT", endpoint, `{"allowed_initiators":["iqn.2026-01.com.example:a"]}`)
		time.Sleep(5 * time.Second) // simulated time
		if got := c.stoppedAgents(node); !slices.Equal(got, []string{"portblock", "iSCSILogicalUnit", "iSCSITarget"}) {
			t.Errorf("agents stopped by the change = %v", got)
		}
		c.Must("POST", definition+"/snapshots", v1.Snapshot{Name: "before"})
		c.mustCallGateway("POST", endpoint+"/stop", "")
		c.Must("POST", definition+"/snapshot-rollback/before", nil)
		if _, text := c.Call("DELETE", definition, nil); !bytes.Contains(text, []byte("belongs to a gateway target")) {
			t.Errorf("deleting the resource of a target returned %s", text)
		}
		node = c.mustCallGateway("POST", endpoint+"/start", "").Status.Primary
		if got := c.Services[node].Params("lu1_disk1"); !maps.Equal(got, unit) {
			t.Errorf("logical unit parameters changed from %v to %v", unit, got)
		}
	})
}

// TestMultipleNFSTargets checks that the kernel NFS server supports several addresses and that NFS-Ganesha
// supports several targets.
func TestMultipleNFSTargets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		const rest = `"resource_group":"three","volumes":[{"number":1,"size_kib":65536}]}`
		const second = `{"name":"mail","service_ip":"10.0.0.97/24",` + rest
		node := c.mustCallGateway("POST", "nfs", `{"name":"home","service_ips":["10.0.0.95/24","10.0.0.96/24"],`+rest).
			Status.Primary
		if got := c.Services[node].Params("service_ip1_home")["ip"]; got != "10.0.0.96" {
			t.Errorf("second service IP = %q", got)
		}
		// This changes the first entry of the start list, so all entries are stopped.
		c.mustCallGateway("PUT", "nfs/home", `{"service_ip":"10.0.0.94/24"}`)
		c.expectTargetRejected("POST", "nfs", second, "ganesha")
		c.expectTargetRejected("PUT", "nfs/home", `{"implementation":"ganesha"}`, "stop the target")
		c.mustCallGateway("POST", "nfs/home/stop", "")
		c.mustCallGateway("PUT", "nfs/home", `{"implementation":"ganesha"}`)
		c.mustCallGateway("POST", "nfs/home/start", "")
		if created := c.mustCallGateway("POST", "nfs", second); created.Implementation != "ganesha" ||
			created.Status.Service != "Started" {
			t.Errorf("second target = %+v", created)
		}
	})
}

// TestTargetRevertAndAdopt checks that a target that is defined in an external file is listed even if other
// files are invalid, and that neither reverting nor adopting it stops a service.
func TestTargetRevertAndAdopt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		const endpoint, file = "iscsi/" + diskTarget, gatewayconf.Dir + "linstor-gateway-iscsi-disk1.toml"
		putFile := func(name, text string) {
			c.Must("PUT", "/v1/files/"+url.PathEscape(name),
				v1.ExternalFile{Content: base64.StdEncoding.EncodeToString([]byte(text))})
			time.Sleep(5 * time.Second) // simulated time
		}
		node := c.mustCallGateway("POST", "iscsi", diskBody).Status.Primary
		c.mustCallGateway("POST", endpoint+"/revert", "")
		policy := func() string {
			d, _ := c.World().Definitions.Get("disk1")
			return d.Props["DrbdOptions/Resource/on-no-quorum"]
		}
		if policy() != "io-error" {
			t.Errorf("the target was reverted to drbd-reactor with on-no-quorum %s", policy())
		}
		stored, _ := c.World().File(file)
		_, text, _ := strings.Cut(string(stored.Content), "\n")
		putFile(file, text+"preferred-nodes = [\""+node+"\"]\n")
		c.expectTargetRejected("POST", endpoint+"/upgrade", "", "promoter settings")
		if got := c.stoppedAgents(node); len(got) > 0 {
			t.Errorf("the revert stopped %v", got)
		}
		putFile(file, strings.ReplaceAll(text, gatewayconf.SerialOf(diskTarget, 1), "0ldser1a1"))
		putFile(gatewayconf.Dir+"linstor-gateway-iscsi-broken.toml", "[[promoter")
		if _, _, list := c.callGateway("GET", "iscsi", ""); !strings.Contains(list, diskTarget) ||
			!strings.Contains(list, "iscsi-broken.toml") {
			t.Errorf("target list = %s", list)
		}
		before := len(c.stoppedAgents(node))
		c.mustCallGateway("PUT", endpoint+"/2", `{"size_kib":65536}`)
		time.Sleep(2 * time.Minute) // simulated time
		if got := c.stoppedAgents(node)[before:]; len(got) > 0 ||
			c.Services[node].Params("lu1_disk1")["scsi_sn"] != "0ldser1a1" {
			t.Errorf("the adoption stopped %v; logical unit parameters = %v", got, c.Services[node].Params("lu1_disk1"))
		}
		if policy() != "suspend-io" {
			t.Errorf("the target was adopted with on-no-quorum %s", policy())
		}
		c.mustCallGateway("DELETE", endpoint, "")
		if _, exists := c.World().File(file); exists || len(c.Services[node].Running()) > 0 {
			t.Error("the deleted target left its file or services behind")
		}
	})
}

// TestStopRightAfterStart stops a target at various times before and while the promoters start it.
func TestStopRightAfterStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		c.mustCallGateway("POST", "iscsi", diskBody)
		for delay := time.Millisecond; delay < 4*time.Second; delay += 300 * time.Millisecond {
			go c.callGateway("POST", "iscsi/"+diskTarget+"/start", "")
			time.Sleep(delay) // simulated time
			c.mustCallGateway("POST", "iscsi/"+diskTarget+"/stop", "")
			for range 30 {
				for node, s := range c.Services {
					if running := s.Running(); len(running) > 0 {
						t.Fatalf("after a delay of %s, %s runs %v", delay, node, running)
					}
				}
				time.Sleep(100 * time.Millisecond) // simulated time
			}
		}
	})
}

const diskFile = gatewayconf.Dir + "linstor-gateway-iscsi-disk1.toml"

// withoutFiles is a satellite that gets no instructions for its external files while isActive is set.
type withoutFiles struct {
	link.Peer
	isActive *atomic.Bool
}

func (p withoutFiles) Apply(ctx context.Context, set wire.Set) (wire.SetResponse, error) {
	if p.isActive.Load() {
		set.Files = nil
	}
	return p.Peer.Apply(ctx, set)
}

// missRevert reverts a target without the nodes taking over its file, and stops the node that it returns.
func missRevert(t *testing.T) (c *gatewayCluster, node string) {
	t.Helper()
	base := clustertest.New(t)
	var missesFiles atomic.Bool
	base.WrapLink = func(_ *cluster.Node, p link.Peer) link.Peer { return withoutFiles{p, &missesFiles} }
	c = startGatewayCluster(t, base)
	node = c.mustCallGateway("POST", "iscsi", diskBody).Status.Primary
	missesFiles.Store(true)
	status, _, text := c.callGateway("POST", "iscsi/"+diskTarget+"/revert", "")
	if status < http.StatusBadRequest || !strings.Contains(text, "has not taken over the file") {
		t.Errorf("the revert returned %d: %s", status, text)
	}
	c.Node(node).Stop()
	time.Sleep(10 * time.Second) // simulated time
	missesFiles.Store(false)
	return c, node
}

// expectAlert checks, after the nodes have had time to report, whether the cluster's status contains a text.
func (c *gatewayCluster) expectAlert(text string, want bool) {
	c.t.Helper()
	time.Sleep(2 * time.Minute) // simulated time
	if _, status := c.Call("GET", "/v1/status", nil); strings.Contains(string(status), text) != want {
		c.t.Errorf("want %q: %v; the status is %s", text, want, status)
	}
}

func TestLeftoverTargetFileRaisesAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, node := missRevert(t)
		defer c.Close()
		c.Must("DELETE", "/v1/files/"+url.PathEscape(diskFile), nil)
		c.Node(node).Start(c.Logger())
		c.expectAlert("Node "+node+" can serve a gateway target", true)
		if err := c.Node(node).Machine.Remove(t.Context(), diskFile); err != nil {
			t.Fatal(err)
		}
		c.expectAlert("Node "+node+" can serve a gateway target", false)
	})
}

func TestInvalidServiceFileRaisesAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		c.mustCallGateway("POST", "iscsi", diskBody)
		c.expectAlert(diskFile, false)
		c.mustCallGateway("POST", "iscsi/"+diskTarget+"/revert", "")
		c.expectAlert(diskFile, false)
		stored, _ := c.World().File(diskFile)
		for _, content := range []string{"garbage [[", string(stored.Content)} {
			c.Must("PUT", "/v1/files/"+url.PathEscape(diskFile),
				v1.ExternalFile{Content: base64.StdEncoding.EncodeToString([]byte(content))})
			c.expectAlert(diskFile, content != string(stored.Content))
		}
	})
}

func TestUnreadableServiceFileRaisesAnAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		node := c.mustCallGateway("POST", "iscsi", diskBody).Status.Primary
		c.mustCallGateway("POST", "iscsi/"+diskTarget+"/revert", "")
		c.Node(node).Machine.SetFaults(simhost.FaultFunc(func(p simhost.Point) simhost.Fault {
			if p.Path == diskFile {
				return simhost.Fault{Kind: simhost.Fail}
			}
			return simhost.Fault{}
		}))
		c.expectAlert(diskFile+" on node "+node, true)
		c.Node(node).Machine.SetFaults(simhost.NoFaults{})
		c.expectAlert(diskFile, false)
	})
}

// TestEditAfterAMissedRevert checks a node that never sees the external file with the target's content.
func TestEditAfterAMissedRevert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, node := missRevert(t)
		defer c.Close()
		stored, _ := c.World().File(diskFile)
		edited := string(stored.Content) + "# edited\n"
		c.Must("PUT", "/v1/files/"+url.PathEscape(diskFile),
			v1.ExternalFile{Content: base64.StdEncoding.EncodeToString([]byte(edited))})
		c.Node(node).Start(c.Logger())
		time.Sleep(time.Minute) // simulated time
		if got, err := c.Node(node).Machine.ReadFile(t.Context(), diskFile); err != nil || string(got) != edited {
			t.Errorf("the node has %q, %v", got, err)
		}
	})
}

// TestRevertNeedsAllNodes guards against a node that keeps the target's file after the external file is deleted.
func TestRevertNeedsAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		node := c.mustCallGateway("POST", "iscsi", diskBody).Status.Primary
		c.Node(node).Stop()
		time.Sleep(10 * time.Second) // simulated time
		status, _, text := c.callGateway("POST", "iscsi/"+diskTarget+"/revert", "")
		if _, reverted := c.World().File(diskFile); reverted || !strings.Contains(text, "'"+node+"' is offline") {
			t.Errorf("the revert returned %d: %s", status, text)
		}
		c.Node(node).Start(c.Logger())
		time.Sleep(time.Minute) // simulated time
		c.mustCallGateway("POST", "iscsi/"+diskTarget+"/revert", "")
	})
}
