package simhost

import (
	"maps"
	"strconv"
)

func (r *drbdRes) quorumEnabled() bool {
	return r.options["quorum"] != "" && r.options["quorum"] != "off"
}

func (r *drbdRes) isSuspendedForQuorum() bool {
	if r.role() != rolePrimary || !r.quorumEnabled() || r.options["on-no-quorum"] == "io-error" {
		return false
	}
	for _, v := range r.vols {
		if !v.quorum {
			return true
		}
	}
	return false
}

// WriteError returns the result that a write to the open volume 0 of a resource would have now.
func (d *DRBD) WriteError(resource string) (err error) {
	d.m.withLock(func() {
		if r := d.res[resource]; r != nil && r.vols[0] != nil {
			err = r.vols[0].checkWritable()
		}
	})
	return err
}

// hasQuorum counts votes as the kernel does. Diskful nodes vote. If exactly half of them are present and the
// volume had quorum before, the diskless nodes break the tie. A connected peer that is configured with a disk
// counts as present regardless of its disk state. A diskless node also has quorum if it is connected to an
// UpToDate peer that has quorum.
func (v *drbdVol) hasQuorum() bool {
	if !v.res.quorumEnabled() {
		return true
	}
	n := v.countVotes()
	if n.peerHasQuorum {
		v.confirmedVoters = n.present
		return true
	}
	isKeptByTiebreaker := func(required int) bool {
		tied := n.voters > 0 && n.voters%2 == 0 && n.present == required-1
		return tied && n.disklessPresent > n.diskless/2 && v.quorum
	}
	switch q := v.res.options["quorum"]; q {
	case "all":
		return n.present == n.voters
	case "majority":
		return n.present > n.voters/2 || isKeptByTiebreaker(n.voters/2+1) || v.discountsAbsentDisks(n)
	default:
		required, err := strconv.Atoi(q)
		return err == nil && (n.present >= required || isKeptByTiebreaker(required))
	}
}

// discountsAbsentDisks reports whether a diskless Primary takes the disks that it reaches for all that count. DRBD
// 9.3.3 does so if it still had quorum from them when the others left, and those are no majority. It overlooks that
// they can have a tiebreaker.
func (v *drbdVol) discountsAbsentDisks(n voteCount) bool {
	isClient := v.md == nil && v.res.role() == rolePrimary
	return isClient && v.quorum && n.present > 0 && n.present == v.confirmedVoters && 2*n.present >= n.voters
}

// voteCount holds the counts that determine quorum: the diskful nodes (voters) and the diskless nodes, and
// how many of each are present.
type voteCount struct {
	voters, present           int
	diskless, disklessPresent int
	peerHasQuorum             bool
}

func (v *drbdVol) countVotes() (n voteCount) {
	selfDiskless := v.md == nil
	switch {
	case !selfDiskless:
		n.voters, n.present = 1, 1
	case v.client:
		n.diskless, n.disklessPresent = 1, 1
	default:
		n.voters = 1
	}
	for _, l := range v.res.links {
		p := l.vols[v.nr]
		if p == nil || l.opts["allow-remote-read"] == "no" {
			continue
		}
		if p.nonVoting && !p.bitmap {
			continue
		}
		disk := l.peerDisk(v.nr)
		absentDiskless := !p.bitmap && disk == diskUnknown
		if !selfDiskless && absentDiskless && !v.md.KnownNodes[l.peerID] {
			continue // A diskless node counts only after it has connected once.
		}
		n.addPeer(p.bitmap, selfDiskless, disk)
		if selfDiskless && disk == diskUpToDate && l.peer().vols[v.nr].quorum {
			n.peerHasQuorum = true
		}
	}
	if !selfDiskless {
		n.addUnconfigured(v)
	}
	return n
}

// addUnconfigured counts the peers that are in the metadata but not in the configuration. They count as
// absent until forget-peer removes them.
func (n *voteCount) addUnconfigured(v *drbdVol) {
	known := maps.Clone(v.md.KnownNodes)
	for id := range v.md.Slots {
		known[id] = true
	}
	for id := range known {
		if l := v.res.links[id]; id != v.res.nodeID && (l == nil || l.vols[v.nr] == nil) {
			n.addPeer(v.md.SeenDiskful[id], false, diskUnknown)
		}
	}
}

// addPeer adds the vote of one peer. diskful is whether the peer is configured with a disk.
func (n *voteCount) addPeer(diskful, selfDiskless bool, disk string) {
	connected := disk != diskUnknown
	bothDiskless := connected && selfDiskless && disk == diskDiskless
	switch {
	case !diskful || bothDiskless:
		n.diskless++
		if connected {
			n.disklessPresent++
		}
	default:
		n.voters++
		if connected {
			n.present++
		}
	}
}

// WriteIgnoringQuorum writes user data to volume 0 of a resource while quorum is switched off on this node, as
// an operator who overrides quorum during a network partition would.
func (d *DRBD) WriteIgnoringQuorum(resource, data string) error {
	setQuorum := func(value string) (previous string) {
		d.net.change(func() {
			if r := d.res[resource]; r != nil && r.options["quorum"] != "" {
				previous, r.options["quorum"] = r.options["quorum"], value
			}
		})
		return previous
	}
	defer setQuorum(setQuorum("off"))
	return d.m.WriteContent(d.Inspect(resource, 0).Path, KeyUserData, data)
}

// missesLossOfQuorum reports whether a diskless Primary keeps its quorum because nothing has changed but the quorum of
// a peer. DRBD 9.3.3 does not count the votes again for that.
func (v *drbdVol) missesLossOfQuorum() bool {
	return v.quorum && v.settledView != "" && v.settledView == v.primaryView()
}

// primaryView describes what makes a diskless Primary count the votes again. It is empty for any other volume.
func (v *drbdVol) primaryView() string {
	if v.md != nil || v.res.role() != rolePrimary {
		return ""
	}
	view := "quorum " + v.res.options["quorum"]
	for _, l := range v.res.sortedLinks() {
		view += " " + l.state + " " + l.peerDisk(v.nr)
	}
	return view
}

func (n *Network) recordViews() {
	for _, d := range n.nodes {
		for _, r := range d.res {
			for _, v := range r.vols {
				v.settledView = v.primaryView()
			}
		}
	}
}
