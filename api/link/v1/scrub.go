package link

import v1 "github.com/holdfast-storage/holdfast/api/v1"

// ScrubTask is a node's current part of a scrub. The zero value means that other nodes have the current task.
type ScrubTask struct {
	// ID is unique for each attempt. The satellite executes a task once, or once more after it has restarted.
	ID string `json:"id,omitempty"`
	// PeerID is the DRBD node ID of the other replica.
	PeerID int `json:"peer_id,omitempty"`
	Volume int `json:"volume,omitempty"`
	// Resync replaces the local blocks that are marked out of sync with those of the peer.
	Resync bool `json:"resync,omitempty"`
	// Full extends Resync to the entire volume. That needs no marks, which a reconnect could resync the other way.
	Full bool `json:"full,omitempty"`
	// Equal says that the replicas have the same data, so that Resync only clears marks, in either direction.
	Equal bool `json:"equal,omitempty"`
	// Digest reads the disk below DRBD while it is in use. It excludes the other fields.
	Digest *DigestTask `json:"digest,omitempty"`
}

// NeverResynced is the ScrubReport.ResyncStamp of a replica that was created empty and has only received writes.
const NeverResynced = "never"

// ScrubReport is the result of a ScrubTask. ID and Problem are set once the task has ended.
type ScrubReport struct {
	// ResyncStamp changes whenever the replica may have been the target of a resync. It is empty if that is unknown.
	ResyncStamp string `json:"resync_stamp,omitempty"`
	ID          string `json:"id,omitempty"`
	// Problem says why the task has failed.
	Problem string `json:"problem,omitempty"`
	// Digest is the progress of ScrubTask.Digest.
	Digest *DigestReport `json:"digest,omitempty"`
}

// LostMarks reports that peers may have missed writes although they are UpToDate, for example because out-of-sync
// marks have vanished in a reconnect without a resync.
type LostMarks struct {
	// ID changes with each occurrence.
	ID string `json:"id"`
	// PeerIDs lists the DRBD node IDs of those peers.
	PeerIDs []int `json:"peer_ids"`
}

// DigestTask asks for digests of one volume of a snapshot or a replica, as DRBD would read it.
type DigestTask struct {
	// ID is unique for each attempt.
	ID     string `json:"id"`
	Volume int    `json:"volume,omitempty"`
	// Ranges are sorted, disjoint, and start at multiples of 4 KiB. Each gets a digest.
	Ranges []v1.Extent `json:"ranges"`
	// RateKiB limits the data that is read per second; 0 means no limit.
	RateKiB int64 `json:"rate_kib,omitempty"`
	// Paused stops the reading. The digests that are complete are kept.
	Paused bool `json:"paused,omitempty"`
}

// DigestReport is the progress of a DigestTask.
type DigestReport struct {
	ID string `json:"id"`
	// Digests belong to the first ranges of the task. They do not depend on which zeros are allocated.
	Digests []string `json:"digests,omitempty"`
	// DataKiB is the space that a resync of those ranges allocates at most, if it discards zeros.
	DataKiB int64 `json:"data_kib,omitempty"`
	// Problem says why the task has failed.
	Problem string `json:"problem,omitempty"`
}
