package model

import (
	"slices"
	"strings"
)

// Membership is the part of a replica's replication state that must be stored, because it depends on what the
// nodes knew when they were last reachable. Package membership interprets it.
type Membership struct {
	Stage Stage `json:",omitempty"`
	// Unannounced lists the nodes that must not be notified yet of the empty disk that the replica is about
	// to get, because DRBD on those nodes would count its vote. It may contain AllNodes.
	Unannounced []string `json:",omitempty"`
	// Isolated lists the peers to which the replica must not connect for now. It is sorted.
	Isolated []Isolation `json:"Apart,omitempty"`
}

// Stage determines whether the other nodes include a replica in replication.
type Stage string

// Stages of a replica. The values are part of the database format.
const (
	// StageMember means that the other nodes replicate with the replica.
	StageMember Stage = ""
	// StageExcluded means that the other nodes run without the replica. A deleted or deactivated replica in
	// this stage has been taken down on its node. Any other replica is about to join.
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
	Reason IsolationReason `json:"Why"`
}

// IsolationReason is why a replica does not connect to a peer. Package membership explains each reason.
type IsolationReason string

// Isolation reasons that must be stored. The values are part of the database format.
const (
	IsolationNewReplica IsolationReason = "new copy"
	IsolationLostDisk   IsolationReason = "lost disk"
	IsolationNewDisk    IsolationReason = "new disk"
	IsolationOldData    IsolationReason = "old data"
)

// IsolatedFrom returns the peers from which the replica is isolated for any of the given reasons.
func (m *Membership) IsolatedFrom(reasons ...IsolationReason) []string {
	var out []string
	for _, a := range m.Isolated {
		if slices.Contains(reasons, a.Reason) {
			out = append(out, a.Node)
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
	return m.Stage == o.Stage && slices.Equal(m.Unannounced, o.Unannounced) && slices.Equal(m.Isolated, o.Isolated)
}
