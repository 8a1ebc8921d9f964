// Package gatewayrunner reconciles the nodes with the gateway's targets. It sends each node its target files,
// tracks where targets are being served, and deletes the resources of deleted targets.
//
// Invariant: a target's resource is deleted only after all reachable nodes have been instructed to stop its
// services and no node uses it.
package gatewayrunner

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
	"weak"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/workqueue"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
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

// nodeState records the last request to a satellite and its response.
type nodeState struct {
	busy bool
	// hash is that of the desired services in world.
	world weak.Pointer[model.World]
	hash  [32]byte
	// connection identifies the connection over which the request was sent.
	connection string
	sentHash   [32]byte
	sentAt     time.Time
	// lastErr is the error of the last request, or nil if it succeeded.
	lastErr error
	wire.ServicesResponse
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
	isActive := !g.allInDesiredState(w)
	for n := range w.Nodes.All {
		again = min(again, g.sendIfDue(ctx, w, n.Name, isActive))
	}
	return again, err
}

// updateTargets records which volumes are ready, and finishes deleting the targets that are no longer served.
func (g *Runner) updateTargets(ctx context.Context) error {
	change := func(tx *model.Tx) error {
		for _, t := range slices.Collect(tx.Targets.All) {
			switch {
			case t.Deleting == nil:
				gateway.MarkReady(tx, t)
			case g.isStoppedEverywhere(tx.Base(), t):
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

// desiredServices returns the desired state of a node's services.
func desiredServices(w *model.World, name string) (req wire.ServicesRequest) {
	req.ReplacedChecksums = map[string]string{}
	for t := range w.Targets.All {
		if t.ReplacedChecksum != "" {
			req.ReplacedChecksums[gatewayconf.Path(t)] = t.ReplacedChecksum
		}
		text, remove := gateway.PromoterFileOn(w, t, name)
		switch {
		case remove:
			req.Remove = append(req.Remove, gatewayconf.Path(t))
		case text != "":
			req.Files = append(req.Files, wire.ServiceFile{
				Path:        gatewayconf.Path(t),
				Text:        text,
				ExportedKiB: gateway.ExportedKiB(w, t),
			})
		}
	}
	return req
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
		n.world, n.hash = weak.Make(w), hashRequest(desiredServices(w, name))
	}
	return n.hash
}

// sendIfDue starts a request to a node if one is due, and returns the time until the next. isActive is set if
// a target is not in its desired state. The caller must hold mu.
func (g *Runner) sendIfDue(ctx context.Context, w *model.World, name string, isActive bool) time.Duration {
	peer, online := g.cfg.Peer(name)
	if !online {
		delete(g.nodes, name) // its last response is stale
		return idleInterval
	}
	n := g.nodes[name]
	if n == nil {
		n = &nodeState{}
		g.nodes[name] = n
	}
	interval, connection := idleInterval, connectionOf(w, name)
	if len(n.Problems) > 0 || isActive {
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
		g.sendRequest(ctx, n, name, peer, desiredServices(w, name), sum)
		g.queue.AddAfter(queueKey, changeDelay)
	})
	return interval
}

// connectionOf returns a value that changes when a satellite restarts or reconnects.
func connectionOf(w *model.World, node string) string {
	st, ok := w.NodeStatus.Get(node)
	if !ok || st.Host == nil {
		return ""
	}
	return st.Host.Session + " " + st.Since.String()
}

func (g *Runner) sendRequest(
	ctx context.Context, n *nodeState, name string, peer link.Peer, req wire.ServicesRequest, sum [32]byte,
) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	req.Fence = g.cfg.Fence()
	resp, err := peer.Services(ctx, req)
	if err == nil {
		err = g.cfg.Engine.UpdateNodeStatus(ctx, name, func(st *model.NodeStatus) {
			st.Services, st.TargetProblems = resp.Services, nil
			if len(resp.Problems) > 0 {
				st.TargetProblems = resp.Problems
			}
		})
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	n.busy, n.sentAt, n.lastErr = false, time.Now(), err
	if err != nil {
		n.sentHash = [32]byte{}
		g.cfg.Log.Debug("failed to send gateway targets to a node", "node", name, "err", err)
		return
	}
	for path, reason := range resp.Problems {
		if n.Problems[path] != reason {
			g.cfg.Log.Warn("a node cannot serve a target", "node", name, "file", path, "reason", reason)
		}
	}
	n.sentHash, n.ServicesResponse = sum, resp
}

// allInDesiredState reports whether every target that should run is being served, and no other target is. The
// caller must hold mu.
func (g *Runner) allInDesiredState(w *model.World) bool {
	for t := range w.Targets.All {
		if t.Deleting != nil || t.ShouldRun() != (g.servingNode(w, t) != "") {
			return false
		}
	}
	return true
}

// servingNode returns the node on which all services of a target are running as desired, or "". The caller
// must hold mu.
func (g *Runner) servingNode(w *model.World, t *model.Target) string {
	for name, n := range g.nodes {
		if missing, ok := n.LocalServices[gatewayconf.Path(t)]; ok && missing == "" &&
			n.sentHash == n.desiredHash(w, name) {
			return name
		}
	}
	return ""
}

// isStoppedEverywhere reports whether all reachable nodes have stopped a target and no node uses its resource.
func (g *Runner) isStoppedEverywhere(w *model.World, t *model.Target) bool {
	if gateway.ActiveNode(w, t) != "" {
		return false
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for r := range w.Resources.Under(t.Definition) {
		if snapshotting.MayBePrimary(w, r) {
			return false // its peers still see it as Primary
		}
		if _, online := g.cfg.Peer(r.Node); !online {
			continue
		}
		n := g.nodes[r.Node]
		if n == nil || n.sentHash != n.desiredHash(w, r.Node) || n.Problems[gatewayconf.Path(t)] != "" {
			return false
		}
	}
	return true
}

// Problems returns, by node, the reason why the node does not serve a target.
func (g *Runner) Problems(t *model.Target) map[string]string {
	g.mu.Lock()
	defer g.mu.Unlock()
	out := gateway.UnservedReasons(g.cfg.Engine.World(), t)
	for name, n := range g.nodes {
		path := gatewayconf.Path(t)
		_, placed := g.cfg.Engine.World().Resources.Get(t.Definition, name)
		if reason := n.Problems[path]; reason != "" {
			out[name] = reason
		} else if n.lastErr != nil && placed {
			out[name] = "the configuration of the gateway target could not be sent to the satellite, " +
				"which may run an older version than the controller: " +
				n.lastErr.Error()
		} else if missing := n.LocalServices[path]; missing != "" && t.ShouldRun() {
			out[name] = missing + " is not running yet; see the satellite log: journalctl -u holdfast-satellite"
		}
	}
	return out
}

// isRejectedByAll reports whether every node with a replica has reported that it cannot serve a target.
func (g *Runner) isRejectedByAll(w *model.World, t *model.Target) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	rejected := 0
	for r := range w.Resources.Under(t.Definition) {
		n := g.nodes[r.Node]
		if n == nil || n.Problems[gatewayconf.Path(t)] == "" {
			return false
		}
		rejected++
	}
	return rejected > 0
}

// sortedNodes returns the keys of m in sorted order.
func sortedNodes(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }
