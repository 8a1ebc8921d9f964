package model

import (
	"strings"
	"time"
)

// MovePlan lists the pending moves of a resource's disks. They run one at a time, in order.
type MovePlan struct {
	// Operation is the ID of the operation that the moves belong to. It may have plans for many resources.
	Operation string
	// Moves is never empty. Phase is the phase of its first element.
	Moves []Move
	Phase MovePhase `json:",omitempty"`
	// TargetIsNew is set if the running move's destination node had no replica, or only a tiebreaker.
	TargetIsNew bool `json:",omitempty"`
	// Blocked is why the first move cannot proceed, and BlockedSince is when that began. Stalled is set once it has
	// lasted long enough for an alert. Waiting for a turn or for a running resync does not count as blocked.
	Blocked      string    `json:",omitempty"`
	BlockedSince time.Time `json:",omitzero"`
	Stalled      bool      `json:",omitempty"`
}

// Move adds a disk at To and, once that disk is UpToDate, removes the disk at From. Either may be zero.
type Move struct {
	From Location `json:",omitzero"`
	To   Location `json:",omitzero"`
	// SizeKiB is the space that the new disk is expected to occupy.
	SizeKiB int64 `json:",omitempty"`
	// Returns is set if the move gives a disk back to the node that the previous move has taken it from.
	Returns bool `json:",omitempty"`
	// KeepsAccess is set if a diskless replica remains at From even if it is not in use.
	KeepsAccess bool `json:",omitempty"`
	// ByPolicy is set if a policy would ask for the move again, so that it may be dropped at any time. It ends when the
	// new disk is complete. From has no pool: that whole replica is deleted once it is unused, as in LINSTOR.
	ByPolicy bool `json:",omitempty"`
}

// UnmetNeed describes a change of disks that is blocked before it has started.
type UnmetNeed struct {
	// Reason is the kind of its operation. Node is the node whose disk is to be replaced or removed, if there is one.
	Reason, Node      string
	Cause, Correction string
	// Updated is when Cause was determined.
	Updated time.Time
}

// Location is a storage pool of a node. Both names are spelled as in the Pool.
type Location struct{ Node, Pool string }

// String returns the location as NODE/POOL, or as NODE if it has no pool.
func (l Location) String() string { return strings.TrimSuffix(l.Node+"/"+l.Pool, "/") }

// Location returns the location of a pool.
func (p *Pool) Location() Location { return Location{p.Node, p.Name} }

// MovePhase is the phase of a Move. The values are part of the database format.
type MovePhase string

// Phases of a move, in order.
const (
	MoveQueued    MovePhase = ""
	MoveCopying   MovePhase = "copying"
	MoveSnapshots MovePhase = "snapshots"
	MoveRemoving  MovePhase = "removing"
)

// RunningMove returns the move that has started, or the zero Move.
func (d *Definition) RunningMove() Move {
	if d.Moves == nil || d.Moves.Phase == MoveQueued {
		return Move{}
	}
	return d.Moves.Moves[0]
}

// KeyMigrateFrom is the property of a replica that names the node whose disk it replaces.
const KeyMigrateFrom = "MigrateFrom"
