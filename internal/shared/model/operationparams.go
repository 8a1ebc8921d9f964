package model

import "time"

// OperationParams has one field for each family of operations that has parameters.
type OperationParams struct {
	Clone       CloneParams       `json:",omitzero"`
	Rollback    RollbackParams    `json:",omitzero"`
	Batch       BatchParams       `json:",omitzero"`
	Gateway     GatewayParams     `json:",omitzero"`
	Maintenance MaintenanceParams `json:",omitzero"`
	Moves       MoveParams        `json:",omitzero"`
}

// CloneParams describes the replicas of a clone.
type CloneParams struct {
	Pool  string   `json:",omitempty"`
	Nodes []string `json:",omitempty"`
	// Passphrases are encrypted with the master key. They and SizesKiB are by volume number.
	Passphrases map[int]string `json:",omitempty"`
	SizesKiB    map[int]int64  `json:",omitempty"`
}

// RollbackParams names the snapshots of a rollback.
type RollbackParams struct {
	Snapshot, Safety string
	// Transfer is the ID of the forced restore that has requested the rollback, if any.
	Transfer string `json:",omitempty"`
}

// BatchParams counts the restores of a batch.
type BatchParams struct {
	Total, Succeeded int
	// Failed lists resources.
	Failed []string `json:",omitempty"`
}

// GatewayParams identifies a target, and the state that the operation waits for.
type GatewayParams struct {
	Kind, ID, Goal string
	// IsStop distinguishes a request to stop the target from another change to a stopped target.
	IsStop bool `json:",omitempty"`
}

// MaintenanceParams belongs to the start or the end of a node's maintenance.
type MaintenanceParams struct {
	Force            bool `json:",omitempty"`
	AfterRestart     bool `json:",omitempty"`
	StopUnreplicated bool `json:",omitempty"`
	// Services lists the resources whose services have to run elsewhere.
	Services []string `json:",omitempty"`
	// ReadySince is when a restarted node became ready.
	ReadySince time.Time `json:",omitzero"`
}

// MoveParams belongs to an operation that moves disks.
type MoveParams struct {
	// Count is the initial number of moves.
	Count int
	// Drained is the pool that has to be empty afterwards, if any.
	Drained Location `json:",omitzero"`
}

// Destination returns the resource that a clone or a restore creates.
func (o *Operation) Destination() string { return o.Resources[1] }
