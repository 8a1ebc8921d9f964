package drbd

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// SuspendReasons holds the reasons why I/O is suspended.
type SuspendReasons struct{ User, NoData, Fencing, Quorum bool }

// Any reports whether I/O is suspended for any reason.
func (s SuspendReasons) Any() bool { return s != SuspendReasons{} }

// State is the kernel's state of one resource.
type State struct {
	Name string
	// NodeID is -1 if it is not reported.
	NodeID         int
	Role           string
	Suspended      SuspendReasons
	ForceIOFailure bool
	WriteOrdering  string
	MayPromote     drbd.Tristate
	PromotionScore int
	// Devices is keyed by volume number.
	Devices map[int]Device
	// Connections is keyed by the peer's node ID.
	Connections map[int]Link
}

// Device is the kernel's state of one volume.
type Device struct {
	Minor        int
	Disk         string
	Client       drbd.Tristate
	Open         drbd.Tristate
	Quorum       drbd.Tristate
	BackingPath  string
	SizeKiB      int64
	Read         int64
	Written      int64
	ALWrites     int64
	BMWrites     int64
	UpperPending int64
	LowerPending int64
}

// Link is the connection to one peer.
type Link struct {
	Name       string
	Connection string
	PeerRole   string
	Congested  drbd.Tristate
	APInFlight int64
	RSInFlight int64
	// Volumes is keyed by volume number.
	Volumes map[int]PeerDevice
	// Paths is keyed by the local and the peer address, such as ipv4:10.0.0.1:7000.
	Paths map[PathKey]bool
}

// PathKey identifies a path. Its value in Link.Paths reports whether the path is established.
type PathKey struct{ Local, Peer string }

// PeerDevice is one volume of a peer.
type PeerDevice struct {
	Replication     string
	Disk            string
	Client          drbd.Tristate
	ResyncSuspended string
	// DonePercent is the progress of a resync or verification, or -1 if none is running.
	DonePercent float64
	ReceivedKiB int64
	SentKiB     int64
	// OutOfSyncKiB is -1 if it is unknown.
	OutOfSyncKiB int64
	Pending      int64
	Unacked      int64
}

func newState(name string) State {
	return State{Name: name, NodeID: -1, Devices: map[int]Device{}, Connections: map[int]Link{}}
}

func newLink() Link {
	return Link{Volumes: map[int]PeerDevice{}, Paths: map[PathKey]bool{}}
}

// Clone returns a deep copy of s.
func (s State) Clone() State {
	s.Devices = maps.Clone(s.Devices)
	links := make(map[int]Link, len(s.Connections))
	for id, l := range s.Connections {
		l.Volumes, l.Paths = maps.Clone(l.Volumes), maps.Clone(l.Paths)
		links[id] = l
	}
	s.Connections = links
	return s
}

// InUse reports whether the resource is Primary or open on this node.
func (s State) InUse() bool { return s.Role == drbd.RolePrimary || s.isOpen() }

// hasPrimary reports whether this node or a connected peer is Primary.
func (s State) hasPrimary() bool {
	for _, l := range s.Connections {
		if l.PeerRole == drbd.RolePrimary {
			return true
		}
	}
	return s.Role == drbd.RolePrimary
}

// isOpen reports whether any device of the resource is open.
func (s State) isOpen() bool {
	for _, d := range s.Devices {
		if d.Open == drbd.Yes {
			return true
		}
	}
	return false
}

// upToDatePeers returns the node IDs of the connected peers on which the volume is UpToDate.
func (s State) upToDatePeers(volume int) []int {
	var out []int
	for _, id := range slices.Sorted(maps.Keys(s.Connections)) {
		l := s.Connections[id]
		if l.Connection == drbd.Connected && l.Volumes[volume].Disk == drbd.DiskUpToDate {
			out = append(out, id)
		}
	}
	return out
}
