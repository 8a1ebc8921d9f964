package model

import "time"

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
}

// Location is a storage pool of a node. Both names are spelled as in the Pool.
type Location struct{ Node, Pool string }

// String returns the location as NODE/POOL.
func (l Location) String() string { return l.Node + "/" + l.Pool }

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
