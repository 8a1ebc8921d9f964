package gateway_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/cluster/clustertest"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// servingHost is a simulated host that serves the target disk1. Like the kernel, it blocks the resource
// agents that use the volumes while I/O is suspended. It fails the test if I/O fails while clients could
// still receive the error.
type servingHost struct {
	*simhost.Process
	c    *gatewayCluster
	node string
	// before is called before each command runs.
	before            func(command string)
	connectionsKilled atomic.Bool
}

func (h *servingHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	command := strings.Join(c.Argv, " ")
	h.before(command)
	if strings.HasPrefix(command, "ss --kill") {
		h.connectionsKilled.Store(true)
		return hostio.Result{}, nil
	}
	usesVolume := slices.ContainsFunc(c.Env, func(v string) bool {
		key, _, _ := strings.Cut(strings.TrimPrefix(v, "OCF_RESKEY_"), "=")
		return slices.Contains([]string{"tickle_dir", "directory", "path", "backing_path"}, key)
	})
	drbd := h.c.Node(h.node).DRBD
	for range 600 {
		if !usesVolume || !errors.Is(drbd.WriteError("disk1"), simhost.ErrSuspended) {
			break
		}
		time.Sleep(100 * time.Millisecond) // simulated time
	}
	result, err := h.Process.Run(ctx, c)
	if errors.Is(drbd.WriteError("disk1"), syscall.EIO) {
		reachable := slices.ContainsFunc(h.c.Services[h.node].Running(), admitsClients)
		if reachable || !h.connectionsKilled.Load() {
			h.c.t.Errorf("after %q, I/O fails while clients are connected", command)
		}
	}
	return result, err
}

// admitsClients reports whether a service makes a target reachable.
func admitsClients(service string) bool {
	return strings.HasPrefix(service, "service_ip") || strings.HasPrefix(service, "portunblock")
}

// isolate cuts the replication links of a node.
func (c *gatewayCluster) isolate(node string) {
	for _, peer := range clustertest.OtherNodes(node) {
		c.Network.Cut(node, peer)
	}
}

func TestClientsSeeNoErrorWhenQuorumIsLost(t *testing.T) {
	const rest = `"resource_group":"three","volumes":[{"number":1,"size_kib":65536`
	for protocol, body := range map[string]string{
		"iscsi":   `{"iqn":"` + diskTarget + `","service_ips":["10.0.0.99/24"],` + rest + `}]}`,
		"nvme-of": `{"nqn":"example:nvme:disk1","service_ip":"10.0.0.99/24",` + rest + `}]}`,
		"nfs":     `{"name":"disk1","service_ip":"10.0.0.99/24",` + rest + `,"export_path":"/"}]}`,
	} {
		t.Run(protocol, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newGatewayCluster(t)
				defer c.Close()
				node := c.mustCallGateway("POST", protocol, body).Status.Primary
				c.serveOn(node, func(string) {})
				c.isolate(node)
				time.Sleep(20 * time.Second) // simulated time
				if running := c.Services[node].Running(); len(running) > 0 {
					t.Errorf("%s still runs %v", node, running)
				}
				peers := clustertest.OtherNodes(node)
				if len(c.Services[peers[0]].Running())+len(c.Services[peers[1]].Running()) == 0 {
					t.Error("no other node serves the target")
				}
				if duplicates := c.Services[node].DuplicateStarts(); len(duplicates) > 0 {
					t.Errorf("services ran twice: %v", duplicates)
				}
			})
		})
	}
}

// TestFenceRecreatesStaleConnections checks only the commands that are run. The lab scenario
// gateway/replication-lost checks that DRBD then resynchronizes the failed writes.
func TestFenceRecreatesStaleConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		node := c.mustCallGateway("POST", "iscsi", diskBody).Status.Primary
		var commands []string
		c.serveOn(node, func(command string) {
			if strings.Contains(command, "--force") || strings.Contains(command, "del-peer") ||
				strings.Contains(command, "adjust") {
				commands = append(commands, command)
			}
		})
		peer, _ := c.World().Resources.Get("disk1", clustertest.OtherNodes(node)[0])
		c.isolate(node)
		c.Node(node).DRBD.SetOutOfSync("disk1", 1, peer.DRBD.NodeID)
		time.Sleep(20 * time.Second) // simulated time
		want := []string{"drbdsetup secondary --force disk1", fmt.Sprint("drbdsetup del-peer disk1 ", peer.DRBD.NodeID),
			"drbdadm adjust --skip-disk disk1"}
		if !slices.Equal(commands, want) {
			t.Errorf("commands = %q, want %q", commands, want)
		}
	})
}

func TestQuorumLostWhileTargetStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		node := c.mustCallGateway("POST", "iscsi", diskBody).Status.Primary
		c.serveOn(node, func(command string) {
			if strings.HasSuffix(command, "portblock stop") {
				c.isolate(node)
			}
		})
		start := time.Now()
		c.mustCallGateway("POST", "iscsi/"+diskTarget+"/stop", "")
		if running := c.Services[node].Running(); len(running) > 0 || time.Since(start) > 20*time.Second {
			t.Errorf("after %s of simulated time, %s runs %v", time.Since(start), node, running)
		}
	})
}

// serveOn restarts the promoter of a node on a servingHost.
func (c *gatewayCluster) serveOn(node string, before func(command string)) {
	c.StopPromoter(node)
	c.StartPromoterOn(node, &servingHost{Process: c.Node(node).Machine.Process(), c: c, node: node, before: before})
	time.Sleep(10 * time.Second) // simulated time
}

func TestTargetThatFailsIORaisesAlert(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newGatewayCluster(t)
		defer c.Close()
		c.mustCallGateway("POST", "iscsi", diskBody)
		time.Sleep(time.Minute) // simulated time
		c.ExpectAlerts()
		c.Must("PUT", "/v1/resource-definitions/disk1", v1.ResourceDefinitionModify{
			OverrideProps: map[string]string{"DrbdOptions/Resource/on-no-quorum": "io-error"}})
		c.ExpectAlerts("get I/O errors")
		c.mustCallGateway("DELETE", "iscsi/"+diskTarget, "")
		time.Sleep(2 * time.Minute) // simulated time
		c.ExpectAlerts()
	})
}
