package scrub

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// record stores the result so far as the last result, and passes differences on to the data derived from it.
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
		r.markCopies()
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
			isRecent := part.Created != nil && !part.Created.Before(r.d.Scrubs.Equal.At)
			isOfSource := isRecent && !slices.Contains(r.Nodes, part.Node) && r.mayHaveInheritedDamage()
			switch {
			case part.Suspicion == "" && (r.isSuspect(part.Node) || isOfSource):
				next.Nodes[i].Suspicion = finding.ID
			case part.Suspicion == finding.ID && r.isCleared(part.Node, finding):
				next.Nodes[i].Suspicion = ""
			}
		}
		r.tx.PutSnapshot(&next)
	}
}

// markBackups records the suspect periods. The manifest of a later backup says itself whether its snapshot was suspect.
func (r *run) markBackups(finding model.Comparison) {
	periods := slices.DeleteFunc(slices.Clone(r.d.Scrubs.Suspects), func(p model.SuspectPeriod) bool {
		return p.Finding == finding.ID && (r.isCleared(p.Node, finding) || r.isSuspect(p.Node))
	})
	sinceEqual := model.SuspectPeriod{Finding: finding.ID, Resource: r.d.Name, From: r.d.Scrubs.Equal.At,
		Until: r.tx.Now}
	for _, o := range r.replicasOn(r.Nodes) {
		p := sinceEqual
		p.Node = o.Node
		if p.From.IsZero() && o.Created != nil {
			p.From = *o.Created
		}
		if r.isSuspect(o.Node) {
			periods = append(periods, p)
		}
	}
	isNew := r.d.Scrubs.Unequal.ID == ""
	if isNew && r.mayHaveInheritedDamage() {
		sinceEqual.ResourceUUID, sinceEqual.Compared = r.d.UUID, r.Nodes
		periods = append(periods, sinceEqual)
	}
	put(r.tx, r.d.Name, func(all *model.Scrubs) { all.Suspects = periods })
	r.tx.PublishSuspects(periods)
}

// markCopies marks the resources that were cloned or restored from a suspect replica since the last clean scrub. It
// does so once for each finding, because a user may have checked a copy and removed its mark since.
func (r *run) markCopies() {
	if r.d.Scrubs.Unequal.ID != "" {
		return
	}
	isSuspect := func(s model.CopySource) bool {
		if s.ResourceUUID != r.d.UUID || s.Taken.Before(r.d.Scrubs.Equal.At) {
			return false
		}
		isFormerSource := !slices.Contains(r.Nodes, s.Node) && r.mayHaveInheritedDamage()
		return s.Node == "" || r.isSuspect(s.Node) || isFormerSource
	}
	for _, d := range slices.Collect(r.tx.Definitions.All) {
		if d.UUID != r.d.UUID && slices.ContainsFunc(d.CopiedFrom, isSuspect) {
			markCopy(r.tx, d.Name)
		}
	}
	for _, e := range slices.Collect(r.tx.Trash.All) {
		if slices.ContainsFunc(e.Definition.CopiedFrom, isSuspect) {
			next := *e
			next.Definition.Props = replica.WithProp(e.Definition.Props, prop.KeySuspectData, copiedDamage)
			r.tx.PutTrash(&next)
		}
	}
}

const copiedDamage = "it was cloned or restored from a resource in which a later scrub has found damage"

func markCopy(tx *model.Tx, resource string) {
	snapshotting.MarkDataSuspect(tx, resource, copiedDamage)
	// A copy that was made on several nodes has the damage only on one.
	put(tx, resource, func(all *model.Scrubs) { all.IsDueEarly = true })
	for _, s := range slices.Collect(tx.UserSnapshots(resource)) {
		next := *s
		next.Nodes = slices.Clone(s.Nodes)
		for i := range next.Nodes {
			next.Nodes[i].Suspicion = cmp.Or(next.Nodes[i].Suspicion, model.SuspicionUnverified)
		}
		tx.PutSnapshot(&next)
	}
}

// mayHaveInheritedDamage reports whether a resync may have brought the damage from a replica that no longer exists.
func (r *run) mayHaveInheritedDamage() bool {
	return slices.ContainsFunc(r.Nodes, func(node string) bool {
		return r.isSuspect(node) && r.mayBeResynced(node, r.d.Scrubs.Equal)
	})
}

func (r *run) isSuspect(node string) bool {
	return slices.Contains(r.Nodes, node) && !slices.Contains(r.Result.Intact, node)
}
