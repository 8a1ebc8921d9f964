package scrub

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const kindName = "scrub"

func workflow() operation.Workflow {
	return operation.Workflow{Name: "scrub", Advance: advance, DependsOnOnline: true, Waits: waits,
		Kinds: []operation.Kind{Kind()}}
}

func waits(_ *model.World, d *model.Definition) []operation.Wait {
	s := d.RunningScrub()
	if s == nil {
		return nil
	}
	return []operation.Wait{{Object: "scrub of resource '" + d.Name + "'", Desired: "complete", Observed: "running",
		Missing: "the result of the scrub", Reason: "it is " + describePhase(s)}}
}

// Kind returns the kind of the operation.
func Kind() operation.Kind {
	return operation.Kind{Name: kindName, Step: step, Undo: stop, Phase: phase, Progress: progress,
		Cancel: func(tx *model.Tx, op *model.Operation) error {
			stop(tx, op)
			operation.End(tx, op.ID, nil)
			return nil
		}}
}

// Start queues a scrub and returns it. It fails if the request is invalid, or the replicas cannot be compared now.
func Start(tx *model.Tx, d *model.Definition, in v1.ScrubRequest) (*model.Scrub, error) {
	s := &model.Scrub{Request: in, Phase: model.ScrubQueued, Lineage: tx.Lineage()}
	s.Nodes, s.Disks = disksOf(tx.World, d)
	if r, ok := tx.Resources.Get(d.Name, in.Keep); ok {
		s.Request.Keep = r.Node
	}
	if b := refusal(tx.World, d, s); b != nil {
		return nil, apierror.New(v1.FailInvalidRequest, "Cannot scrub resource '%s'.", d.Name).
			Because("%s", b.Cause).Fix("%s", b.Correction).Ref("RscDfn", d.Name)
	}
	s.Operation = tx.NewUUID()
	operation.Start(tx, model.Operation{ID: s.Operation, Kind: kindName, Resources: []string{d.Name}, Subject: d.Name,
		Background: true})
	put(tx, d.Name, func(all *model.Scrubs) { all.Running, all.Started, all.IsDueEarly = s, tx.Now, false })
	return s, nil
}

func refusal(w *model.World, d *model.Definition, s *model.Scrub) *replica.Blocker {
	in := s.Request
	hasRepairOptions := in.Keep != "" || in.WithoutSnapshot
	switch {
	case in.NoRepair && hasRepairOptions:
		return replica.Blocked("field 'no_repair' excludes 'keep' and 'without_snapshot'",
			"Omit --no-repair, or the other options.")
	case d.RunningScrub() != nil:
		return replica.Blocked("it is already being scrubbed", "Wait, or run 'scrub cancel "+d.Name+"'.")
	case len(s.Nodes) < 2:
		return replica.Blocked("it does not have two active diskful DRBD replicas to compare",
			"See 'resource list -r "+d.Name+"'.")
	case in.Keep != "" && !slices.Contains(s.Nodes, in.Keep):
		return replica.Blocked(fmt.Sprintf("field 'keep': node %q has no diskful replica", in.Keep),
			"Name one of these nodes: "+strings.Join(s.Nodes, ", ")+".")
	}
	if cause := obstacle(w, d, s.Nodes); cause != "" {
		return replica.Blocked(cause,
			"Repeat the command when the resource is healthy; see 'explain resource "+d.Name+"'.")
	}
	if !in.Online {
		return snapshotRefusal(w, d, s.Nodes, false)
	}
	return nil
}

// disksOf returns the values of Scrub.Nodes and Scrub.Disks for the current replicas.
func disksOf(w *model.World, d *model.Definition) (nodes, disks []string) {
	for r := range w.Resources.Under(d.Name) {
		if r.DRBD == nil || !replica.HasActiveDisk(r) || len(r.Volumes) == 0 {
			continue
		}
		nodes = append(nodes, r.Node)
		for _, v := range r.Volumes {
			disks = append(disks, r.DiskID(v))
		}
	}
	return nodes, disks
}

// obstacle returns why the replicas on the given nodes cannot be compared now, or "".
func obstacle(w *model.World, d *model.Definition, nodes []string) string {
	if offline := replica.OfflineDiskfulNodes(w, d.Name); len(offline) > 0 {
		return "node '" + offline[0] + "' is offline"
	}
	for r := range w.Resources.Under(d.Name) {
		if r.Inactive && r.Diskless == model.Diskful && !replica.IsNodeVacating(w, r.Node) {
			return "the replica on node '" + r.Node + "' is inactive"
		}
	}
	for i, node := range nodes {
		if w.InMaintenance(node) {
			return "node '" + node + "' is in maintenance mode"
		}
		if r, _ := w.Resources.Get(d.Name, node); !replica.IsUpToDate(w, r) || replica.HasUnfinishedVolume(w, d) {
			return "the replica on node '" + node + "' is not UpToDate"
		}
		for _, peer := range nodes[:i] {
			if !replica.IsConnected(w, d.Name, node, peer) {
				return "the replicas on '" + peer + "' and '" + node + "' are not connected"
			}
		}
	}
	for _, vd := range d.Volumes {
		if vd.Resize != nil || vd.Deleting != nil || replica.NetKiB(w, d.Name, vd.Number) <= 0 {
			return fmt.Sprintf("volume %d is being created, resized or deleted", vd.Number)
		}
	}
	return ""
}

// scrubOf returns the definition and the scrub of an operation. Both are nil if the resource has been deleted.
func scrubOf(w *model.World, op *model.Operation) (*model.Definition, *model.Scrub) {
	d, ok := w.Definitions.Get(op.Resources[0])
	if !ok || d.RunningScrub() == nil || d.RunningScrub().Operation != op.ID {
		return nil, nil
	}
	return d, d.RunningScrub()
}

func put(tx *model.Tx, definition string, change func(*model.Scrubs)) {
	d, _ := tx.Definitions.Get(definition)
	next := *d
	next.Scrubs = new(model.Scrubs)
	if d.Scrubs != nil {
		*next.Scrubs = *d.Scrubs
	}
	change(next.Scrubs)
	tx.PutDefinition(&next)
}

// stop withdraws an unfinished scrub, and records what it has found. The rule advance deletes its snapshot.
func stop(tx *model.Tx, op *model.Operation) {
	d, s := scrubOf(tx.World, op)
	if s == nil {
		return
	}
	r := &run{Scrub: *s, tx: tx, d: d, op: op}
	for _, o := range s.Found {
		r.Result.Differences = withDifference(r.Result.Differences, jobOf(o), o.Extents)
	}
	isNews := len(r.Result.Differences) > 0 && len(tx.KnownDifferences(d)) == 0
	if isNews || len(r.Result.Targets) > 0 {
		r.Result.Cause, r.Result.Correction = "the scrub did not finish", "Run '"+r.command()+"'."
		r.record(v1.ScrubDifferent)
	}
	put(tx, d.Name, func(all *model.Scrubs) { all.Running = nil })
}

func phase(w *model.World, op *model.Operation) string {
	_, s := scrubOf(w, op)
	return describePhase(s)
}

func describePhase(s *model.Scrub) string {
	switch {
	case s == nil:
		return "ending"
	case s.Waiting != "":
		return "waiting: " + s.Waiting
	}
	return map[model.ScrubPhase]string{
		model.ScrubQueued:  "queued",
		model.ScrubCompare: "comparing the replicas",
		model.ScrubRepair:  "repairing " + strings.Join(s.Result.Targets, ", "),
		model.ScrubConfirm: "verifying the repair",
		model.ScrubUnmark:  "clearing stale out-of-sync marks",
	}[s.Phase]
}

// progress covers the first phase, which takes nearly all the time.
func progress(w *model.World, op *model.Operation) *v1.BackupProgress {
	d, s := scrubOf(w, op)
	if s == nil || s.Phase != model.ScrubCompare || s.Waiting != "" {
		return nil
	}
	percent := 100 * s.Job
	if s.Request.Online && s.Job < len(d.Volumes) {
		startKiB := max(s.Segment.EndBytes-segmentBytes, 0) >> 10
		percent += int(100 * startKiB / max(d.Volumes[s.Job].SizeKiB, 1))
	} else if s.Digest != nil {
		percent += 100 * s.Digested / len(s.Digest.Ranges)
	}
	return &v1.BackupProgress{Percent: min(percent/max(len(d.Volumes), 1), 99)}
}
