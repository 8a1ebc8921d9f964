package scrub

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// SnapshotPrefix starts the names of the snapshots that hold the data of a replica before its repair.
const SnapshotPrefix = "before-scrub-"

// maxComparisons limits how often a scrub starts over because DRBD has refused or disturbed its repair.
const maxComparisons = 4

// enter starts a phase.
func (r *run) enter(phase model.ScrubPhase) {
	r.Phase, r.Job, r.Segment, r.Found, r.Snapshot = phase, 0, model.ScrubSegment{}, nil, ""
}

// endPhase evaluates a phase whose jobs are complete.
func (r *run) endPhase() {
	if len(r.Found) > 0 {
		r.Result.Differences = r.Found
	}
	switch {
	case r.Phase == model.ScrubQueued:
		r.enter(model.ScrubCompare)
	case r.Phase == model.ScrubRepair:
		r.enter(model.ScrubConfirm)
	case r.Phase == model.ScrubUnmark:
		r.finish(r.Result.Outcome)
	case len(r.Found) == 0 && r.Result.SkippedKiB == 0 && hasMarks(r.tx.World, r.d):
		r.Result.Outcome = r.concludeEqual() // before the resyncs that clear the marks
		r.enter(model.ScrubUnmark)
	case len(r.Found) == 0:
		r.finish(r.concludeEqual())
	case r.Phase != model.ScrubConfirm:
		r.startRepair()
	case r.isSourceUnchanged() && r.Comparisons < maxComparisons && r.isRepairIncomplete():
		r.enter(model.ScrubRepair)
	default:
		r.leaveToUser("the replicas still differ after a repair", "Check the disks, and run '%s'.")
	}
}

// isSourceUnchanged reports whether the source of the repair has received no resync since it was chosen.
func (r *run) isSourceUnchanged() bool { return !r.mayBeResynced(r.Result.Source, r.Decision) }

// isRepairIncomplete reports whether only replicas differ from the source that have been saved for a repair.
func (r *run) isRepairIncomplete() bool {
	return !slices.ContainsFunc(differingFrom(r.Result.Source, r.Nodes, r.Found),
		func(node string) bool { return !slices.Contains(r.Result.Targets, node) })
}

// concludeEqual explains and returns the outcome of a scrub whose last comparison has found no differences.
func (r *run) concludeEqual() v1.ScrubOutcome {
	since := r.d.Scrubs.Unequal
	if since.ID == "" && len(r.Result.Differences) > 0 {
		since = r.Comparison
	}
	wasResynced := slices.ContainsFunc(r.Nodes, func(node string) bool { return r.mayBeResynced(node, since) })
	r.Result.Cause, r.Result.Correction = "", ""
	if len(r.Result.Targets) > 0 {
		return v1.ScrubRepaired
	}
	r.Result = v1.ScrubResult{SkippedKiB: r.Result.SkippedKiB}
	switch {
	case since.ID != "" && wasResynced:
		r.Result.Cause = "blocks that differed earlier are now equal, and a resync may have kept the damaged side"
		r.Result.Correction = "Check the data with its file system or application, then run '" + r.command() + "'."
		return v1.ScrubInconclusive
	case r.Result.SkippedKiB > 0:
		r.Result.Cause = "blocks that were being written have not been compared"
		r.Result.Correction = "Run '" + r.command() + "' when the resource is less busy."
		return v1.ScrubInconclusive
	case since.ID != "":
		r.Result.Cause = "blocks that differed earlier have been rewritten, or their replica has been removed"
	}
	return v1.ScrubClean
}

func (r *run) startRepair() {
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
	majority, cause := r.vote(candidates)
	r.Result.NeedsChoice = majority == ""
	source := cmp.Or(r.Request.Keep, majority)
	if source == "" {
		r.leaveToUser(strings.Join(append([]string{cause}, r.evidence()...), "; "),
			"Check the nodes for disk errors, and choose the correct replica with '%s --keep NODE'.")
		return
	}
	targets := differingFrom(source, candidates, r.Result.Differences)
	r.Result.Intact = slices.DeleteFunc(slices.Clone(r.Nodes),
		func(n string) bool { return slices.Contains(targets, n) })
	if cause, fixFormat := r.repairRefusal(source, targets); cause != "" {
		r.leaveToUser(cause, fixFormat)
		return
	}
	if !r.Request.WithoutSnapshot {
		r.saveReplicas(targets)
	}
	r.Result.Source, r.Result.Targets, r.Decision = source, targets, r.Comparison
	r.Result.Cause, r.Result.Correction = "the repair is in progress", "Wait for the scrub."
	r.record(v1.ScrubDifferent)
	r.enter(model.ScrubRepair)
}

// repairRefusal returns the arguments of leaveToUser if the targets must not be repaired.
func (r *run) repairRefusal(source string, targets []string) (cause, fixFormat string) {
	if r.Request.NoRepair {
		return "no repair was requested; the majority agrees with " + source, "To repair them, run '%s'."
	}
	command := "%s"
	if r.Request.Keep != "" {
		command += " --keep " + r.Request.Keep
	}
	if minimum, _ := r.tx.Prop(r.d, replica.KeyMinimumRedundancy); cmp.Or(minimum, "off") != "off" {
		return "a resync could stop I/O, because quorum-minimum-redundancy is set",
			"Unset it, and run '" + command + "'."
	}
	// DRBD 9.3 reads a full resync from any UpToDate peer, even if the command names one.
	if len(targets) > 1 {
		return "the replicas on " + describe.List(targets) + " differ from that on " + source +
				", and DRBD could resync them from each other",
			"Take a snapshot, and delete all but one of the damaged replicas with 'holdfast resource delete NODE " +
				r.d.Name + "'. Run '%s --keep " + source + "', and then create them again."
	}
	for _, target := range r.replicasOn(targets) {
		if reason := unsupportedReason(r.tx.World, target, true); reason != "" && !r.Request.WithoutSnapshot {
			return "the replica on " + target.Node + " cannot be saved before its repair: " +
				strings.TrimSuffix(reason, "."), "To repair it anyway, run '" + command + " --without-snapshot'."
		}
		if reason := r.repairShortage(target); reason != "" {
			return "for a repair, " + reason, "Extend the pool, and run '" + command + "'."
		}
	}
	return "", ""
}

// evidence describes what speaks against individual replicas, for the user's choice.
func (r *run) evidence() (out []string) {
	for _, node := range r.d.UnverifiedNodes() {
		out = append(out, "node '"+node+"' has probably missed writes")
	}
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

// saveReplicas requests a snapshot for each target, because their data may differ.
func (r *run) saveReplicas(targets []string) {
	replicas := r.replicasOn(targets)
	for i := range replicas {
		name := snapshotting.FreeName(r.tx.World, r.d.Name, SnapshotPrefix+snapshotting.Timestamp(r.tx.Now))
		r.Result.Snapshots = append(r.Result.Snapshots, snapshotting.Request(r.tx, r.d, name, replicas[i:i+1]).Name)
	}
}

// command returns the command that repeats the comparison.
func (r *run) command() string {
	if r.Request.Online {
		return "holdfast scrub start " + r.d.Name + " --online"
	}
	return "holdfast scrub start " + r.d.Name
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
	r.Result.Cause, r.Result.Correction = cause, fmt.Sprintf(fixFormat, r.command())
	r.finish(v1.ScrubDifferent)
}

func (r *run) finish(outcome v1.ScrubOutcome) {
	result := r.record(outcome)
	r.ended = true
	put(r.tx, r.d.Name, func(all *model.Scrubs) { all.Running, all.Overdue = nil, "" })
	details := "'holdfast scrub status " + r.d.Name + "' shows the ranges."
	operation.Update(r.tx, r.op.ID, func(op *model.Operation) {
		switch outcome {
		case v1.ScrubClean: // nothing to warn about
		case v1.ScrubInconclusive:
			op.Warnings = append(slices.Clip(op.Warnings), v1.ApiCallRc{RetCode: v1.MaskWarn,
				Message: "The scrub is inconclusive.", Cause: result.Cause, Correction: result.Correction})
		case v1.ScrubRepaired:
			op.Warnings = append(slices.Clip(op.Warnings), v1.ApiCallRc{RetCode: v1.MaskWarn, Details: details,
				Message:    "The data on " + describe.List(result.Targets) + " differed, and has been repaired.",
				Correction: "Check the disks and the memory there."})
		case v1.ScrubDifferent:
			op.NoAlert = true // the result has an alert of its own
			op.Problem = operation.ProblemOf(apierror.New(v1.FailInvalidResourceState,
				"The replicas of resource '%s' have different data.", r.d.Name).
				Because("%s", result.Cause).Fix("%s", result.Correction).Detail("%s", details))
		}
	})
	operation.End(r.tx, r.op.ID, nil)
}
