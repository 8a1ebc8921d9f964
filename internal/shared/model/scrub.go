package model

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Scrubs holds the current and the last scrub of a resource.
type Scrubs struct {
	// Started is when the latest scrub was requested, even if it did not complete.
	Started time.Time
	Running *Scrub          `json:",omitempty"`
	Last    *v1.ScrubResult `json:",omitempty"`
	// LastDisks identifies the disks that Last describes; see Resource.DiskID.
	LastDisks []string `json:",omitempty"`
	// Equal is the last comparison that found the replicas equal. Any damage is newer.
	Equal Comparison `json:",omitzero"`
	// Unequal is the first comparison since then that found differences.
	Unequal Comparison `json:",omitzero"`
	// Unverified lists the nodes that may have missed writes without a record in DRBD, until a scrub has compared them.
	Unverified []string `json:",omitempty"`
	// UnverifiedAt is when the last of them was added.
	UnverifiedAt time.Time `json:",omitzero"`
	// LostMarks holds, by reporting node, the ID of the last link.LostMarks that was added to Unverified.
	LostMarks map[string]string `json:",omitempty"`
	// Suspects selects the suspect backups. The nodes record it, so it survives a restore of the database.
	Suspects []SuspectPeriod `json:",omitempty"`
	// IsDueEarly brings the scheduled scrub forward, because of an event since Started such as a loss of quorum.
	IsDueEarly bool `json:",omitempty"`
	// Overdue says why the scheduled scrub is long overdue, if it is.
	Overdue string `json:",omitempty"`
}

// Comparison identifies the moment at which a scrub began to compare the replicas.
type Comparison struct {
	ID string
	At time.Time
	// ResyncStamps holds link.ScrubReport.ResyncStamp by node.
	ResyncStamps map[string]string `json:",omitempty"`
}

// SuspectPeriod is a time in which the backups that a node made of a resource may have copied damaged blocks.
type SuspectPeriod struct {
	// Finding is the ID of Scrubs.Unequal.
	Finding        string
	Resource, Node string
	From, Until    time.Time
	// A period without Node covers the former replicas of the resource ResourceUUID: all nodes but those in Compared.
	ResourceUUID string   `json:",omitempty"`
	Compared     []string `json:",omitempty"`
}

// CopySource is the replica whose snapshot was cloned or restored. A later scrub may find that it was damaged.
type CopySource struct {
	ResourceUUID string
	// Node is empty for a backup, which any replica may have sent.
	Node string `json:",omitempty"`
	// Taken is the time of the data.
	Taken time.Time
}

// InitialSync is what the controller has seen of the first sync of a disk.
type InitialSync struct {
	IsPending bool `json:",omitempty"`
	// Source is the node from which the sync has started; empty until then.
	Source string `json:",omitempty"`
	// WasInterrupted is set if the disk may have been without any source since then.
	WasInterrupted bool `json:",omitempty"`
}

// Scrub is the state of a running scrub. See package scrub.
type Scrub struct {
	Operation string
	Request   v1.ScrubRequest `json:",omitzero"`
	// Nodes lists the nodes with a disk, and Disks identifies their volumes. The findings apply only to these disks.
	Nodes, Disks []string
	Phase        ScrubPhase
	// Job counts the completed jobs of the phase.
	Job int `json:",omitempty"`
	// Segment is the part of the current volume that an online scrub is comparing.
	Segment ScrubSegment `json:",omitzero"`
	// Task is the pending task of TaskNode, or the zero value.
	Task     link.ScrubTask `json:",omitzero"`
	TaskNode string         `json:",omitempty"`
	// Comparison is the latest comparison, and Comparisons counts them.
	Comparison  Comparison `json:",omitzero"`
	Comparisons int        `json:",omitempty"`
	// Decision is the comparison after which the source of the repair was chosen.
	Decision Comparison `json:",omitzero"`
	// Snapshot names the snapshot that is being compared, if any, and Digest is the pending task of all nodes.
	Snapshot string           `json:",omitempty"`
	Digest   *link.DigestTask `json:",omitempty"`
	// Digested counts the ranges of Digest that all nodes have read.
	Digested int `json:",omitempty"`
	// SizesKiB holds the size of the DRBD device in the snapshot, and DataKiB link.DigestReport.DataKiB, by volume.
	SizesKiB, DataKiB map[int]int64 `json:",omitempty"`
	// TaskStarted is when the pending task was issued, or last made progress.
	TaskStarted time.Time `json:",omitzero"`
	// Lineage is Authority.Lineage at the start. It changes if the database is restored.
	Lineage int64 `json:",omitempty"`
	// NotBefore is the earliest time for the next task.
	NotBefore time.Time `json:",omitzero"`
	// Failures counts the consecutive tasks that have failed.
	Failures int `json:",omitempty"`
	// Waiting says why the scrub is paused. BlockedSince is set if the reason is a fault.
	Waiting      string    `json:",omitempty"`
	BlockedSince time.Time `json:",omitzero"`
	// Found holds the differences of the current phase, and Result the findings of the earlier phases.
	Found  []v1.ScrubDifference `json:",omitempty"`
	Result v1.ScrubResult       `json:",omitzero"`
}

// HasFindings reports whether a scrub has seen a difference, even if it is still confirming it. s may be nil.
func (s *Scrub) HasFindings() bool {
	if s == nil {
		return false
	}
	for _, reads := range s.Segment.Repeats {
		if reads > 1 {
			return true
		}
	}
	return len(s.Found)+len(s.Result.Differences) > 0
}

// ScrubSegment is a part of a volume that is read repeatedly, to tell damage from writes in progress.
type ScrubSegment struct {
	// EndBytes is the offset at which the next segment starts.
	EndBytes int64
	// Pending lists the ranges that no read has found equal yet, and Reads counts those reads.
	Pending []v1.Extent `json:",omitempty"`
	Reads   int         `json:",omitempty"`
	// Repeats counts the consecutive reads that had the same result, by a hash of a range and its digests.
	Repeats map[string]int `json:",omitempty"`
}

// ScrubPhase is a phase of a scrub. The values are part of the database format.
type ScrubPhase string

// The phases of a scrub, in order.
const (
	ScrubQueued  ScrubPhase = "queued"
	ScrubCompare ScrubPhase = "compare"
	ScrubRepair  ScrubPhase = "repair"
	ScrubConfirm ScrubPhase = "confirm"
	ScrubUnmark  ScrubPhase = "unmark"
)

// RunningScrub returns the scrub in progress, or nil.
func (d *Definition) RunningScrub() *Scrub {
	if d.Scrubs == nil {
		return nil
	}
	return d.Scrubs.Running
}

// LastScrub returns the result of the last complete scrub, or nil.
func (d *Definition) LastScrub() *v1.ScrubResult {
	if d.Scrubs == nil {
		return nil
	}
	return d.Scrubs.Last
}

// DiskID identifies the disk of one of the replica's volumes. It changes whenever that disk may have been recreated.
func (r *Resource) DiskID(v Volume) string {
	return fmt.Sprint(v.UUID, "/", r.DeletionCount+r.DiskRemovalCount)
}

// KnownDifferences returns the differences that the last scrub has left between disks that still exist.
func (w *World) KnownDifferences(d *Definition) []v1.ScrubDifference {
	if last := d.LastScrub(); last == nil || last.Outcome != v1.ScrubDifferent {
		return nil
	}
	exists := func(node string, volume int) bool {
		r, ok := w.Resources.Get(d.Name, node)
		if !ok {
			return false
		}
		v, _ := r.Volume(volume)
		return slices.Contains(d.Scrubs.LastDisks, r.DiskID(v))
	}
	return slices.DeleteFunc(slices.Clone(d.Scrubs.Last.Differences), func(o v1.ScrubDifference) bool {
		return !exists(o.NodeA, o.Volume) || !exists(o.NodeB, o.Volume)
	})
}

// ReplicasMayDiffer reports whether the last or the running scrub has found differences that are not repaired, or
// a replica may have missed writes. One UpToDate replica is then no substitute for another.
func (w *World) ReplicasMayDiffer(d *Definition) bool {
	return d.RunningScrub().HasFindings() || len(w.KnownDifferences(d)) > 0 || len(d.UnverifiedNodes()) > 0
}

// UnverifiedNodes returns Scrubs.Unverified.
func (d *Definition) UnverifiedNodes() []string {
	if d.Scrubs == nil {
		return nil
	}
	return d.Scrubs.Unverified
}

// Suspicion identifies the finding because of which a node's replica may have wrong data, or returns "".
func (w *World) Suspicion(d *Definition, node string) string {
	switch {
	case len(w.KnownDifferences(d)) > 0 && !slices.Contains(d.Scrubs.Last.Intact, node):
		return cmp.Or(d.Scrubs.Unequal.ID, SuspicionUnverified)
	case slices.Contains(d.UnverifiedNodes(), node):
		return SuspicionUnverified
	}
	return ""
}

// SuspicionUnverified is the Suspicion of a replica that has not been compared.
const SuspicionUnverified = "unverified"

// SuspicionInherited is the Suspicion of a snapshot of a resource whose replicas may all have the same damage.
const SuspicionInherited = "inherited"

// UserSnapshots iterates over the snapshots of a definition, except for the one that a scrub is comparing.
func (w *World) UserSnapshots(definition string) func(yield func(*SnapshotDefinition) bool) {
	return func(yield func(*SnapshotDefinition) bool) {
		for s := range w.Snapshots.Under(definition) {
			if !s.ForScrub && !yield(s) {
				return
			}
		}
	}
}

// PublishSuspects copies the suspect periods of a resource to each remote, where they outlive it. They replace those
// of the same findings.
func (tx *Tx) PublishSuspects(periods []SuspectPeriod) {
	for _, remote := range slices.Collect(tx.Remotes.All) {
		next := *remote
		next.Suspects = slices.DeleteFunc(slices.Clone(remote.Suspects), func(old SuspectPeriod) bool {
			return slices.ContainsFunc(periods, func(p SuspectPeriod) bool {
				return p.Finding == old.Finding && p.Resource == old.Resource
			})
		})
		next.Suspects = append(next.Suspects, periods...)
		tx.PutRemote(&next)
	}
}
