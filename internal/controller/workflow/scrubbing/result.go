package scrubbing

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// SnapshotPrefix starts the names of the snapshots that hold the data of a replica before its repair.
const SnapshotPrefix = "before-scrub-"

// endPhase evaluates a phase whose jobs are complete.
func (r *run) endPhase() {
	found := r.Found
	r.Job, r.OffsetBytes, r.Found = 0, 0, nil
	switch {
	case r.Phase == model.ScrubQueued:
		r.Phase = model.ScrubCompare
	case r.Phase == model.ScrubRepair:
		r.Phase = model.ScrubConfirm
	case len(found) == 0 && len(r.Result.Targets) > 0:
		r.finish(v1.ScrubRepaired)
	case len(found) == 0:
		r.Result = v1.ScrubResult{SkippedKiB: r.Result.SkippedKiB}
		if r.tx.ReplicasMayDiffer(r.d) {
			r.Result.Cause = "blocks that differed earlier have been rewritten or resynced"
			r.Result.Correction = "If the nodes reconnected meanwhile, check your data: DRBD may have kept either side."
		}
		r.finish(v1.ScrubClean)
	case r.Phase == model.ScrubCompare:
		r.Result.Differences, r.Phase = found, model.ScrubRecheck
	case r.Phase == model.ScrubRecheck:
		isTrusted := r.canTrustMajority(found)
		r.Result.Differences = found
		r.startRepair(isTrusted)
	default:
		r.Result.Differences = found
		r.leaveToUser("the replicas still differ after a repair", "Check the disks, and run '%s'.")
	}
}

// canTrustMajority reports false if differing data may have been copied between replicas, or to a new replica, since
// it was first found.
func (r *run) canTrustMajority(found []v1.ScrubDifference) bool {
	known := r.tx.KnownDifferences(r.d)
	if last := r.d.LastScrub(); last != nil && last.Outcome == v1.ScrubDifferent {
		if last.NeedsChoice || !slices.Equal(r.d.Scrubs.LastDisks, r.Disks) {
			return false
		}
	}
	return !hasShifted(slices.Concat(known, r.Result.Differences), found)
}

func (r *run) startRepair(canTrustMajority bool) {
	candidates := slices.Clone(r.Nodes)
	for o := range r.tx.Resources.Under(r.d.Name) {
		if !replica.IsInUse(r.tx.World, o) {
			continue
		}
		r.Result.InUse = append(r.Result.InUse, o.Node)
		// DRBD prefers a Primary as the source: a resync from another node has to be followed by one from it.
		if i := slices.Index(candidates, o.Node); i > 0 {
			candidates[0], candidates[i] = candidates[i], candidates[0]
		}
	}
	majority, cause := MajoritySource(candidates, r.Result.Differences), "no replica agrees with a majority everywhere"
	if majority != "" && !canTrustMajority {
		majority, cause = "", "the majority may consist of copies of the damaged replica"
	}
	source := cmp.Or(r.Request.Keep, majority)
	if r.Result.NeedsChoice = majority == ""; source == "" {
		r.leaveToUser(strings.Join(append([]string{cause}, r.diskErrors()...), "; "),
			"Check the nodes for disk errors, and choose the correct replica with '%s --keep NODE'.")
		return
	}
	targets := differingFrom(source, r.Nodes, r.Result.Differences)
	if r.Request.NoRepair {
		r.leaveToUser("no repair was requested; the majority agrees with "+source, "To repair them, run '%s'.")
		return
	}
	if minimum, _ := r.tx.Prop(r.d, replica.KeyMinimumRedundancy); cmp.Or(minimum, "off") != "off" {
		r.leaveToUser("a resync could stop I/O, because quorum-minimum-redundancy is set", "Unset it, and run '%s'.")
		return
	}
	if r.Request.WithoutSnapshot || r.requestSnapshots(targets) {
		r.Result.Source, r.Result.Targets, r.Phase = source, targets, model.ScrubRepair
	}
}

// diskErrors describes the unhealthy disks below the replicas, as evidence for the user's choice.
func (r *run) diskErrors() (out []string) {
	for o := range r.tx.Resources.Under(r.d.Name) {
		for _, v := range o.Volumes {
			st, ok := r.tx.PoolStatus.Get(o.Node, v.Pool)
			if !ok {
				continue
			}
			for _, disk := range st.Disks {
				if disk.State == v1.DiskWarning || disk.State == v1.DiskFailing {
					out = append(out, fmt.Sprintf("disk %s of node '%s' reports: %s", disk.Device, o.Node, disk.Reason))
				}
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// requestSnapshots requests a snapshot for each target, because their data may differ. If that is not possible, it
// ends the scrub and returns false.
func (r *run) requestSnapshots(targets []string) bool {
	var replicas []*model.Resource
	for _, node := range targets {
		target, _ := r.tx.Resources.Get(r.d.Name, node)
		if reason := snapshotting.UnsupportedReason(r.tx.World, target, false); reason != "" {
			options := "--without-snapshot"
			if r.Request.Keep != "" {
				options += " --keep " + r.Request.Keep
			}
			r.leaveToUser("the replica on "+node+" cannot be saved before its repair: "+strings.TrimSuffix(reason, "."),
				"To repair it anyway, run '%s "+options+"'.")
			return false
		}
		replicas = append(replicas, target)
	}
	for i := range replicas {
		name := snapshotting.FreeName(r.tx.World, r.d.Name, SnapshotPrefix+snapshotting.Timestamp(r.tx.Now))
		r.Result.Snapshots = append(r.Result.Snapshots, snapshotting.Request(r.tx, r.d, name, replicas[i:i+1]).Name)
	}
	return true
}

// missingSnapshot describes a snapshot that the repair is waiting for, or returns "".
func (r *run) missingSnapshot() string {
	if r.Phase != model.ScrubRepair {
		return ""
	}
	for i, name := range r.Result.Snapshots {
		var part model.SnapshotNode
		if s, ok := r.tx.Snapshots.Get(r.d.Name, name); ok {
			part, _ = s.OnNode(r.Result.Targets[i])
		}
		if part.Created == nil || part.Deleting != nil {
			return "snapshot '" + name + "' has not been taken yet, or was deleted (see 'holdfast status')"
		}
	}
	return ""
}

// leaveToUser ends the scrub with differences. The verb in fixFormat stands for the command that starts a scrub.
func (r *run) leaveToUser(cause, fixFormat string) {
	r.Result.Cause, r.Result.Correction = cause, fmt.Sprintf(fixFormat, "holdfast scrub start "+r.d.Name)
	r.finish(v1.ScrubDifferent)
}

func (r *run) finish(outcome v1.ScrubOutcome) {
	result := r.Result
	r.ended, result.Outcome, result.Ended = true, outcome, r.tx.Now.UnixMilli()
	result.NeedsChoice = result.NeedsChoice && outcome == v1.ScrubDifferent
	put(r.tx, r.d.Name, func(all *model.Scrubs) { all.Running, all.Last, all.LastDisks = nil, &result, r.Disks })
	details := "'holdfast scrub status " + r.d.Name + "' shows the ranges."
	workflow.Update(r.tx, r.op.ID, func(op *model.Operation) {
		switch outcome {
		case v1.ScrubClean:
		case v1.ScrubRepaired:
			op.Warnings = append(slices.Clip(op.Warnings), v1.ApiCallRc{RetCode: v1.MaskWarn, Details: details,
				Message:    "The data on " + describe.List(result.Targets) + " differed, and has been repaired.",
				Correction: "Check the disks and the memory there."})
		case v1.ScrubDifferent:
			op.NoAlert = true // the result has an alert of its own
			op.Problem = workflow.ProblemOf(apierror.New(v1.FailInvalidResourceState,
				"The replicas of resource '%s' have different data.", r.d.Name).
				Because("%s", result.Cause).Fix("%s", result.Correction).Detail("%s", details))
		}
	})
	workflow.End(r.tx, r.op.ID, nil)
}
