package link

import v1 "github.com/holdfast-storage/holdfast/api/v1"

// ScrubTask is a node's current part of a scrub. The zero value means that other nodes have the current task.
type ScrubTask struct {
	// ID is unique for each attempt. The satellite executes a task once, or once more after it has restarted.
	ID string `json:"id,omitempty"`
	// PeerID is the DRBD node ID of the other replica.
	PeerID int `json:"peer_id,omitempty"`
	Volume int `json:"volume,omitempty"`
	// Range is the part of the volume to compare with the peer.
	Range v1.Extent `json:"range,omitzero"`
	// Resync replaces the local blocks that are marked out of sync with those of the peer, instead of comparing.
	Resync bool `json:"resync,omitempty"`
}

// ScrubReport is the result of a ScrubTask. It is the zero value until the task has ended.
type ScrubReport struct {
	ID string `json:"id,omitempty"`
	// Problem says why the task has failed.
	Problem string `json:"problem,omitempty"`
	// Different lists the ranges that differ. They may extend beyond the task's range.
	Different []v1.Extent `json:"different,omitempty"`
	// SkippedKiB is the data that was not compared because it was being written.
	SkippedKiB int64 `json:"skipped_kib,omitempty"`
}
