package scenario

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-storage/holdfast/test/lab/vm"
)

// replicaPair is a volume that is diskful on a node and on one of its peers, as seen from that node.
type replicaPair struct {
	resource         string
	volume           int
	peer             int
	peerName         string
	disk, peerDisk   string
	connection, repl string
	outOfSyncKiB     int
	localNodeID      int
}

func (p replicaPair) String() string {
	return fmt.Sprintf("%s/%d with %s (%s, %s, %s to %s, %d KiB out of sync)",
		p.resource, p.volume, p.peerName, p.connection, p.repl, p.disk, p.peerDisk, p.outOfSyncKiB)
}

// Compare runs at the end of a scenario. It lets DRBD verify all replicas of every volume block by block.
// Replicas that cannot connect, for example on a VM that is powered off, are skipped.
func Compare(ctx context.Context, t *testing.T, l *vm.Lab) {
	t.Helper()
	if !l.HasModule("drbd") {
		return
	}
	noError(t, l.Heal(ctx))
	c := cluster{lab: l}
	start, compared := time.Now(), 0
	for _, n := range l.Nodes() {
		var pairs []replicaPair
		c.await(ctx, t, "the end of every resync on "+n.Name(), func() (bool, string) {
			pairs = pairsOf(ctx, t, n)
			for _, p := range pairs {
				if p.connection == "Connected" && p.repl != "Established" && p.repl != "Off" {
					return false, p.String()
				}
			}
			return true, ""
		})
		for _, p := range pairs {
			switch {
			case p.disk != upToDate || p.peerDisk != upToDate || p.repl != "Established":
				t.Logf("%s: not compared: %s", n.Name(), p)
			case p.localNodeID < p.peer:
				c.compare(ctx, t, n, p)
				compared++
			}
		}
	}
	if compared > 0 {
		t.Logf("compared %d pairs of replicas in %s", compared, time.Since(start).Round(time.Second))
	}
}

// compare runs an online verification of two replicas. A paused resync can leave identical blocks marked as
// out of sync, so the number of marks is not evidence of a difference. The kernel log is: it lists each range
// that the verification found to differ.
func (c cluster) compare(ctx context.Context, t *testing.T, n *vm.Node, p replicaPair) {
	t.Helper()
	begin := fmt.Sprintf("lab: comparing %s/%d with node %d", p.resource, p.volume, p.peer)
	mustShell(ctx, t, n, fmt.Sprintf("echo '%s' >/dev/kmsg; drbdsetup verify %s %d %d",
		begin, p.resource, p.peer, p.volume))
	marked := p.outOfSyncKiB
	c.await(ctx, t, "the end of the comparison of "+p.String(), func() (bool, string) {
		for _, now := range pairsOf(ctx, t, n) {
			if now.resource == p.resource && now.volume == p.volume && now.peer == p.peer {
				p = now
			}
		}
		return p.repl == "Established", p.String()
	})
	found := mustShell(ctx, t, n,
		fmt.Sprintf("dmesg | sed -n '\\|%s|,$p' | grep -a 'Out of sync: start=' | head -20 || true", begin))
	if found != "" || p.outOfSyncKiB > marked {
		t.Errorf("%s: the replicas differ: %s; %d KiB were marked before\n%s", n.Name(), p, marked, found)
	}
}

// pairsOf lists the replica pairs of a VM. It returns nil if the VM is powered off.
func pairsOf(ctx context.Context, t *testing.T, n *vm.Node) []replicaPair {
	t.Helper()
	out, err := n.Run(ctx, "drbdsetup", "status", "--json", "--statistics")
	if errors.Is(err, vm.ErrPowerOff) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	var resources []struct {
		Name    string `json:"name"`
		NodeID  int    `json:"node-id"`
		Devices []struct {
			Volume int    `json:"volume"`
			Disk   string `json:"disk-state"`
		} `json:"devices"`
		Connections []struct {
			Peer    int    `json:"peer-node-id"`
			Name    string `json:"name"`
			State   string `json:"connection-state"`
			Devices []struct {
				Volume    int    `json:"volume"`
				Repl      string `json:"replication-state"`
				Disk      string `json:"peer-disk-state"`
				OutOfSync int    `json:"out-of-sync"`
			} `json:"peer_devices"`
		} `json:"connections"`
	}
	if err := json.Unmarshal([]byte(strings.TrimSpace(out)), &resources); err != nil {
		t.Fatalf("drbdsetup status on %s: %v: %s", n.Name(), err, out)
	}
	var pairs []replicaPair
	for _, r := range resources {
		disks := map[int]string{}
		for _, d := range r.Devices {
			disks[d.Volume] = d.Disk
		}
		for _, peer := range r.Connections {
			for _, d := range peer.Devices {
				if disks[d.Volume] == diskless || d.Disk == diskless {
					continue
				}
				pairs = append(pairs, replicaPair{
					resource:     r.Name,
					volume:       d.Volume,
					peer:         peer.Peer,
					peerName:     peer.Name,
					disk:         disks[d.Volume],
					peerDisk:     d.Disk,
					connection:   peer.State,
					repl:         d.Repl,
					outOfSyncKiB: d.OutOfSync,
					localNodeID:  r.NodeID,
				})
			}
		}
	}
	return pairs
}
