// Package gatewayrunner reconciles the nodes with the gateway's targets. It sends each node its target files,
// records the responses, and deletes the resources of deleted targets.
//
// Invariant: a target's resource is deleted only after all reachable nodes have been instructed to stop its
// services and no node uses it.
package gatewayrunner

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"log/slog"
	"slices"
	"sync"
	"time"
	"weak"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/exporting"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Intervals and timeouts of a Runner.
const (
	// queueKey is the only key in the queue.
	queueKey = "targets"
	// changeDelay is the time between a change and the comparison of the desired state with the request last
	// sent to each node. It combines changes.
	changeDelay = 500 * time.Millisecond
	// activeInterval is how often nodes are polled while a target is not in its desired state, and
	// idleInterval how often they are polled otherwise.
	activeInterval = 2 * time.Second
	idleInterval   = time.Minute
	// requestTimeout limits how long a node may take to respond.
	requestTimeout = 30 * time.Second
)

// Config holds the dependencies of a Runner.
type Config struct {
	Engine *engine.Engine
	// Peer returns the connection to an online node.
	Peer  func(node string) (link.Peer, bool)
	Fence func() wire.Fence
	Log   *slog.Logger
}

// Runner reconciles gateway targets.
type Runner struct {
	cfg      Config
	queue    *workqueue.Queue
	requests sync.WaitGroup

	mu    sync.Mutex
	nodes map[string]*nodeState
}

// nodeState records the last request to a satellite. Its response is in the node's status.
type nodeState struct {
	busy bool
	// hash is that of the desired services in world.
	world weak.Pointer[model.World]
	hash  [32]byte
	// connection identifies the connection over which the request was sent.
	connection string
	sentHash   [32]byte
	sentAt     time.Time
}

// New returns a Runner. It registers a listener with the engine, so the engine must not be running yet.
func New(cfg Config) *Runner {
	g := &Runner{cfg: cfg, nodes: map[string]*nodeState{}}
	g.queue = workqueue.New(1, g.reconcile)
	cfg.Engine.Listen(func(old, w *model.World, touched model.Touched) {
		// Without targets, the nodes are polled only to learn which services they are configured for.
		if old.Targets.Len()+w.Targets.Len() == 0 {
			g.queue.AddAfter(queueKey, idleInterval/4)
		} else if len(touched.Definitions)+len(touched.DirectNodes) > 0 || !touched.Status || touched.All {
			g.queue.AddAfter(queueKey, changeDelay)
		}
	})
	return g
}

// Run reconciles targets until ctx is canceled.
func (g *Runner) Run(ctx context.Context) {
	g.queue.AddAfter(queueKey, changeDelay)
	g.queue.Run(ctx)
	g.requests.Wait()
}

// reconcile updates the targets and sends the requests that are due. It returns the time until the next.
func (g *Runner) reconcile(ctx context.Context, _ string) (time.Duration, error) {
	err := g.updateTargets(ctx)
	w, again := g.cfg.Engine.World(), idleInterval
	g.mu.Lock()
	defer g.mu.Unlock()
	active := isActive(w)
	for n := range w.Nodes.All {
		again = min(again, g.sendIfDue(ctx, w, n.Name, active))
	}
	return again, err
}

// updateTargets records which volumes are ready, and finishes deleting the targets that are no longer served.
func (g *Runner) updateTargets(ctx context.Context) error {
	change := func(tx *model.Tx) error {
		for _, t := range slices.Collect(tx.Targets.All) {
			switch {
			case t.Deleting == nil:
				exporting.MarkReady(tx, t)
			case exporting.IsStopped(tx.Base(), t):
				// A target that cannot be deleted yet must not block the others.
				if err := gateway.FinishDelete(tx, t); err != nil {
					g.cfg.Log.Warn("cannot delete a gateway target yet", "target", t.ID, "err", err)
				}
			}
		}
		return nil
	}
	_, err := g.cfg.Engine.DoIfChanges(context.WithoutCancel(ctx), "gateway", change)
	if err != nil && ctx.Err() == nil {
		g.cfg.Log.Warn("failed to update gateway targets", "err", err)
	}
	return err
}

func hashRequest(req wire.ServicesRequest) [32]byte {
	// Marshaling plain data cannot fail.
	data, _ := json.Marshal(req)
	return sha256.Sum256(data)
}

// desiredHash returns the hash of a node's desired services. Rendering them is expensive, so it is done once
// per World. The caller must hold mu.
func (n *nodeState) desiredHash(w *model.World, name string) [32]byte {
	if n.world.Value() != w {
		n.world, n.hash = weak.Make(w), hashRequest(exporting.Request(w, name))
	}
	return n.hash
}

// sendIfDue starts a request to a node if one is due, and returns the time until the next. isActive is set if
// a target is not in its desired state. The caller must hold mu.
func (g *Runner) sendIfDue(ctx context.Context, w *model.World, name string, isActive bool) time.Duration {
	peer, online := g.cfg.Peer(name)
	if !online {
		delete(g.nodes, name)
		return idleInterval
	}
	n := g.nodes[name]
	if n == nil {
		n = &nodeState{}
		g.nodes[name] = n
	}
	interval, connection := idleInterval, exporting.Connection(w, name)
	if st, ok := w.NodeStatus.Get(name); isActive || (ok && len(st.TargetProblems) > 0) {
		interval = activeInterval
	}
	if n.busy {
		return interval
	}
	if n.connection != connection {
		n.connection, n.sentHash = connection, [32]byte{}
	}
	sum := n.desiredHash(w, name)
	if remaining := interval - time.Since(n.sentAt); n.sentHash == sum && remaining > 0 {
		return remaining
	}
	n.busy = true
	g.requests.Go(func() {
		g.sendRequest(ctx, n, name, connection, peer, exporting.Request(w, name), sum)
		g.queue.AddAfter(queueKey, changeDelay)
	})
	return interval
}

func (g *Runner) sendRequest(
	ctx context.Context, n *nodeState, name, connection string, peer link.Peer, req wire.ServicesRequest,
	sum [32]byte,
) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req.Fence = g.cfg.Fence()
	resp, err := peer.Services(ctx, req)
	status := model.TargetStatus{Connection: connection}
	if err == nil {
		status.Fingerprints, status.LocalServices = exporting.Fingerprints(req), resp.LocalServices
	} else {
		status.Error = err.Error()
		g.cfg.Log.Debug("failed to send gateway targets to a node", "node", name, "err", err)
	}
	before, _ := g.cfg.Engine.World().NodeStatus.Get(name)
	for path, reason := range resp.Problems {
		if before == nil || before.TargetProblems[path] != reason {
			g.cfg.Log.Warn("a node cannot serve a target", "node", name, "file", path, "reason", reason)
		}
	}
	// The context may have expired while waiting for the satellite.
	updateErr := g.cfg.Engine.UpdateNodeStatus(context.WithoutCancel(ctx), name, func(st *model.NodeStatus) {
		if st.Targets = status; err == nil {
			st.Services, st.TargetProblems = resp.Services, resp.Problems
		}
	})
	g.mu.Lock()
	defer g.mu.Unlock()
	if n.busy, n.sentAt, n.sentHash = false, time.Now(), sum; err != nil || updateErr != nil {
		n.sentHash = [32]byte{}
	}
}

// isActive reports whether a target is not in its desired state.
func isActive(w *model.World) bool {
	for t := range w.Targets.All {
		if !exporting.IsSettled(w, t) {
			return true
		}
	}
	return false
}
