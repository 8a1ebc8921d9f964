package scrubbing

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// record stores the result so far as the last result, and passes differences on to the snapshots and backups.
func (r *run) record(outcome v1.ScrubOutcome) v1.ScrubResult {
	result := r.Result
	result.Outcome, result.Ended = outcome, r.tx.Now.UnixMilli()
	result.NeedsChoice = result.NeedsChoice && outcome == v1.ScrubDifferent
	isProvenEqual := outcome != v1.ScrubDifferent && result.SkippedKiB == 0
	finding := r.d.Scrubs.Unequal
	if finding.ID == "" {
		finding = r.Comparison
	}
	if outcome == v1.ScrubDifferent {
		r.markSnapshots(finding)
		r.markBackups(finding)
	}
	put(r.tx, r.d.Name, func(all *model.Scrubs) {
		all.Last, all.LastDisks, all.Unequal = &result, r.Disks, model.Comparison{}
		if outcome == v1.ScrubDifferent {
			all.Unequal = finding
		}
		if isProvenEqual {
			all.Equal = r.Comparison
		}
		if isProvenEqual && r.Comparison.At.After(all.UnverifiedAt) {
			all.Unverified = nil
		}
	})
	return result
}

// isCleared reports whether a node has turned out to have had the correct data at the time of a finding.
func (r *run) isCleared(node string, finding model.Comparison) bool {
	return slices.Contains(r.Result.Intact, node) && !r.mayBeResynced(node, finding)
}

// markSnapshots marks all snapshots of the nodes that may be damaged. Even a snapshot from before the last clean
// scrub may share the damaged blocks with its volume.
func (r *run) markSnapshots(finding model.Comparison) {
	for _, s := range slices.Collect(r.tx.UserSnapshots(r.d.Name)) {
		next := *s
		next.Nodes = slices.Clone(s.Nodes)
		for i, part := range s.Nodes {
			switch {
			case part.Suspicion == "" && r.isSuspect(part.Node):
				next.Nodes[i].Suspicion = finding.ID
			case part.Suspicion == finding.ID && r.isCleared(part.Node, finding):
				next.Nodes[i].Suspicion = ""
			}
		}
		r.tx.PutSnapshot(&next)
	}
}

// markBackups records the suspect period with each remote, where it outlives the resource. The manifest of a later
// backup says itself whether its snapshot was suspect.
func (r *run) markBackups(finding model.Comparison) {
	for _, remote := range slices.Collect(r.tx.Remotes.All) {
		next := *remote
		next.Suspects = slices.DeleteFunc(slices.Clone(remote.Suspects), func(p model.SuspectPeriod) bool {
			return p.Finding == finding.ID && (r.isCleared(p.Node, finding) || r.isSuspect(p.Node))
		})
		for _, o := range r.replicasOn(r.Nodes) {
			if !r.isSuspect(o.Node) {
				continue
			}
			from := r.d.Scrubs.Equal.At
			if from.IsZero() && o.Created != nil {
				from = *o.Created
			}
			next.Suspects = append(next.Suspects, model.SuspectPeriod{Finding: finding.ID, Resource: r.d.Name,
				Node: o.Node, From: from, Until: r.tx.Now})
		}
		r.tx.PutRemote(&next)
	}
}

func (r *run) isSuspect(node string) bool {
	return slices.Contains(r.Nodes, node) && !slices.Contains(r.Result.Intact, node)
}
