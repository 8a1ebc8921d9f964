package gateway_test

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
)

const (
	nvmePath = "nvme-of/example:nvme:disk"
	nvmeBody = `{"nqn":"example:nvme:disk","service_ip":"10.0.0.98/24","resource_group":"three",` +
		`"allowed_ips":["10.0.0.5/32","fd00::/64"],"volumes":[{"number":1,"size_kib":65536}]}`
)

// iptables runs iptables on a node, and returns its output.
func (c *gatewayCluster) iptables(node string, args ...string) string {
	c.t.Helper()
	cmd := hostio.Command(append([]string{"iptables", "-w", "-t", "mangle"}, args...)...)
	r, err := hostio.RunChecked(c.t.Context(), c.Node(node).Machine.Process(), cmd)
	if err != nil {
		c.t.Fatal(err)
	}
	return string(r.Stdout)
}

// expectAdmitted checks that the serving node admits only one network, and that no other node has a rule.
func (c *gatewayCluster) expectAdmitted(network string) {
	c.t.Helper()
	primary := c.mustCallGateway("GET", nvmePath, "").Status.Primary
	for node := range c.Services {
		rules := c.iptables(node, "-S")
		isFiltered := strings.Count(rules, "RETURN") == 1 && strings.Contains(rules, "-s "+network+" -j RETURN") &&
			strings.Contains(rules, "-d 10.0.0.98 --dport 4420") && strings.HasSuffix(rules, "-j DROP\n")
		if (node == primary && !isFiltered) || (node != primary && strings.Contains(rules, "HOLDFAST")) {
			c.t.Errorf("%s serves the target for %s, and %s has these rules:\n%s", primary, network, node, rules)
		}
	}
}

func TestNVMeTargetAdmitsOnlyAllowedNetworks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		c.mustCallGateway("POST", "nvme-of", nvmeBody)
		c.expectAdmitted("10.0.0.5/32")
		c.mustCallGateway("PUT", nvmePath, `{"allowed_ips":["10.0.0.6/32"]}`)
		target := c.mustCallGateway("PUT", nvmePath, `{"allowed_initiators":["nqn.2026-01.com.example:client"]}`)
		c.expectAdmitted("10.0.0.6/32")
		c.iptables(target.Status.Primary, "-F")
		time.Sleep(time.Minute)
		c.expectAdmitted("10.0.0.6/32")
		c.expectTargetRejected("POST", nvmePath+"/revert", "", "--allowed-ips")
		c.mustCallGateway("POST", nvmePath+"/stop", "")
		c.expectAdmitted("none")
	})
}

// idleNode returns a node that does not serve the target.
func (c *gatewayCluster) idleNode(primary string) string {
	if primary == "n1" {
		return "n2"
	}
	return "n1"
}

func TestAccessCannotBeChangedWhileANodeWouldKeepTheOldRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		offline := c.idleNode(c.mustCallGateway("POST", "nvme-of", nvmeBody).Status.Primary)
		c.Node(offline).Stop()
		time.Sleep(time.Minute)
		c.expectTargetRejected("PUT", nvmePath, `{"allowed_ips":["10.0.0.6/32"]}`, "resource delete "+offline+" disk")
		c.expectAdmitted("10.0.0.5/32")
		c.Call("DELETE", "/v1/resource-definitions/disk/resources/"+offline, nil)
		c.mustCallGateway("PUT", nvmePath, `{"allowed_ips":["10.0.0.6/32"]}`)
		c.expectAdmitted("10.0.0.6/32")
	})
}

func TestRestartedSatelliteDoesNotServeAStoppedTarget(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		offline := c.idleNode(c.mustCallGateway("POST", "nvme-of", nvmeBody).Status.Primary)
		c.StopPromoter(offline)
		c.Node(offline).Stop()
		time.Sleep(time.Minute)
		c.expectTargetRejected("POST", nvmePath+"/stop", "", "node '"+offline+"' could serve it again")
		c.StopController()
		c.Node(offline).Start(slog.New(slog.DiscardHandler))
		c.StartPromoter(offline)
		for second := range 600 {
			if second == 30 {
				c.StartController()
			}
			time.Sleep(time.Second)
			if running := c.Services[offline].Running(); len(running) > 0 {
				t.Fatalf("%s runs %v after %d seconds", offline, running, second)
			}
		}
		c.mustCallGateway("POST", nvmePath+"/stop", "")
	})
}

func TestTargetIsNotShownAsStoppedWhileAnOfflineNodeServesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		active := c.mustCallGateway("POST", "nvme-of", nvmeBody).Status.Primary
		c.Node(active).Stop()
		time.Sleep(time.Minute)
		c.callGateway("POST", nvmePath+"/stop", "")
		if s := c.mustCallGateway("GET", nvmePath, "").Status; s.Service != "Started" || s.Primary != active {
			t.Errorf("status = %+v, although %s has missed the stop", s, active)
		}
		c.Node(active).Start(slog.New(slog.DiscardHandler))
		time.Sleep(time.Minute)
		if s := c.mustCallGateway("GET", nvmePath, "").Status; s.Service != "Stopped" {
			t.Errorf("status = %+v after %s has returned", s, active)
		}
	})
}

func TestRepeatedStopNeedsNoNodeThatKnowsOfTheFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		offline := c.idleNode(c.mustCallGateway("POST", "nvme-of", nvmeBody).Status.Primary)
		c.mustCallGateway("POST", nvmePath+"/stop", "")
		c.Node(offline).Stop()
		time.Sleep(time.Minute)
		c.mustCallGateway("POST", nvmePath+"/stop", "")
		c.mustCallGateway("POST", nvmePath+"/start", "")
		c.expectTargetRejected("POST", nvmePath+"/stop", "", "could serve it again")
	})
}

func TestStopSucceedsOnceTheOfflineNodeIsExcluded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		offline := c.idleNode(c.mustCallGateway("POST", "nvme-of", nvmeBody).Status.Primary)
		c.Node(offline).Stop()
		time.Sleep(time.Minute)
		c.callGateway("POST", nvmePath+"/stop", "")
		c.Call("DELETE", "/v1/resource-definitions/disk/resources/"+offline, nil)
		time.Sleep(time.Minute)
		c.mustCallGateway("POST", nvmePath+"/stop", "")
		time.Sleep(10 * time.Minute)
		if running := c.Services[offline].Running(); len(running) > 0 {
			t.Errorf("%s runs %v", offline, running)
		}
	})
}

func TestRestartedSatellitesTakeATargetOverWithoutTheController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		primary := c.mustCallGateway("POST", "nvme-of", nvmeBody).Status.Primary
		c.StopController()
		for _, node := range clustertest.OtherNodes(primary) {
			c.StopPromoter(node)
			c.Node(node).Stop()
			c.Node(node).Start(slog.New(slog.DiscardHandler))
			c.StartPromoter(node)
		}
		c.PowerOff(primary)
		time.Sleep(90 * time.Second)
		serving := 0
		for _, node := range clustertest.OtherNodes(primary) {
			serving += min(len(c.Services[node].Running()), 1)
		}
		if serving != 1 {
			t.Errorf("%d nodes serve the target", serving)
		}
	})
}

func TestNodeThatCannotApplyAChangeDoesNotKeepTheOldRules(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		unfit := c.idleNode(c.mustCallGateway("POST", "nvme-of", nvmeBody).Status.Primary)
		host := c.Node(unfit).Machine.Process()
		if err := host.Remove(t.Context(), "/usr/lib/ocf/resource.d/heartbeat/nvmet-port"); err != nil {
			t.Fatal(err)
		}
		c.mustCallGateway("PUT", nvmePath, `{"allowed_ips":["10.0.0.6/32"]}`)
		if files, err := host.Glob(t.Context(), "/etc/drbd-reactor.d/*.toml"); len(files) > 0 || err != nil {
			t.Errorf("%s still has %v: %v", unfit, files, err)
		}
	})
}

func TestChangeDoesNotSucceedWhileANodeHasAnEditedFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		node := c.idleNode(c.mustCallGateway("POST", "nvme-of", nvmeBody).Status.Primary)
		host, path := c.Node(node).Machine.Process(), "/etc/drbd-reactor.d/linstor-gateway-nvmeof-disk.toml"
		text, err := host.ReadFile(t.Context(), path)
		if err == nil {
			err = host.WriteFile(t.Context(), hostio.File{Path: path, Data: append(text, "# edited\n"...)})
		}
		if err != nil {
			t.Fatal(err)
		}
		c.expectTargetRejected("PUT", nvmePath, `{"allowed_ips":["10.0.0.6/32"]}`, "modified manually")
	})
}

func TestNetworksAreRefusedUnderDRBDReactor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		for _, s := range c.Services {
			s.Enable("drbd-reactor.service")
		}
		c.expectTargetRejected("POST", "nvme-of", nvmeBody, "drbd-reactor cannot restrict")
	})
}

func TestTargetStopsAfterItsNodeHasFailed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		failed := c.mustCallGateway("POST", "nvme-of", nvmeBody).Status.Primary
		c.PowerOff(failed)
		time.Sleep(time.Minute)
		c.expectTargetRejected("POST", nvmePath+"/stop", "", "has stopped, but node '"+failed+"'")
		if status := c.mustCallGateway("GET", nvmePath, "").Status; status.Primary != "" {
			t.Errorf("the stopped target is active on %s", status.Primary)
		}
		if _, _, text := c.callGateway("DELETE", nvmePath, ""); strings.Contains(text, "still uses") {
			t.Errorf("the deletion blames a node that is down: %s", text)
		}
	})
}

func TestNetworksMustAdmitAnyClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		c.expectTargetRejected("POST", "nvme-of", strings.Replace(nvmeBody, `"10.0.0.5/32",`, "", 1), "IP version")
		c.expectTargetRejected("POST", "nfs", `{"name":"share","service_ip":"10.0.0.98/24","resource_group":"three",`+
			`"allowed_ips":["fd00::/64"],"volumes":[{"number":1,"size_kib":65536,"export_path":"/"}]}`, "IP version")
	})
}
