package model

import (
	"slices"
	"strings"
)

// Membership is what has to be remembered of a replica's part in replication, because it
// depends on what nodes knew when they were last reached. Package membership says what
// follows from it.
type Membership struct {
	Stage Stage `json:",omitempty"`
	// Unannounced has the nodes that are not told yet of the empty disk that the replica is to
	// get, as DRBD there would count its vote; Everybody stands for all nodes.
	Unannounced []string `json:",omitempty"`
	// Apart has the peers that the replica does not connect to for now, in order.
	Apart []Apart `json:",omitempty"`
}

// Stage says how the other nodes reckon with a replica.
type Stage string

// Stages of a replica.
const (
	// StageMember: the others replicate with it.
	StageMember Stage = ""
	// StageOut: the others do without it. A deleted or deactivated replica has let go; any
	// other one is about to join.
	StageOut Stage = "out"
	// StageStaying: its deletion waits, and it goes on as before.
	StageStaying Stage = "staying"
)

// Everybody stands for all nodes in lists of nodes.
const Everybody = "*"

// Apart is a peer that a replica does not connect to.
type Apart struct {
	Node string
	Why  ApartReason
}

// ApartReason says why a replica does not connect to a peer; package membership explains each.
type ApartReason string

// Reasons that have to be remembered.
const (
	ApartNewCopy  ApartReason = "new copy"
	ApartLostDisk ApartReason = "lost disk"
	ApartNewDisk  ApartReason = "new disk"
	ApartOldData  ApartReason = "old data"
)

// From has the peers that the replica is kept from for one of some reasons.
func (m *Membership) From(why ...ApartReason) []string {
	var out []string
	for _, a := range m.Apart {
		if slices.Contains(why, a.Why) {
			out = append(out, a.Node)
		}
	}
	return out
}

// With gives a copy in which the peers of some reasons are replaced.
func (m Membership) With(peers []Apart, instead ...ApartReason) Membership {
	var next []Apart
	for _, a := range m.Apart {
		if !slices.Contains(instead, a.Why) {
			next = append(next, a)
		}
	}
	next = append(next, peers...)
	slices.SortFunc(next, func(a, b Apart) int {
		return strings.Compare(a.Node+"/"+string(a.Why), b.Node+"/"+string(b.Why))
	})
	m.Apart = slices.Compact(next)
	return m
}

// Equal tells whether two records say the same.
func (m Membership) Equal(o Membership) bool {
	return m.Stage == o.Stage && slices.Equal(m.Unannounced, o.Unannounced) && slices.Equal(m.Apart, o.Apart)
}
