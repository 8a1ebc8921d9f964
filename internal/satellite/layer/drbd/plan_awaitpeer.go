package drbd

import (
	"bytes"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Without quorum, DRBD lets a node use its disk as soon as that is attached, however old the data is. After a power
// failure, the first node to start could then hide the writes of another. So a disk that is attached without a peer
// gets quorum, which it does not have alone, until a peer has been compared with it.

const awaitingRecord = "# Quorum is on until a peer that may have newer data has connected.\n"

// awaitsPeer reports whether the resource must not be promoted yet.
func (p *planner) awaitsPeer() bool {
	if len(p.w.AwaitPeers) == 0 || p.localNode().Diskless {
		return false
	}
	if s := p.o.State; s != nil && (s.Role == drbd.RolePrimary || s.isComparedWith(p.w.AwaitPeers)) {
		return false // only a forced promotion makes a waiting node Primary
	}
	return bytes.Contains(p.o.File, []byte(awaitingRecord)) ||
		slices.ContainsFunc(p.w.Resource.volumes(), p.attachesUnconfirmedDisk)
}

// isComparedWith reports whether one of the peers is connected and has a disk with data.
func (s State) isComparedWith(peers []int) bool {
	for _, id := range peers {
		for _, v := range s.Connections[id].Volumes {
			if v.Disk != "DUnknown" && v.Disk != drbd.DiskDiskless && s.Connections[id].Connection == drbd.Connected {
				return true
			}
		}
	}
	return false
}

// attachesUnconfirmedDisk reports whether an existing disk is about to be attached, and a peer may be ahead of it. A
// bitmap UUID proves that the peer is behind.
func (p *planner) attachesUnconfirmedDisk(v Volume) bool {
	// After a power failure, the stored instruction may still allow creating a disk that has long been in use.
	isNew := p.w.Meta[v.Number].Create != nil && !listsDisk(p.o.File, p.localNode().Uname, v.Number)
	if p.isAttached(v.Number) || isNew || !p.mayAttach(v.Number) {
		return false
	}
	meta := p.o.Lower[v.Number].Meta
	if p.w.Meta[v.Number].IsAdding && meta.Inconsistent {
		return false // a blank volume that was withdrawn has no data that could be stale
	}
	return p.w.IsBehind || slices.ContainsFunc(p.w.AwaitPeers, func(id int) bool { return meta.Bitmap[id] == 0 })
}

// requireQuorum changes a configuration for the time in which the node waits.
func (p *planner) requireQuorum(r *Resource) {
	r.Options = withOption(r.Options, Option{Name: "quorum", Value: drbd.QuorumMajority})
	p.out.AwaitsPeer = true
}

// withOption returns a copy of options in which o replaces the option with its name.
func withOption(options []Option, o Option) []Option {
	return append(slices.DeleteFunc(slices.Clone(options), func(old Option) bool { return old.Name == o.Name }), o)
}
