package doctor

import (
	"fmt"
	"hash/fnv"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// maxAttempts is how often two nodes are connected again while nothing else changes. DRBD
// may refuse once what it takes a moment later; what it refuses for good it refuses for ever.
const maxAttempts = 3

// situation names all of the two nodes that decides whether DRBD joins them. It stays the
// same as long as only connections come and go.
func (p *pair) situation() string {
	h := fnv.New64a()
	for _, way := range [][2]*NodeFacts{{p.a, p.b}, {p.b, p.a}} {
		n, peer := way[0], way[1]
		fmt.Fprintln(h, n.Node, n.Diskless, n.Running, n.used())
		for _, nr := range slices.Sorted(maps.Keys(n.Volumes)) {
			v := n.Volumes[nr]
			fmt.Fprintln(h, nr, v.Disk, v.GI[peer.Node].Current.Plain(), v.GI[peer.Node].Bitmap.Plain())
		}
	}
	return fmt.Sprintf("%016x", h.Sum64())
}

// futile tells whether the two were connected again often enough to know that it does not
// help.
func (p *pair) futile() bool {
	now := p.situation()
	return slices.ContainsFunc([]LinkFacts{p.a.Links[p.b.Node], p.b.Links[p.a.Node]}, func(l LinkFacts) bool {
		return l.Attempts >= maxAttempts && l.Situation == now
	})
}

// wayOut says what helps where connecting two nodes again does not.
func (p *pair) wayOut() string {
	const tried = "Holdfast has connected them again several times, and DRBD has cut the connection off each time, so Holdfast has stopped."
	if n := p.client(); n != nil {
		if n.used() {
			return tried + fmt.Sprintf(" Stop what uses the resource on %s; it has no disk, and connects once it is not in use.", n.Node)
		}
		return tried + fmt.Sprintf(" Delete the replica of %s, which has no disk, and create it again.", n.Node)
	}
	for _, way := range [][2]*NodeFacts{{p.a, p.b}, {p.b, p.a}} {
		if late, good := way[0], way[1]; !late.used() && good.good() && (!late.good() || p.behind[late.Node]) {
			return tried + fmt.Sprintf(" Delete the replica of %s and create it again ('resource delete', then 'resource create'); it then gets all data from %s.", late.Node, good.Node)
		}
	}
	return tried + " The kernel logs of both say why DRBD refuses (dmesg). If another node has the data up to date, too, delete the replica of one of the two that is not in use, and create it again."
}

// good tells whether all disks of a node are up to date.
func (n *NodeFacts) good() bool {
	for _, v := range n.Volumes {
		if v.Disk != drbd.DiskUpToDate {
			return false
		}
	}
	return len(n.Volumes) > 0
}

// leftOver is what an inconsistent disk lacks although nothing is being resynced from a
// connected node that has it.
func (n *NodeFacts) leftOver(nr int) (from string, kib int64) {
	if n.Volumes[nr].Disk != drbd.DiskInconsistent {
		return "", 0
	}
	for _, peer := range slices.Sorted(maps.Keys(n.Links)) {
		l := n.Links[peer]
		if v := l.Volumes[nr]; l.State == drbd.Connected && v.Replication == drbd.Established && v.Disk == drbd.DiskUpToDate && v.OutOfSyncKiB > 0 {
			return peer, v.OutOfSyncKiB
		}
	}
	return "", 0
}
