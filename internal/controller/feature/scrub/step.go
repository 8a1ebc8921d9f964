package scrub

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const (
	// maxFailures limits the attempts of a task, and retryDelay is the pause between them.
	maxFailures = 6
	retryDelay  = 10 * time.Second
	// blockedTimeout is how long a scrub waits for a node or a replica. It outlasts a reboot.
	blockedTimeout = 30 * time.Minute
	// taskTimeout is how long a task may go without progress.
	taskTimeout = 12 * time.Hour
	// pollInterval is how often a waiting scrub checks the conditions whose change does not wake it.
	pollInterval = 5 * time.Second
)

// run is a scrub during one step. It modifies a copy of the stored state.
type run struct {
	model.Scrub
	tx    *model.Tx
	d     *model.Definition
	op    *model.Operation
	ended bool
}

func step(tx *model.Tx, op *model.Operation, taken *operation.EffectResult) (time.Duration, error) {
	d, s := scrubOf(tx.World, op)
	if s == nil || d.Deleting != nil {
		return 0, Kind().RequestCancel(tx, op)
	}
	if taken != nil {
		for _, snapshot := range snapshotting.InGroup(tx.World, op.ID) {
			snapshotting.MarkComplete(tx, snapshot)
		}
	}
	r := &run{Scrub: *s, tx: tx, d: d, op: op}
	if _, disks := disksOf(tx.World, d); !slices.Equal(disks, s.Disks) {
		return 0, r.interrupt("its replicas or volumes were changed")
	}
	if s.Lineage != tx.Lineage() {
		return 0, r.interrupt("the database was restored, so its findings may be outdated")
	}
	if cause := r.snapshotProblem(); cause != "" {
		return 0, r.interrupt(cause)
	}
	again, err := r.advance()
	if !r.ended && !reflect.DeepEqual(&r.Scrub, s) {
		put(tx, d.Name, func(all *model.Scrubs) { all.Running = &r.Scrub })
	}
	return again, err
}

func (r *run) failure(cause string) error {
	return apierror.New(v1.FailInvalidResourceState, "The scrub of resource '%s' did not finish.", r.d.Name).
		Because("%s", cause).Fix("When the resource is healthy, run '%s'.", r.command())
}

// interrupt ends a scrub that has to give way. An automatic scrub raises no alert, because it is repeated.
func (r *run) interrupt(cause string) error {
	if !r.op.Scheduled {
		return r.failure(cause)
	}
	r.ended = true
	operation.Update(r.tx, r.op.ID, func(op *model.Operation) { op.NoAlert = true })
	Kind().Abort(r.tx, r.op.ID, r.failure(cause))
	return nil
}

// retry schedules another attempt of a failed task, or fails the scrub.
func (r *run) retry(node, problem string) error {
	r.NotBefore = r.tx.Now.Add(retryDelay)
	r.Failures++
	if r.Failures >= maxFailures {
		return r.failure("node '" + node + "': " + problem)
	}
	return nil
}

func (r *run) replicasOn(nodes []string) (out []*model.Resource) {
	for _, node := range nodes {
		if o, ok := r.tx.Resources.Get(r.d.Name, node); ok {
			out = append(out, o)
		}
	}
	return out
}

func (r *run) advance() (time.Duration, error) {
	if err := r.collect(); err != nil {
		return 0, err
	}
	r.Waiting = r.blocker()
	if r.Waiting != "" {
		r.Segment.Repeats = nil // a replica that misses writes differs without being damaged
		r.BlockedSince = cmp.Or(r.BlockedSince, r.tx.Now)
		if r.tx.Now.Sub(r.BlockedSince) >= blockedTimeout {
			return 0, r.interrupt(r.Waiting)
		}
		return pollInterval, nil
	}
	r.BlockedSince = time.Time{}
	if r.TaskNode == "" {
		r.Waiting = r.pauseReason()
	}
	if r.Digest != nil {
		r.throttleDigest()
	}
	pause := r.NotBefore.Sub(r.tx.Now)
	switch {
	case r.Waiting != "":
		return pollInterval, nil
	case r.TaskNode != "" || r.Digest != nil:
		// A full resync may take days, and has alerts of its own.
		if !r.Task.Full && r.tx.Now.Sub(r.TaskStarted) >= taskTimeout {
			return 0, r.failure("a node makes no progress, or its satellite needs an upgrade")
		}
		return pollInterval, nil
	case pause > 0 && pause <= retryDelay:
		return pause, nil
	case r.isComparing():
		return 0, r.startDigest()
	}
	r.startResync()
	return 0, nil
}

// blocker returns the fault that keeps the scrub from proceeding, or "".
func (r *run) blocker() string {
	w := r.tx.World
	if r.Task.Resync && len(replica.OfflineDiskfulNodes(w, r.d.Name)) == 0 {
		return "" // the task's replica does not count as UpToDate meanwhile
	}
	if cause := obstacle(w, r.d, r.Nodes); cause != "" || r.Phase == model.ScrubQueued {
		return cause
	}
	for _, node := range r.Nodes {
		if r.reportOf(node) == nil {
			return "the satellite of node '" + node + "' has not joined the scrub yet, or needs an upgrade"
		}
	}
	return r.missingSnapshot()
}

func (r *run) reportOf(node string) *link.ScrubReport {
	if st, ok := r.tx.ResourceStatus.Get(r.d.Name, node); ok && st.DRBD != nil {
		return st.DRBD.Scrub
	}
	return nil
}

// collect records the result of the pending task, if it has ended.
func (r *run) collect() error {
	if r.Digest != nil {
		return r.collectDigests()
	}
	task, node, report := r.Task, r.TaskNode, r.reportOf(r.TaskNode)
	if report == nil || report.ID != task.ID {
		return nil
	}
	r.Task, r.TaskNode = link.ScrubTask{}, ""
	if report.Problem != "" {
		return r.retry(node, report.Problem)
	}
	r.Job, r.Failures = r.Job+1, 0
	return nil
}

// startResync starts the next resync, or the next phase if there is none.
func (r *run) startResync() {
	jobs := jobsOf(r.d, &r.Scrub)
	if r.Job >= len(jobs) {
		r.endPhase()
		return
	}
	j := jobs[r.Job]
	isRepair := r.Phase == model.ScrubRepair && r.differsFromSource(j)
	if isRepair && !r.isSourceUnchanged() {
		r.Result.Intact = nil
		r.leaveToUser("the replica on "+j.peer+" may have been resynced meanwhile", "Run '%s' again.")
		return
	}
	peer, _ := r.tx.Resources.Get(r.d.Name, j.peer)
	r.Task = link.ScrubTask{ID: r.tx.NewUUID(), PeerID: peer.DRBD.NodeID, Volume: j.volume, Resync: true,
		Full: isRepair, Equal: r.Phase == model.ScrubUnmark}
	r.TaskNode, r.TaskStarted, r.NotBefore = j.node, r.tx.Now, time.Time{}
}

// differsFromSource reports whether a job resyncs a damaged volume from the source of the repair.
func (r *run) differsFromSource(j job) bool {
	return j.peer == r.Result.Source && slices.ContainsFunc(involving(involving(r.Result.Differences, j.node), j.peer),
		func(d v1.ScrubDifference) bool { return d.Volume == j.volume })
}

func (r *run) rateKiB() int64 {
	const automaticRateKiB = 100 << 10 // DRBD's default limit for a resync
	if _, isSet := r.tx.Prop(r.d, prop.KeyScrubMaxRate); !isSet && r.op.Scheduled {
		return automaticRateKiB
	}
	return number(r.tx.World, r.d, prop.KeyScrubMaxRate)
}
