package v1

// ScrubRequest starts a scrub, which compares the replicas of a resource. It is a Holdfast extension.
type ScrubRequest struct {
	// Keep names the node whose data replaces all blocks that differ. By default, the majority decides.
	Keep string `json:"keep,omitempty"`
	// NoRepair only reports the differences.
	NoRepair bool `json:"no_repair,omitempty"`
	// WithoutSnapshot repairs replicas without saving their data in a snapshot first.
	WithoutSnapshot bool `json:"without_snapshot,omitempty"`
	// Online compares the disks in use instead of snapshots. It reads all blocks, and skips those that keep changing.
	Online bool `json:"online,omitempty"`
}

// ScrubStatus describes the scrubs of a resource.
type ScrubStatus struct {
	Resource string `json:"resource"`
	// Running is the scrub in progress, if there is one.
	Running *Operation `json:"running,omitempty"`
	// Last is the result of the last complete scrub, if there was one.
	Last *ScrubResult `json:"last,omitempty"`
	// ReplicasDiffer is set while differences that the last scrub has found still exist.
	ReplicasDiffer bool `json:"replicas_differ,omitempty"`
	// SuspectData says why all replicas may have the same damage, which no scrub can detect.
	SuspectData string `json:"suspect_data,omitempty"`
}

// ScrubOutcome summarizes a complete scrub.
type ScrubOutcome string

// The outcomes of a scrub.
const (
	ScrubClean     ScrubOutcome = "clean"
	ScrubRepaired  ScrubOutcome = "repaired"
	ScrubDifferent ScrubOutcome = "different"
	// ScrubInconclusive means that no differences were found, but that this does not prove the data intact.
	ScrubInconclusive ScrubOutcome = "inconclusive"
)

// ScrubResult is what a scrub has found and done.
type ScrubResult struct {
	Outcome ScrubOutcome `json:"outcome"`
	// Ended is a Unix time in milliseconds.
	Ended int64 `json:"ended"`
	// SkippedKiB is the data that was not compared because it was being written.
	SkippedKiB int64 `json:"skipped_kib,omitempty"`
	// Differences lists the differences that were repaired, or else those that remain.
	Differences []ScrubDifference `json:"differences,omitempty"`
	// InUse lists the nodes that were using the resource when the differences were confirmed.
	InUse []string `json:"in_use,omitempty"`
	// Source is the node whose data was chosen, and Targets lists the nodes that were resynced from it.
	Source  string   `json:"source,omitempty"`
	Targets []string `json:"targets,omitempty"`
	// Snapshots hold the data that the targets had before.
	Snapshots []string `json:"snapshots,omitempty"`
	// Intact lists the nodes whose data a majority or the user has confirmed. If there are Differences, the snapshots
	// and backups of all other nodes are suspect.
	Intact []string `json:"intact,omitempty"`
	// NeedsChoice means that only ScrubRequest.Keep can repair the differences.
	NeedsChoice bool `json:"needs_choice,omitempty"`
	// Cause says why differences remain or have disappeared, and Correction what to do.
	Cause      string `json:"cause,omitempty"`
	Correction string `json:"correction,omitempty"`
}

// ScrubDifference says where a volume differs between two nodes.
type ScrubDifference struct {
	Volume int    `json:"volume"`
	NodeA  string `json:"node_a"`
	NodeB  string `json:"node_b"`
	// Extents are in ascending order. If there are very many, neighbors are merged, and include equal data.
	Extents []Extent `json:"extents"`
}
