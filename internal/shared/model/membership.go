package model

import (
	"slices"
	"strings"
)

// Membership is the part of a replica's replication state that must be stored, because it depends on what the
// nodes knew when they were last reachable. Package membership interprets it.
type Membership struct {
	Stage Stage `json:",omitempty"`
	// DiskHiddenFrom lists the nodes whose DRBD configuration must still list the replica as diskless
	// although it is getting an empty disk, because DRBD on those nodes would count the vote of that disk.
	// The list may contain AllNodes.
	DiskHiddenFrom []string `json:",omitempty"`
	// Isolated lists the peers to which the replica must not connect for now. It is sorted.
	Isolated []Isolation `json:",omitempty"`
}

// Stage determines whether the other nodes include a replica in replication.
type Stage string

// Stages of a replica. The values are part of the database format.
const (
	// StageMember means that the other nodes replicate with the replica.
	StageMember Stage = ""
	// StageExcluded means that the other nodes run without the replica. If the replica is deleted or
	// deactivated, DRBD on its node has been taken down. If it is neither, it is about to join.
	StageExcluded Stage = "out"
	// StageDeletionDeferred means that the replica's deletion has to wait, and that it keeps operating as
	// before.
	StageDeletionDeferred Stage = "staying"
)

// AllNodes is the wildcard that stands for every node in a list of nodes.
const AllNodes = "*"

// Isolation is a peer to which a replica deliberately does not connect.
type Isolation struct {
	Node   string
	Reason IsolationReason
}

// IsolationReason is why a replica does not connect to a peer. Package membership explains each reason.
type IsolationReason string

// Isolation reasons that must be stored. The values are part of the database format.
const (
	IsolationUnawareOfNewReplica  IsolationReason = "new copy"
	IsolationUnawareOfRemovedDisk IsolationReason = "lost disk"
	IsolationUnawareOfOwnDisk     IsolationReason = "new disk"
	IsolationStaleData            IsolationReason = "old data"
)

// IsolatedFrom returns the peers from which the replica is isolated for any of the given reasons.
func (m *Membership) IsolatedFrom(reasons ...IsolationReason) []string {
	var out []string
	for _, isolation := range m.Isolated {
		if slices.Contains(reasons, isolation.Reason) {
			out = append(out, isolation.Node)
		}
	}
	return out
}

// WithIsolation returns a copy of m in which peers replaces all entries that have one of the given reasons.
func (m Membership) WithIsolation(peers []Isolation, reasons ...IsolationReason) Membership {
	var next []Isolation
	for _, a := range m.Isolated {
		if !slices.Contains(reasons, a.Reason) {
			next = append(next, a)
		}
	}
	next = append(next, peers...)
	slices.SortFunc(next, func(a, b Isolation) int {
		return strings.Compare(a.Node+"/"+string(a.Reason), b.Node+"/"+string(b.Reason))
	})
	m.Isolated = slices.Compact(next)
	return m
}

// Equal reports whether m and o are the same.
func (m Membership) Equal(o Membership) bool {
	return m.Stage == o.Stage && slices.Equal(m.DiskHiddenFrom, o.DiskHiddenFrom) &&
		slices.Equal(m.Isolated, o.Isolated)
}
