package cluster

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

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// servingHost blocks the agents that use the volumes of disk1 while I/O is suspended, as the kernel
// does, and fails the test if I/O fails while clients can receive the error.
type servingHost struct {
	*simhost.Process
	c    *tended
	node string
	// before is called with each command.
	before  func(command string)
	aborted atomic.Bool
}

func (h *servingHost) Run(ctx context.Context, c hostio.Cmd) (hostio.Result, error) {
	command := strings.Join(c.Argv, " ")
	h.before(command)
	if strings.HasPrefix(command, "ss --kill") {
		h.aborted.Store(true)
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
		reachable := slices.ContainsFunc(h.c.services[h.node].Running(), func(name string) bool {
			return strings.HasPrefix(name, "service_ip") || strings.HasPrefix(name, "portunblock")
		})
		if reachable || !h.aborted.Load() {
			h.c.t.Errorf("after %q I/O fails while clients are connected", command)
		}
	}
	return result, err
}

// isolate cuts the replication links of a node.
func (c *tended) isolate(node string) {
	for _, peer := range others(node) {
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
				c := gatewayCluster(t)
				defer c.end()
				node := c.mustTarget("POST", protocol, body).Status.Primary
				c.serveOn(node, func(string) {})
				c.isolate(node)
				time.Sleep(20 * time.Second) // simulated time
				if left := c.services[node].Running(); len(left) > 0 {
					t.Errorf("%s still runs %v", node, left)
				}
				peers := others(node)
				if len(c.services[peers[0]].Running())+len(c.services[peers[1]].Running()) == 0 {
					t.Error("no other node serves the target")
				}
				if twice := c.services[node].Duplicates(); len(twice) > 0 {
					t.Errorf("services ran twice: %v", twice)
				}
			})
		})
	}
}

// TestFenceRenewsConnectionsThatMissWrites covers the commands. That DRBD then resynchronizes the
// failed writes is checked by the lab scenario gateway/replication-lost.
func TestFenceRenewsConnectionsThatMissWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		node := c.mustTarget("POST", "iscsi", diskBody).Status.Primary
		var commands []string
		c.serveOn(node, func(command string) {
			if strings.Contains(command, "--force") || strings.Contains(command, "del-peer") || strings.Contains(command, "adjust") {
				commands = append(commands, command)
			}
		})
		peer, _ := c.World().Resources.Get("disk1", others(node)[0])
		c.isolate(node)
		c.Node(node).DRBD.MarkStale("disk1", 1, peer.DRBD.NodeID)
		time.Sleep(20 * time.Second) // simulated time
		want := []string{"drbdsetup secondary --force disk1", fmt.Sprint("drbdsetup del-peer disk1 ", peer.DRBD.NodeID),
			"drbdadm adjust --skip-disk disk1"}
		if !slices.Equal(commands, want) {
			t.Errorf("the commands were %q, want %q", commands, want)
		}
	})
}

func TestQuorumLostWhileTargetStops(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := gatewayCluster(t)
		defer c.end()
		node := c.mustTarget("POST", "iscsi", diskBody).Status.Primary
		c.serveOn(node, func(command string) {
			if strings.HasSuffix(command, "portblock stop") {
				c.isolate(node)
			}
		})
		begun := time.Now()
		c.mustTarget("POST", "iscsi/"+diskTarget+"/stop", "")
		if left := c.services[node].Running(); len(left) > 0 || time.Since(begun) > 20*time.Second {
			t.Errorf("after %s of simulated time %s runs %v", time.Since(begun), node, left)
		}
	})
}

// serveOn restarts the promoter of a node on a servingHost.
func (c *tended) serveOn(node string, before func(command string)) {
	c.stops[node]()
	c.tendOn(node, &servingHost{Process: c.Node(node).Machine.Process(), c: c, node: node, before: before})
	time.Sleep(10 * time.Second) // simulated time
}
