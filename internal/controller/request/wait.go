package request

import (
	"context"
	"slices"
	"sort"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// pendingWork lists the objects on which satellites must act after a change.
type pendingWork struct {
	replicas []replicaRef
	// devices lists the replicas that the requester expects to open afterwards.
	devices []replicaRef
	// newDisks lists the diskful replicas that get volumes.
	newDisks []replicaRef
	// offline lists the nodes that were offline when the change was accepted, which is no error, as in LINSTOR.
	offline []string
	nodes   []string
	pools   [][2]string // node and pool name
}

type replicaRef struct {
	definition, node string
	// snapshots means that this refers to the node's snapshots of the resource, not to its replica.
	snapshots bool
}

// instructionName returns the name of the instruction for the replica or the snapshots.
func (r replicaRef) instructionName() string {
	if r.snapshots {
		return wire.SnapshotsOf(r.definition)
	}
	return r.definition
}

// pendingWorkOf compares the instructions before and after a change and returns the affected objects.
func pendingWorkOf(base, now *model.World, touched model.Touched, r *route.Request) pendingWork {
	out := pendingWork{nodes: r.AwaitNodes, pools: r.AwaitPools}
	for _, name := range touched.Definitions {
		if len(restoring.CopyingReplicas(now, name)) > 0 {
			continue // a copy may take hours; its operation shows the result
		}
		for res := range now.Resources.Under(name) {
			old, existed := base.Resources.Get(res.Definition, res.Node)
			if !now.Online(res.Node) {
				out.offline = append(out.offline, res.Node)
			}
			if providesDevice(old, res) {
				out.devices = append(out.devices, replicaRef{definition: res.Definition, node: res.Node})
			}
			if replica.HasActiveDisk(res) && (!existed || len(res.Volumes) > len(old.Volumes)) {
				out.newDisks = append(out.newDisks, replicaRef{definition: res.Definition, node: res.Node})
			}
			unchanged := existed && isSameInstruction(base, now, old, res)
			if unchanged && !desired.HasWithheldVolume(now, res) && !membership.IsJoining(res) {
				continue
			}
			out.replicas = append(out.replicas, replicaRef{definition: res.Definition, node: res.Node})
		}
		out.replicas = append(out.replicas, snapshotRefs(base, now, name)...)
	}
	for _, awaited := range r.AwaitReplicas {
		if ref := (replicaRef{definition: awaited[0], node: awaited[1]}); !slices.Contains(out.replicas, ref) {
			out.replicas = append(out.replicas, ref)
		}
	}
	if ref := (replicaRef{definition: r.AwaitDevice[0], node: r.AwaitDevice[1]}); ref.node != "" {
		out.devices = []replicaRef{ref}
	}
	sort.Slice(out.replicas, func(i, j int) bool {
		a, b := out.replicas[i], out.replicas[j]
		return a.definition < b.definition || (a.definition == b.definition && a.node < b.node)
	})
	return out
}

// snapshotRefs returns the nodes whose snapshot instruction differs after a change.
func snapshotRefs(base, now *model.World, definition string) []replicaRef {
	var out []replicaRef
	for s := range now.Snapshots.Under(definition) {
		for _, n := range s.Nodes {
			ref := replicaRef{definition: s.Definition, node: n.Node, snapshots: true}
			if slices.Contains(out, ref) {
				continue
			}
			old, _ := desired.Snapshots(base, definition, n.Node)
			instruction, _ := desired.Snapshots(now, definition, n.Node)
			if instruction.Fingerprint != old.Fingerprint {
				out = append(out, ref)
			}
		}
	}
	return out
}

// wait waits until the satellites have applied a change and returns the outcome for each of them. If the wait
// times out, the work continues in the background.
func (s *Service) wait(ctx context.Context, c pendingWork) []v1.ApiCallRc {
	if len(c.replicas)+len(c.devices)+len(c.nodes)+len(c.pools) == 0 {
		return nil
	}
	out, nodes := s.Nodes.IssueJoinTokens(c.nodes)
	s.awaitHandshakes(ctx, nodes)
	w := s.awaitReports(ctx, c)
	for _, n := range nodes {
		out = append(out, nodeOutcome(w, n))
	}
	// A derived context with the same deadline can end before ctx does.
	deadline, isLimited := ctx.Deadline()
	hasTimedOut := ctx.Err() != nil || (isLimited && time.Until(deadline) <= 0)
	out = append(out, c.outcome(w, hasTimedOut)...)
	if v1.HasError(out) {
		return out
	}
	unusable := unusableOutcomes(w, c.devices)
	if hasTimedOut {
		unusable = asWarnings(unusable) // the requester has chosen not to wait longer
	}
	return append(out, unusable...)
}

// awaitReports waits until the satellites have applied a change and DRBD has connected. The whole response derives
// from the state that it returns, so that no failure falls between two checks.
func (s *Service) awaitReports(ctx context.Context, c pendingWork) *model.World {
	awaitDone := func() (last *model.World) {
		// The caller evaluates the state after a timeout.
		_ = s.Engine.Await(ctx, func(w *model.World) bool {
			last = w
			return c.isDone(w)
		})
		return last
	}
	if w := awaitDone(); len(c.devices) == 0 || v1.HasError(c.outcome(w, false)) {
		return w
	}
	s.awaitPeers(ctx, c.devices)
	return awaitDone() // a connection can change the instructions
}

// outcome describes how far the satellites have come with the pools and replicas.
func (c pendingWork) outcome(w *model.World, hasTimedOut bool) (out []v1.ApiCallRc) {
	for _, p := range c.pools {
		out = append(out, poolOutcome(w, p)...)
	}
	for _, r := range c.replicas {
		out = append(out, replicaOutcome(w, r, hasTimedOut))
	}
	return out
}

// handshakeTimeout is how long a request waits for new satellites. An unresponsive host is detected only
// after a long timeout, and the controller keeps trying to connect anyway.
const handshakeTimeout = 5 * time.Second

// awaitHandshakes waits until the satellites are online or have failed, for at most handshakeTimeout. Those that have
// joined the cluster get connectTimeout in addition, because scripts use a node as soon as they have created it.
func (s *Service) awaitHandshakes(ctx context.Context, nodes []string) {
	if len(nodes) == 0 {
		return
	}
	await := func(timeout time.Duration, onlyJoined bool) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		// nodeOutcome reports the satellites that have not responded in time.
		_ = s.Engine.Await(ctx, func(w *model.World) bool {
			return !slices.ContainsFunc(nodes, func(name string) bool {
				n, exists := w.Nodes.Get(name)
				st, known := w.NodeStatus.Get(name)
				isConnecting := !known || st.State == model.ConnConnected
				isAwaited := exists && (!onlyJoined || n.Identity != "")
				return isAwaited && isConnecting
			})
		})
	}
	await(handshakeTimeout, false)
	await(connectTimeout, true)
}

func (c pendingWork) isDone(w *model.World) bool {
	for _, p := range c.pools {
		if _, known := w.PoolStatus.Get(p[0], p[1]); !known && w.Online(p[0]) && exists(w.Pools.Get(p[0], p[1])) {
			if pool, _ := w.Pools.Get(p[0], p[1]); !pool.Diskless() {
				return false
			}
		}
	}
	// This function runs for every waiting request after every change, so the cheap checks come first.
	for _, r := range c.replicas {
		if isWorking(w, r) {
			return false
		}
	}
	for _, r := range c.replicas {
		if progressOf(w, r) == model.ProgressWorking {
			return false
		}
	}
	return true
}

// isWorking is a cheap test for whether a replica is still being worked on, without computing its current
// instruction. If it returns true, progressOf returns ProgressWorking.
func isWorking(w *model.World, r replicaRef) bool {
	if r.snapshots {
		return false
	}
	if _, ok := w.Resources.Get(r.definition, r.node); !ok || !w.Online(r.node) {
		return false
	}
	st, ok := w.ResourceStatus.Get(r.definition, r.node)
	return !ok || (st.Progress == model.ProgressWorking && !isDeletionBlocked(w, r))
}

// isDeletionBlocked reports whether a replica cannot be deleted yet because its data is still needed. That
// ends only when another node makes progress.
func isDeletionBlocked(w *model.World, r replicaRef) bool {
	res, ok := w.Resources.Get(r.definition, r.node)
	return ok && replica.IsDeletionBlocked(w, res)
}

func exists[T any](_ *T, ok bool) bool { return ok }

// progressOf returns the progress of a replica. ProgressWorking includes the case that the satellite has not
// yet reported on the latest instruction. An offline satellite counts as failed, so it is not waited for.
func progressOf(w *model.World, r replicaRef) model.Progress {
	if r.snapshots {
		return snapshotProgress(w, r)
	}
	res, ok := w.Resources.Get(r.definition, r.node)
	if !ok {
		return model.ProgressDeleted
	}
	if !w.Online(r.node) {
		return model.ProgressFailed
	}
	st, ok := w.ResourceStatus.Get(r.definition, r.node)
	if !ok || st.Fingerprint != desired.Resource(w, res).Fingerprint {
		return model.ProgressWorking
	}
	if isDeletionBlocked(w, r) {
		return model.ProgressFailed
	}
	if res.Deleting != nil && st.Progress == model.ProgressReady {
		return nvmeTargetProgress(w, res)
	}
	if st.Progress == model.ProgressReady && hasImminentPhase(w, res) {
		return model.ProgressWorking
	}
	return st.Progress
}

// hasImminentPhase reports whether a replica is part of a workflow whose next phase starts soon.
func hasImminentPhase(w *model.World, res *model.Resource) bool {
	d, ok := w.Definitions.Get(res.Definition)
	return ok && slices.ContainsFunc(all.Waits(w, d), func(f operation.Wait) bool {
		return f.EndsSoon && f.Concerns(res.Node)
	})
}

// snapshotProgress returns a node's progress with its snapshots of a resource.
func snapshotProgress(w *model.World, r replicaRef) model.Progress {
	instruction, ok := desired.Snapshots(w, r.definition, r.node)
	if !ok {
		return model.ProgressDeleted
	}
	if !w.Online(r.node) {
		return model.ProgressFailed
	}
	st, ok := w.SnapshotStatus.Get(r.definition, r.node)
	switch {
	case !ok || st.Fingerprint != instruction.Fingerprint:
		return model.ProgressWorking
	case st.Progress == model.ProgressFailed && !snapshotting.HasPendingWork(w, r.definition, r.node):
		// Failures of older snapshots are not failures of this request.
		return model.ProgressReady
	}
	return st.Progress
}

// nvmeTargetProgress returns the progress of an NVMe target that cannot be deleted until its initiators have
// been deleted. It is ProgressWorking as long as that is the progress of any initiator.
func nvmeTargetProgress(w *model.World, target *model.Resource) model.Progress {
	for _, node := range desired.Initiators(w, target) {
		if progressOf(w, replicaRef{definition: target.Definition, node: node}) == model.ProgressWorking {
			return model.ProgressWorking
		}
	}
	return model.ProgressFailed
}

// isSameInstruction reports whether a replica has the same desired state before and after a change.
func isSameInstruction(base, now *model.World, old, res *model.Resource) bool {
	if res.Toggle != old.Toggle || res.Inactive != old.Inactive {
		return false
	}
	return desired.Resource(base, old).Fingerprint == desired.Resource(now, res).Fingerprint
}
