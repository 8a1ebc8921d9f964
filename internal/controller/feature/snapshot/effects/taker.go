// Package effects takes point-in-time consistent snapshots across all volumes of a resource, all of
// its nodes, and several resources if they are requested together. Writes are suspended while the snapshots
// are taken. The snapshots of one request form a group, and the snapshot of one volume on one node is a part.
//
// Invariants: writes are never suspended for longer than the shortest Snapshot/MaxPause of the resources, nor
// for longer than heartbeatTimeout after the controller is lost, because each node then resumes I/O on its
// own. A snapshot succeeds only if no node resumed I/O on its own before all parts were taken.
package effects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// keyMaxPause is the property that limits how long writes may be suspended, in seconds. defaultMaxPause
	// applies if it is not set.
	keyMaxPause     = "Snapshot/MaxPause"
	defaultMaxPause = 10 * time.Second
	// heartbeatTimeout is how long writes stay suspended without a heartbeat from the controller, which sends
	// one every heartbeatInterval. Both are scaled.
	heartbeatTimeout  = 3 * time.Second
	heartbeatInterval = 200 * time.Millisecond
	// groupTimeout limits the time for a group, starting when writes are suspended.
	groupTimeout = 2 * time.Minute
	// prepareTimeout is the time that nodes get to scan their pools twice and plan their steps. It is scaled.
	prepareTimeout = 2 * defaultMaxPause
	// copyTimeout replaces the timeout of the preparation if the nodes must also copy all data of a volume.
	copyTimeout = 24 * time.Hour
	// ackTimeout is how long satellites may take to acknowledge the new snapshots. It is scaled.
	ackTimeout = 15 * time.Second
)

// Config holds the dependencies of a Taker.
type Config struct {
	Engine *engine.Engine
	// Peer returns the connection to an online node.
	Peer  func(node string) (link.Peer, bool)
	Fence func() wire.Fence
	Log   *slog.Logger
}

// Taker takes snapshots.
type Taker struct {
	cfg Config

	mu sync.Mutex
	// busy holds the keys of the resources whose snapshot is being taken. A channel is closed when it is done.
	busy map[string]chan struct{}
}

// New returns a Taker.
func New(cfg Config) *Taker { return &Taker{cfg: cfg, busy: map[string]chan struct{}{}} }

// Take takes the snapshots of a group that has been stored, and returns details about them. It implements
// model.EffectTakeSnapshots. Canceling ctx has no effect after the preparation, because I/O must be resumed.
func (t *Taker) Take(ctx context.Context, group string) (out operation.EffectResult, err error) {
	var resources []string
	for _, s := range snapshotting.InGroup(t.cfg.Engine.World(), group) {
		resources = append(resources, s.Definition)
	}
	unlock, err := t.lockResources(ctx, resources)
	if err != nil {
		return out, err
	}
	defer unlock()
	if err := t.awaitAcknowledged(ctx, group); err != nil {
		return out, err
	}
	w := t.cfg.Engine.World()
	nodes, err := resourcesByNode(w, group)
	if err := cmp.Or(err, checkFencing(w, resources)); err != nil {
		return out, err
	}
	prepared, err := t.prepare(ctx, group, nodes)
	if err != nil {
		return out, err
	}
	if all := snapshotting.InGroup(w, group); len(all) == 1 && all[0].ForScrub {
		prepared = phaseResult{} // any instant will do, so no hook runs and no file system is frozen
	}
	out.InUse, out.NotAtomic = prepared.inUse, nonAtomicResources(w, group, prepared.unsuspendable)
	out.CopiedInUse = len(prepared.inUse) > 0 && needsFullCopy(w, group)
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), groupTimeout+3*hookTimeout(w, group))
	defer cancel()
	defer t.startHeartbeat(ctx, group, nodes)()
	var frozen, suspended phaseResult
	hooked, err := t.runPhase(ctx, wire.SnapshotHooks, group, prepared.withHooks)
	if err == nil {
		frozen, out.FreezeError = t.freeze(ctx, group, prepared.inUse)
		out.Consistency = consistencyOf(prepared.inUse, hooked, frozen)
		err = checkFencing(t.cfg.Engine.World(), resources) // the earlier phases can take minutes
	}
	if err == nil {
		suspended, err = t.runPhase(ctx, wire.SnapshotSuspend, group, nodes)
	}
	if err == nil {
		err = checkInSync(w, group, suspended.InSync)
	}
	if err == nil {
		_, err = t.runPhase(ctx, wire.SnapshotTake, group, nodes)
	}
	resume, resumeErr := t.runPhase(ctx, wire.SnapshotResume, group, nodes)
	out.SuspendedFor = time.Duration(resume.WaitedUS) * time.Microsecond
	switch {
	case err != nil && (!resume.TimedOut || out.SuspendedFor < maxPause(w, group)):
		return out, err
	case resume.TimedOut: // a node cancels its commands at the limit, so their errors are only a consequence
		return out, pauseExpiredError(out.SuspendedFor, maxPause(w, group))
	}
	return out, resumeErr
}

// nonAtomicResources returns the resources whose writes could not be suspended, although their snapshot must be
// consistent across volumes or with other resources.
func nonAtomicResources(w *model.World, group string, unsuspendable map[string][]string) []string {
	var out []string
	all := snapshotting.InGroup(w, group)
	for _, s := range all {
		if len(unsuspendable[model.Key(s.Definition)]) > 0 && (len(all) > 1 || len(s.Volumes) > 1) {
			out = append(out, s.Definition)
		}
	}
	return out
}

// maxPause returns how long writes may be suspended for a group of snapshots: the shortest limit of any of
// its resources.
func maxPause(w *model.World, group string) time.Duration {
	out := time.Duration(0)
	for _, s := range snapshotting.InGroup(w, group) {
		pause := defaultMaxPause
		if d, ok := w.Definitions.Get(s.Definition); ok {
			text, _ := w.Prop(d, keyMaxPause)
			if n, err := strconv.Atoi(text); err == nil {
				pause = time.Duration(n) * time.Second
			}
		}
		if out == 0 || pause < out {
			out = pause
		}
	}
	return cmp.Or(out, defaultMaxPause)
}

// scaled extends a timeout by the factor by which the user has raised the pause limit. A node that needs longer to take
// a snapshot also needs longer to respond.
func scaled(timeout, pause time.Duration) time.Duration {
	return time.Duration(float64(timeout) * max(pause, defaultMaxPause).Seconds() / defaultMaxPause.Seconds())
}

// pauseExpiredError explains why writes were resumed before all parts were taken.
func pauseExpiredError(waited, limit time.Duration) error {
	f := apierror.New(v1.FailUnknownError, "The snapshot was not created.")
	if waited < limit {
		return f.Because("a node received no heartbeat from the controller for %s and resumed writes",
			scaled(heartbeatTimeout, limit)).
			Fix("Run the command again when the nodes are less busy, or raise %s.", keyMaxPause)
	}
	return f.Because("snapshotting all of its volumes took more than %s, the limit for suspending writes", limit).
		Fix("Run the command again when the nodes are less busy, or raise the limit with 'resource-definition "+
			"set-property RESOURCE %s SECONDS'.", keyMaxPause)
}

// prepare has the nodes plan their steps and copy the volumes that cannot share blocks with a snapshot.
func (t *Taker) prepare(ctx context.Context, group string, nodes map[string][]string) (phaseResult, error) {
	w := t.cfg.Engine.World()
	timeout := scaled(prepareTimeout, maxPause(w, group))
	if needsFullCopy(w, group) {
		timeout = copyTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	prepared, err := t.runPhase(ctx, wire.SnapshotPrepare, group, nodes)
	if f, ok := apierror.As(err); ok && ctx.Err() != nil && errors.Is(err, context.DeadlineExceeded) {
		return prepared, f.Because("node '%s' did not prepare it within %s; writes were not suspended",
			f.Refs["Node"], timeout).
			Fix("Run the command again when the node is less busy, or raise %s; "+
				"the preparation may take twice that time.", keyMaxPause)
	}
	return prepared, err
}

// phaseResult combines the responses of all nodes to a phase. The embedded response has the longest wait of
// any node; inUse and unsuspendable list nodes by resource key.
type phaseResult struct {
	wire.SnapshotResponse
	inUse, unsuspendable map[string][]string
	// withHooks lists the resources of the nodes that have hooks. quiesced counts nodes by resource key.
	withHooks map[string][]string
	quiesced  map[string]int
}

// needsFullCopy reports whether a node must copy all data of a volume to take a snapshot.
func needsFullCopy(w *model.World, group string) bool {
	for _, s := range snapshotting.InGroup(w, group) {
		for _, n := range s.Nodes {
			if r, ok := w.Resources.Get(s.Definition, n.Node); ok && snapshotting.FullCopyReason(w, r) != "" {
				return true
			}
		}
	}
	return false
}

// startHeartbeat sends heartbeats to the nodes until stop is called. Without them the nodes resume writes.
func (t *Taker) startHeartbeat(ctx context.Context, group string, nodes map[string][]string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for node := range nodes {
		wg.Go(func() {
			tick := time.NewTicker(scaled(heartbeatInterval, maxPause(t.cfg.Engine.World(), group)))
			defer tick.Stop()
			for {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
				// A lost heartbeat is detected in the resume phase.
				_, _ = t.send(ctx, node, wire.SnapshotRequest{
					Fence: t.cfg.Fence(),
					Group: group,
					Phase: wire.SnapshotKeepSuspended,
				})
			}
		})
	}
	return func() { cancel(); wg.Wait() }
}

// awaitAcknowledged waits until all participating satellites have acknowledged the snapshots.
func (t *Taker) awaitAcknowledged(ctx context.Context, group string) error {
	timeout := scaled(ackTimeout, maxPause(t.cfg.Engine.World(), group))
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err := t.cfg.Engine.Await(ctx, func(w *model.World) bool {
		return len(snapshotting.UnacknowledgedNodes(w, group)) == 0
	})
	if err == nil {
		return nil
	}
	missing := snapshotting.UnacknowledgedNodes(t.cfg.Engine.World(), group)
	return apierror.New(v1.FailNotConnected, "The snapshot was not created.").
		Because("the satellites on %s did not respond within %s", strings.Join(missing, ", "), timeout).
		Fix("See 'node list'. Take the snapshot on the other nodes only, " +
			"or run the command again when these nodes respond.")
}

// resourcesByNode returns the resources of a group by node, for all nodes that must suspend writes or take a
// snapshot.
func resourcesByNode(w *model.World, group string) (map[string][]string, error) {
	out := map[string][]string{}
	add := func(node, resource string) {
		if !slices.Contains(out[node], resource) {
			out[node] = append(out[node], resource)
		}
	}
	for _, s := range snapshotting.InGroup(w, group) {
		for _, n := range s.Nodes {
			add(n.Node, s.Definition)
		}
		for r := range w.Resources.Under(s.Definition) {
			if r.Inactive {
				continue
			}
			if _, hasSnapshot := s.OnNode(r.Node); !hasSnapshot && !snapshotting.IsReachable(w, r) {
				if replica.MayBePrimary(w, r) {
					return nil, apierror.New(v1.FailNotConnected, "The snapshot was not created.").
						Because("node '%s' uses resource '%s', and its satellite cannot be reached to suspend writes",
							r.Node, r.Definition).
						Fix("Bring the satellite on '%s' back online, or stop using the resource there.",
							r.Node).Ref("Node", r.Node).Ref("RscDfn", r.Definition)
				}
				continue
			}
			add(r.Node, s.Definition)
		}
	}
	return out, nil
}

// checkFencing refuses resources whose I/O is suspended for fencing, or would be if a connection failed now. DRBD ends
// all kinds of suspension at once, so the end of the snapshot would let two separated Primaries write.
func checkFencing(w *model.World, resources []string) error {
	for _, name := range resources {
		refusal := apierror.New(v1.FailInUse, "The snapshot was not created.").Ref("RscDfn", name)
		for r := range w.Resources.Under(name) {
			st, ok := w.ResourceStatus.Get(name, r.Node)
			if !ok || st.DRBD == nil || !w.Online(r.Node) {
				continue
			}
			if slices.Contains(st.DRBD.Suspended, drbd.SuspendedForFencing) {
				return refusal.Because("node '%s' has suspended the I/O of resource '%s' until a lost peer is fenced",
					r.Node, name).Fix("Run the command again once 'resource list' no longer shows the suspension.")
			}
			isPrimary := func(l wire.DRBDLink) bool { return l.Role == drbd.RolePrimary }
			if st.DRBD.Role == drbd.RolePrimary && slices.ContainsFunc(st.DRBD.Links, isPrimary) {
				return refusal.Because("two nodes have resource '%s' open, and a snapshot would keep them from "+
					"stopping if they lost each other", name).
					Fix("Run the command again after the live migration, or close the device on one node.")
			}
		}
	}
	return nil
}

// checkInSync rejects snapshots of replicas that do not hold the same data, because it would be impossible to
// tell later which snapshot is correct. The map inSync is keyed by "node/resource".
func checkInSync(w *model.World, group string, inSync map[string][]string) error {
	for _, s := range snapshotting.InGroup(w, group) {
		for _, n := range s.Nodes {
			if !model.HasLayer(n.Stack, v1.LayerTypeDrbd) {
				continue
			}
			for _, o := range s.Nodes {
				if slices.Contains(inSync[n.Node+"/"+s.Definition], o.Node) {
					continue
				}
				return apierror.New(v1.FailSnapshotNotUpToDate, "The snapshot of resource '%s' was not created.",
					s.Definition).
					Because("node '%s' cannot confirm that the data on '%s' is up to date: "+
						"the nodes are disconnected, are resyncing, or have out-of-sync blocks",
						n.Node, o.Node).
					Fix("Follow the advice of 'holdfast doctor %s', or specify the nodes on which to take the "+
						"snapshot.", s.Definition).
					Ref("RscDfn", s.Definition).Ref("Node", o.Node)
			}
		}
	}
	return nil
}

// runPhase runs a phase on all nodes in parallel, waits for them, and combines their responses.
func (t *Taker) runPhase(
	ctx context.Context, phase wire.SnapshotPhase, group string, nodes map[string][]string,
) (phaseResult, error) {
	pause := maxPause(t.cfg.Engine.World(), group)
	var mu sync.Mutex
	combined := phaseResult{inUse: map[string][]string{}, unsuspendable: map[string][]string{}}
	combined.withHooks, combined.quiesced = map[string][]string{}, map[string]int{}
	combined.InSync = map[string][]string{}
	failed := map[string]error{}
	var wg sync.WaitGroup
	for node, resources := range nodes {
		wg.Go(func() {
			a, err := t.send(ctx, node, wire.SnapshotRequest{
				Fence:         t.cfg.Fence(),
				Group:         group,
				Phase:         phase,
				Resources:     resources,
				LimitMS:       pause.Milliseconds(),
				HookTimeoutMS: hookTimeout(t.cfg.Engine.World(), group).Milliseconds(),
				SilenceMS:     scaled(heartbeatTimeout, pause).Milliseconds(),
			})
			mu.Lock()
			defer mu.Unlock()
			combined.WaitedUS, combined.TimedOut = max(combined.WaitedUS, a.WaitedUS), combined.TimedOut || a.TimedOut
			for _, resource := range a.InUse {
				combined.inUse[model.Key(resource)] = append(combined.inUse[model.Key(resource)], node)
			}
			for _, resource := range a.Unsuspendable {
				combined.unsuspendable[model.Key(resource)] = append(combined.unsuspendable[model.Key(resource)], node)
			}
			for _, resource := range a.Quiesced {
				combined.quiesced[model.Key(resource)]++
			}
			if a.HasHooks {
				combined.withHooks[node] = resources
			}
			for resource, inSync := range a.InSync {
				combined.InSync[node+"/"+resource] = inSync
			}
			if err != nil {
				failed[node] = err
			}
		})
	}
	wg.Wait()
	if len(failed) == 0 {
		return combined, nil
	}
	for node, err := range failed {
		t.cfg.Log.Warn("snapshot phase failed", "phase", phase, "node", node, "err", err)
	}
	first := slices.Sorted(maps.Keys(failed))[0]
	return combined, nodeError(first, failed[first])
}

func (t *Taker) send(ctx context.Context, node string, req wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	peer, ok := t.cfg.Peer(node)
	if !ok {
		return wire.SnapshotResponse{}, fmt.Errorf("the satellite of node '%s' is not connected", node)
	}
	return peer.Snapshot(ctx, req)
}

// nodeError returns the error for a snapshot that failed on a node.
func nodeError(node string, err error) error {
	fix := "Fix the problem and run the command again."
	if refusal, ok := errors.AsType[*link.RefusedError](err); ok {
		fix = cmp.Or(refusal.Problem.Correction, fix)
	} else if known, ok := apierror.As(err); ok {
		fix = cmp.Or(known.Correction, fix)
	}
	return apierror.New(v1.FailUnknownError, "The snapshot was not created.").Because("on node '%s': %v", node, err).
		Fix("%s The nodes resume writes automatically, and the partial snapshot is removed.", fix).
		Ref("Node", node).Wrap(err)
}
