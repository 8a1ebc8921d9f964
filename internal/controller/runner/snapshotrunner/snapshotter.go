// Package snapshotrunner takes snapshots at one moment: of all volumes of a resource, on all its
// nodes, and of several resources where they are asked for together. Writes wait while they
// are taken.
//
// Invariant: no write waits longer than the shortest limit of the resources, nor than silence
// once the controller is gone, for every node lets its own writes go by then; a snapshot counts as
// made only if no node had to do so before all parts were taken.
package snapshotrunner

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
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/cloning"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// keyLimit is the property that says how long writes may wait, in seconds, and usual its value
	// where nobody has set it.
	keyLimit = "Snapshot/MaxPause"
	usual    = 10 * time.Second
	// silence is how long they may wait without a word of the controller, and assure how often
	// it is given.
	silence = 3 * time.Second
	assure  = 200 * time.Millisecond
	// whole bounds the time for a group from when on writes are held back.
	whole = 2 * time.Minute
	// minPrepareTimeout is the least time that nodes get to scan their pools and plan their steps.
	minPrepareTimeout = 2 * usual
	// copyTimeout replaces that timeout if the nodes must also copy all data of a volume.
	copyTimeout = 24 * time.Hour
	// told is how long satellites may take to learn of the snapshots.
	told = 15 * time.Second
)

// Config is what a Taker is made of.
type Config struct {
	Engine *engine.Engine
	// Peer finds the connection to an online node.
	Peer  func(node string) (link.Peer, bool)
	Fence func() wire.Fence
	Log   *slog.Logger
}

// Taker takes snapshots.
type Taker struct {
	cfg Config

	mu sync.Mutex
	// aborts are those that could not be stored yet.
	aborts []func(*model.Tx) error
}

// New makes a Taker.
func New(cfg Config) *Taker { return &Taker{cfg: cfg} }

// Recover gives up the snapshots that an earlier run of the controller was taking when it
// ended: what there is of them is not of one moment.
func (t *Taker) Recover(ctx context.Context) error {
	_, err := t.cfg.Engine.Do(ctx, "controller", func(tx *model.Tx) error {
		for _, s := range slices.Collect(tx.Snapshots.All) {
			if s.Group != "" {
				snapshotting.Abort(tx, s)
			} else {
				rollback.DiscardUnused(tx, s)
			}
		}
		for _, d := range slices.Collect(tx.Definitions.All) {
			cloning.Abort(tx, d.Name)
		}
		return nil
	})
	return err
}

// Take takes the snapshots of a group that has been stored, and answers what is known of them.
// It goes on if the context of the caller ends. After an error the caller must call Abort.
func (t *Taker) Take(ctx context.Context, group string) (routes.Taken, error) {
	ctx = context.WithoutCancel(ctx)
	taken, err := t.take(ctx, group)
	if err != nil {
		return taken, err
	}
	_, err = t.cfg.Engine.Do(ctx, "controller", func(tx *model.Tx) error {
		for _, s := range snapshotting.InGroup(tx.World, group) {
			snapshotting.MarkComplete(tx, s)
		}
		return nil
	})
	return taken, err
}

func (t *Taker) take(ctx context.Context, group string) (out routes.Taken, err error) {
	if err := t.known(ctx, group); err != nil {
		return out, err
	}
	w := t.cfg.Engine.World()
	nodes, err := concerned(w, group)
	if err != nil {
		return out, err
	}
	ready, err := t.prepare(ctx, group, nodes)
	if err != nil {
		return out, err
	}
	out.InUse, out.Torn = ready.inUse, torn(w, group, ready.loose)
	ctx, cancel := context.WithTimeout(ctx, whole)
	defer cancel()
	defer t.assure(ctx, group, nodes)()
	out.NotFrozen = t.freeze(ctx, group, ready.inUse)
	held, err := t.phase(ctx, wire.SnapshotSuspend, group, nodes)
	if err == nil {
		err = alike(w, group, held.InSync)
	}
	if err == nil {
		_, err = t.phase(ctx, wire.SnapshotTake, group, nodes)
	}
	end, resumed := t.phase(ctx, wire.SnapshotResume, group, nodes)
	out.Waited = time.Duration(end.WaitedUS) * time.Microsecond
	switch {
	case err != nil:
		return out, err
	case end.TimedOut:
		return out, late(out.Waited, limit(w, group))
	}
	return out, resumed
}

// torn are the resources to which writes went on, where their parts have to fit each other or
// those of others.
func torn(w *model.World, group string, loose map[string][]string) []string {
	var out []string
	all := snapshotting.InGroup(w, group)
	for _, s := range all {
		if len(loose[model.Key(s.Definition)]) > 0 && (len(all) > 1 || len(s.Volumes) > 1) {
			out = append(out, s.Definition)
		}
	}
	return out
}

// limit is how long writes may wait for a group of snapshots: the shortest time that is set for
// any of their resources.
func limit(w *model.World, group string) time.Duration {
	out := time.Duration(0)
	for _, s := range snapshotting.InGroup(w, group) {
		own := usual
		if d, ok := w.Definitions.Get(s.Definition); ok {
			text, _ := w.Prop(d, keyLimit)
			if n, err := strconv.Atoi(text); err == nil {
				own = time.Duration(n) * time.Second
			}
		}
		if out == 0 || own < out {
			out = own
		}
	}
	return cmp.Or(out, usual)
}

// late says why writes were let go before all parts were taken.
func late(waited, limit time.Duration) error {
	f := apierror.New(v1.FailUnknownError, "The snapshot was not made.")
	if waited < limit {
		return f.Because("a node did not hear from the controller for %s, and writes are not held back longer", silence).Fix("Repeat the command when the nodes are less busy.")
	}
	return f.Because("it took more than %s to take all its parts, and writes are not held back longer", limit).
		Fix("Repeat the command when the nodes are less busy, or allow more with 'resource-definition set-property RESOURCE %s SECONDS'.", keyLimit)
}

// prepare has the nodes work out their steps, and copy what cannot share blocks with a snapshot.
func (t *Taker) prepare(ctx context.Context, group string, nodes map[string][]string) (answers, error) {
	w := t.cfg.Engine.World()
	// A node whose storage tools need a longer pause also needs longer for its two scans.
	timeout := max(minPrepareTimeout, 2*limit(w, group))
	if copiesWhole(w, group) {
		timeout = copyTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	ready, err := t.phase(ctx, wire.SnapshotPrepare, group, nodes)
	if f, ok := apierror.As(err); ok && ctx.Err() != nil && errors.Is(err, context.DeadlineExceeded) {
		return ready, f.Because("node '%s' did not prepare it within %s; writes were not suspended", f.Refs["Node"], timeout).
			Fix("Repeat the command when the node is less busy, or raise %s; the preparation may take twice that time.", keyLimit)
	}
	return ready, err
}

// answers are what all nodes have said of a phase. The answer has the longest time of all; inUse
// and loose have the nodes by the resource's key.
type answers struct {
	wire.SnapshotResponse
	inUse, loose map[string][]string
}

// copiesWhole tells whether a node has to copy all data of a volume for a snapshot.
func copiesWhole(w *model.World, group string) bool {
	for _, s := range snapshotting.InGroup(w, group) {
		for _, n := range s.Nodes {
			if r, ok := w.Resources.Get(s.Definition, n.Node); ok && snapshotting.FullCopyReason(w, r) != "" {
				return true
			}
		}
	}
	return false
}

// assure tells the nodes again and again that the controller is still there, until end is
// called: without that they let writes go.
func (t *Taker) assure(ctx context.Context, group string, nodes map[string][]string) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for node := range nodes {
		wg.Go(func() {
			tick := time.NewTicker(assure)
			defer tick.Stop()
			for {
				select {
				case <-ctx.Done():
					return
				case <-tick.C:
				}
				// What does not arrive shows when the node is asked to resume.
				_, _ = t.ask(ctx, node, wire.SnapshotRequest{Fence: t.cfg.Fence(), Group: group, Phase: wire.SnapshotHold})
			}
		})
	}
	return func() { cancel(); wg.Wait() }
}

// known waits until all satellites that are to take a part have heard of it.
func (t *Taker) known(ctx context.Context, group string) error {
	ctx, cancel := context.WithTimeout(ctx, told)
	defer cancel()
	err := t.cfg.Engine.Await(ctx, func(w *model.World) bool { return len(snapshotting.UnacknowledgedNodes(w, group)) == 0 })
	if err == nil {
		return nil
	}
	missing := snapshotting.UnacknowledgedNodes(t.cfg.Engine.World(), group)
	return apierror.New(v1.FailNotConnected, "The snapshot was not made.").
		Because("the satellites of %s have not answered for %s", strings.Join(missing, ", "), told).
		Fix("See 'node list'; leave these nodes out with the option for nodes, or repeat the command when they answer.")
}

// concerned are the resources of a group by the nodes that hold back writes or take a part.
func concerned(w *model.World, group string) (map[string][]string, error) {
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
			if _, takes := s.On(r.Node); !takes && !snapshotting.IsReachable(w, r) {
				if snapshotting.MayBePrimary(w, r) {
					return nil, apierror.New(v1.FailNotConnected, "The snapshot was not made.").
						Because("node '%s' uses resource '%s', and its satellite cannot be told to hold back writes", r.Node, r.Definition).
						Fix("Bring the satellite of '%s' back, or stop using the resource there.", r.Node).Ref("Node", r.Node).Ref("RscDfn", r.Definition)
				}
				continue
			}
			add(r.Node, s.Definition)
		}
	}
	return out, nil
}

// alike refuses snapshots of copies that do not hold the same data: which of them is right
// could not be told any more. same is by node and resource.
func alike(w *model.World, group string, same map[string][]string) error {
	for _, s := range snapshotting.InGroup(w, group) {
		for _, n := range s.Nodes {
			if !model.HasLayer(n.Stack, v1.LayerTypeDrbd) {
				continue
			}
			for _, o := range s.Nodes {
				if slices.Contains(same[n.Node+"/"+s.Definition], o.Node) {
					continue
				}
				return apierror.New(v1.FailSnapshotNotUptodate, "The snapshot of resource '%s' was not made.", s.Definition).
					Because("node '%s' cannot vouch for it that the data on '%s' is up to date: "+
						"they are not connected, are in the middle of a resync, or have blocks that are out of sync",
						n.Node, o.Node).
					Fix("Follow the advice of 'holdfast doctor %s', or name the nodes that the snapshot is taken on.", s.Definition).
					Ref("RscDfn", s.Definition).Ref("Node", o.Node)
			}
		}
	}
	return nil
}

// phase has all nodes do their part at once, and waits for all of them. The answer has the
// longest time of all, and what each node says of each resource.
func (t *Taker) phase(ctx context.Context, phase wire.SnapshotPhase, group string, nodes map[string][]string) (answers, error) {
	pause := limit(t.cfg.Engine.World(), group)
	var mu sync.Mutex
	sum := answers{wire.SnapshotResponse{InSync: map[string][]string{}}, map[string][]string{}, map[string][]string{}}
	failed := map[string]error{}
	var wg sync.WaitGroup
	for node, resources := range nodes {
		wg.Go(func() {
			a, err := t.ask(ctx, node, wire.SnapshotRequest{Fence: t.cfg.Fence(), Group: group, Phase: phase, Resources: resources,
				LimitMS: pause.Milliseconds(), SilenceMS: silence.Milliseconds()})
			mu.Lock()
			defer mu.Unlock()
			sum.WaitedUS, sum.TimedOut = max(sum.WaitedUS, a.WaitedUS), sum.TimedOut || a.TimedOut
			for _, resource := range a.InUse {
				sum.inUse[model.Key(resource)] = append(sum.inUse[model.Key(resource)], node)
			}
			for _, resource := range a.Unsuspendable {
				sum.loose[model.Key(resource)] = append(sum.loose[model.Key(resource)], node)
			}
			for resource, same := range a.InSync {
				sum.InSync[node+"/"+resource] = same
			}
			if err != nil {
				failed[node] = err
			}
		})
	}
	wg.Wait()
	if len(failed) == 0 {
		return sum, nil
	}
	for node, err := range failed {
		t.cfg.Log.Warn("a phase of a snapshot has failed", "phase", phase, "node", node, "err", err)
	}
	first := slices.Sorted(maps.Keys(failed))[0]
	return sum, blamed(first, failed[first])
}

func (t *Taker) ask(ctx context.Context, node string, c wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	peer, ok := t.cfg.Peer(node)
	if !ok {
		return wire.SnapshotResponse{}, fmt.Errorf("the satellite of node '%s' is not connected", node)
	}
	return peer.Snapshot(ctx, c)
}

// blamed says on which node a snapshot has failed.
func blamed(node string, err error) error {
	return apierror.New(v1.FailUnknownError, "The snapshot was not made.").Because("on node '%s': %v", node, err).
		Fix("Mend the cause and repeat the command. Writes go on, and nothing of the snapshot is left.").Ref("Node", node).Wrap(err)
}
