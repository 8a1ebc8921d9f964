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
	sizeKiB          int64
	localNodeID      int
}

func (p replicaPair) String() string {
	return fmt.Sprintf("%s/%d with %s (%s, %s, %s to %s, %d KiB out of sync)",
		p.resource, p.volume, p.peerName, p.connection, p.repl, p.disk, p.peerDisk, p.outOfSyncKiB)
}

// Compare runs at the end of a scenario. It checks that all replicas of every volume have the same content.
// Replicas that cannot connect, for example on a VM that is powered off, are skipped.
func Compare(ctx context.Context, t *testing.T, l *vm.Lab) {
	t.Helper()
	if !l.Config().HasModule("drbd") {
		return
	}
	noError(t, l.Heal(ctx))
	c := cluster{lab: l}
	start, compared, verified, sums := time.Now(), 0, 0, diskChecksums{}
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
				compared++
				if !sums.match(ctx, l, n, p) {
					c.compare(ctx, t, n, p)
					verified++
				}
			}
		}
	}
	if compared > 0 {
		t.Logf("compared %d pairs of replicas in %s, %d of them with an online verification",
			compared, time.Since(start).Round(time.Second), verified)
	}
}

// diskChecksums caches the checksums of backing devices, by node, resource and volume.
type diskChecksums map[string]string

// match reports whether the backing devices of two replicas hold the same data. Reading them is much faster than
// an online verification on emulated VMs. False is no proof of a difference, because the volume may be in use.
func (sums diskChecksums) match(ctx context.Context, l *vm.Lab, n *vm.Node, p replicaPair) bool {
	for _, peer := range l.Nodes() {
		if peer.Name() == p.peerName {
			sum := sums.of(ctx, n, p)
			return sum != "" && sum == sums.of(ctx, peer, p)
		}
	}
	return false
}

// of returns the checksum of the data area of a node's backing device, or "" if it cannot be read.
func (sums diskChecksums) of(ctx context.Context, n *vm.Node, p replicaPair) string {
	key := fmt.Sprintf("%s/%s/%d", n.Name(), p.resource, p.volume)
	if _, known := sums[key]; known || p.sizeKiB == 0 {
		return sums[key]
	}
	sum, err := n.Shell(ctx, fmt.Sprintf(`dd if=%q bs=4M count=%dK iflag=direct,count_bytes status=none | md5sum`,
		backingDisk(ctx, n, p), p.sizeKiB))
	if err != nil {
		sum = ""
	}
	sums[key] = sum
	return sum
}

// backingDisk returns the path of the device below a volume, or "".
func backingDisk(ctx context.Context, n *vm.Node, p replicaPair) string {
	var resources []struct {
		Host struct {
			Volumes []struct {
				Number int    `json:"volume_nr"`
				Disk   string `json:"backing-disk"`
			}
		} `json:"_this_host"`
	}
	out, err := n.Run(ctx, "drbdsetup", "show", p.resource, "--json")
	if err != nil || json.Unmarshal([]byte(out), &resources) != nil || len(resources) == 0 {
		return ""
	}
	for _, v := range resources[0].Host.Volumes {
		if v.Number == p.volume {
			return v.Disk
		}
	}
	return ""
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
			Size   int64  `json:"size"`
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
		disks, sizesKiB := map[int]string{}, map[int]int64{}
		for _, d := range r.Devices {
			disks[d.Volume], sizesKiB[d.Volume] = d.Disk, d.Size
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
					sizeKiB:      sizesKiB[d.Volume],
					localNodeID:  r.NodeID,
				})
			}
		}
	}
	return pairs
}
