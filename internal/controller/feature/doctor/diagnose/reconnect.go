package diagnose

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// maxReconnectAttempts is the number of reconnect attempts for a pair while nothing else changes. DRBD may
// reject a connection once and accept it a moment later, but retrying does not overcome a permanent
// rejection.
const maxReconnectAttempts = 3

// situationHash returns a hash of all the state that determines whether DRBD connects the two nodes. Changes
// in the connection state alone do not affect it.
func (p *pair) situationHash() string {
	h := fnv.New64a()
	for _, ends := range [][2]*NodeFacts{{p.a, p.b}, {p.b, p.a}} {
		n, peer := ends[0], ends[1]
		fmt.Fprintln(h, n.Node, n.Diskless, n.Running, n.inUse())
		for _, nr := range slices.Sorted(maps.Keys(n.Volumes)) {
			v := n.Volumes[nr]
			fmt.Fprintln(h, nr, v.Disk, v.GI[peer.Node].Current.WithoutRoleBit(),
				v.GI[peer.Node].Bitmap.WithoutRoleBit())
		}
	}
	return fmt.Sprintf("%016x", h.Sum64())
}

// isReconnectIneffective reports whether reconnecting the two nodes has failed too often to try again.
func (p *pair) isReconnectIneffective() bool {
	current := p.situationHash()
	return slices.ContainsFunc([]LinkFacts{p.a.Links[p.b.Node], p.b.Links[p.a.Node]}, func(l LinkFacts) bool {
		return l.Attempts >= maxReconnectAttempts && l.Situation == current
	})
}

// manualRepairAdvice returns what the user can do if reconnecting the two nodes does not help.
func (p *pair) manualRepairAdvice() string {
	intro := "Holdfast has stopped reconnecting them, because DRBD dropped the connection on each of " +
		"several attempts."
	if p.usesTLS() { // a node that cannot read its kernel log does not report failed handshakes
		intro += " First look for a failed TLS handshake in " + tlshdLogAdvice +
			". The following applies only if there is none."
	}
	if n := p.disklessNode(); n != nil {
		if n.inUse() {
			return intro + fmt.Sprintf(" Stop the application that uses the resource on %s. "+
				"That node is diskless and connects once the resource is no longer in use there.", n.Node)
		}
		return intro + fmt.Sprintf(" Delete the diskless replica on %s and create it again.", n.Node)
	}
	for _, ends := range [][2]*NodeFacts{{p.a, p.b}, {p.b, p.a}} {
		target, source := ends[0], ends[1]
		stale := !target.isUpToDate() || p.isBehind[target.Node]
		if !target.inUse() && source.isUpToDate() && stale {
			return intro + fmt.Sprintf(" Delete the replica on %s and create it again ('resource delete', "+
				"then 'resource create'); it then gets a full resync from %s.", target.Node, source.Node)
		}
	}
	return intro + " The kernel logs of both nodes (dmesg) show why DRBD rejects the connection. " +
		"If a third node is UpToDate, delete one of the two replicas that is not in use and create it again."
}

// isUpToDate reports whether all disks of the node are UpToDate.
func (n *NodeFacts) isUpToDate() bool {
	for _, v := range n.Volumes {
		if v.Disk != drbd.DiskUpToDate {
			return false
		}
	}
	return len(n.Volumes) > 0
}

// incompleteResync returns a connected UpToDate peer and the amount of data that is still out of sync with
// it, if the disk is Inconsistent although no resync from that peer is running.
func (n *NodeFacts) incompleteResync(nr int) (from string, kib int64) {
	if n.Volumes[nr].Disk != drbd.DiskInconsistent {
		return "", 0
	}
	for _, peer := range slices.Sorted(maps.Keys(n.Links)) {
		l := n.Links[peer]
		v := l.Volumes[nr]
		established := l.State == drbd.Connected && v.Replication == drbd.Established
		if established && v.Disk == drbd.DiskUpToDate && v.OutOfSyncKiB > 0 {
			return peer, v.OutOfSyncKiB
		}
	}
	return "", 0
}
