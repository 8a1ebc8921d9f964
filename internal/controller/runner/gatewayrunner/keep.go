// Package gatewayrunner keeps the nodes in line with the gateway's targets: it hands them their files,
// learns where targets are served, and deletes the resources of those that are to go.
//
// Invariant: a target's resource is deleted only after all nodes that answer have been told to
// end its services, and none uses it.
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

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// Pauses of a Keeper.
const (
	// lookEvery is how often the state is compared with what nodes were told.
	lookEvery = 500 * time.Millisecond
	// soonEvery is how often nodes are asked while a target is not yet as it shall be, and
	// seldomEvery when all are.
	soonEvery   = 2 * time.Second
	seldomEvery = time.Minute
	// answerLimit bounds how long one node may take.
	answerLimit = 30 * time.Second
)

// Config is what a Keeper is made of.
type Config struct {
	Engine *engine.Engine
	// Peer finds the connection to an online node.
	Peer  func(node string) (link.Peer, bool)
	Fence func() wire.Fence
	Log   *slog.Logger
}

// Keeper keeps targets.
type Keeper struct {
	cfg Config

	mu    sync.Mutex
	nodes map[string]*node
}

// node is what one satellite was told last, and what it said.
type node struct {
	busy bool
	// connection identifies the connection over which the satellite was told.
	connection string
	told       [32]byte
	at         time.Time
	// failed is why the satellite could not be told; nil once it was.
	failed error
	wire.ServicesResponse
}

// New makes a Keeper.
func New(cfg Config) *Keeper { return &Keeper{cfg: cfg, nodes: map[string]*node{}} }

// Run works until the context ends.
func (k *Keeper) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	var polled time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		// Without targets the nodes are only asked which services they are configured for.
		if k.cfg.Engine.World().Targets.Len() == 0 && time.Since(polled) < seldomEvery/4 {
			continue
		}
		polled = time.Now()
		k.store(ctx)
		w := k.cfg.Engine.World()
		for n := range w.Nodes.All {
			if ask := k.due(w, n.Name); ask != nil {
				wg.Go(func() { ask(ctx) })
			}
		}
	}
}

// store notes what can be used, and ends targets that nobody serves any more.
func (k *Keeper) store(ctx context.Context) {
	var failed error
	change := func(tx *model.Tx) error {
		for _, t := range slices.Collect(tx.Targets.All) {
			switch {
			case t.Deleting == nil:
				gateway.NoteReady(tx, t)
			case k.released(tx.World, t):
				// One that cannot go yet keeps no other back.
				if err := gateway.Finish(tx, t); err != nil {
					failed = err
				}
			}
		}
		return nil
	}
	tx, err := k.cfg.Engine.Preview("gateway", change)
	if err == nil && tx.Durable() {
		_, err = k.cfg.Engine.Do(ctx, "gateway", change)
	}
	if err == nil {
		err = failed
	}
	if err != nil && ctx.Err() == nil {
		k.cfg.Log.Warn("a target of the gateway is not as it shall be yet", "err", err)
	}
}

// request is what a node shall have.
func request(w *model.World, name string) (req wire.ServicesRequest) {
	req.Replaces = map[string]string{}
	for t := range w.Targets.All {
		if t.Replaces != "" {
			req.Replaces[gatewayconf.Path(t)] = t.Replaces
		}
		text, gone := gateway.FileOn(w, t, name)
		switch {
		case gone:
			req.Remove = append(req.Remove, gatewayconf.Path(t))
		case text != "":
			req.Files = append(req.Files, wire.ServiceFile{Path: gatewayconf.Path(t), Text: text, ExportedKiB: gateway.ExportedKiB(w, t)})
		}
	}
	return req
}

func hash(req wire.ServicesRequest) [32]byte {
	// Plain data cannot fail.
	data, _ := json.Marshal(req)
	return sha256.Sum256(data)
}

// due gives the question that a node is to be asked now; nil for none.
func (k *Keeper) due(w *model.World, name string) func(context.Context) {
	peer, online := k.cfg.Peer(name)
	req := request(w, name)
	sum, connection := hash(req), connectionOf(w, name)
	k.mu.Lock()
	defer k.mu.Unlock()
	if !online {
		delete(k.nodes, name) // what it said is of the past
		return nil
	}
	n := k.nodes[name]
	if n == nil {
		n = &node{}
		k.nodes[name] = n
	}
	pause := seldomEvery
	if len(n.Problems) > 0 || !k.settled(w) {
		pause = soonEvery
	}
	if n.busy || n.connection == connection && n.told == sum && time.Since(n.at) < pause {
		return nil
	}
	if n.connection != connection {
		n.connection, n.told = connection, [32]byte{}
	}
	n.busy = true
	return func(ctx context.Context) { k.tell(ctx, n, name, peer, req, sum) }
}

// connectionOf returns a value that changes when a satellite restarts or reconnects.
func connectionOf(w *model.World, node string) string {
	st, ok := w.NodeStatus.Get(node)
	if !ok || st.Host == nil {
		return ""
	}
	return st.Host.Session + " " + st.Since.String()
}

func (k *Keeper) tell(ctx context.Context, n *node, name string, peer link.Peer, req wire.ServicesRequest, sum [32]byte) {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	req.Fence = k.cfg.Fence()
	answer, err := peer.Services(ctx, req)
	if err == nil {
		err = k.cfg.Engine.UpdateNodeStatus(ctx, name, func(st *model.NodeStatus) {
			st.Services, st.TargetProblems = answer.Services, nil
			if len(answer.Problems) > 0 {
				st.TargetProblems = answer.Problems
			}
		})
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	n.busy, n.at, n.failed = false, time.Now(), err
	if err != nil {
		n.told = [32]byte{}
		k.cfg.Log.Debug("a node was not told of the gateway's targets", "node", name, "err", err)
		return
	}
	for path, why := range answer.Problems {
		if n.Problems[path] != why {
			k.cfg.Log.Warn("a node cannot serve a target", "node", name, "file", path, "why", why)
		}
	}
	n.told, n.ServicesResponse = sum, answer
}

// settled tells whether every target is served, or by nobody where it is stopped; the caller
// holds mu.
func (k *Keeper) settled(w *model.World) bool {
	for t := range w.Targets.All {
		if t.Deleting != nil || t.ShouldRun() != (k.serving(w, t) != "") {
			return false
		}
	}
	return true
}

// serving is the node where all services of a target run as they shall be; the caller holds mu.
func (k *Keeper) serving(w *model.World, t *model.Target) string {
	for name, n := range k.nodes {
		if missing, here := n.Local[gatewayconf.Path(t)]; here && missing == "" && n.told == hash(request(w, name)) {
			return name
		}
	}
	return ""
}

// released tells whether all nodes that answer have ended a target, and none uses it.
func (k *Keeper) released(w *model.World, t *model.Target) bool {
	if gateway.Active(w, t) != "" {
		return false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for r := range w.Resources.Under(t.Definition) {
		if snapshotting.MayBePrimary(w, r) {
			return false // its peers still see it as Primary
		}
		if _, online := k.cfg.Peer(r.Node); !online {
			continue
		}
		n := k.nodes[r.Node]
		if n == nil || n.told != hash(request(w, r.Node)) || n.Problems[gatewayconf.Path(t)] != "" {
			return false
		}
	}
	return true
}

// Problems says by node why it does not serve a target.
func (k *Keeper) Problems(t *model.Target) map[string]string {
	k.mu.Lock()
	defer k.mu.Unlock()
	out := gateway.Unserved(k.cfg.Engine.World(), t)
	for name, n := range k.nodes {
		path := gatewayconf.Path(t)
		_, placed := k.cfg.Engine.World().Resources.Get(t.Definition, name)
		if why := n.Problems[path]; why != "" {
			out[name] = why
		} else if n.failed != nil && placed {
			out[name] = "its satellite could not be told of the target; is it as new as the controller? " + n.failed.Error()
		} else if missing := n.Local[path]; missing != "" && t.ShouldRun() {
			out[name] = missing + " does not run yet; the log of the satellite says why: journalctl -u holdfast-satellite"
		}
	}
	return out
}

// refusedByAll tells whether every node with a replica has said that it cannot serve a target.
func (k *Keeper) refusedByAll(w *model.World, t *model.Target) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	refused := 0
	for r := range w.Resources.Under(t.Definition) {
		n := k.nodes[r.Node]
		if n == nil || n.Problems[gatewayconf.Path(t)] == "" {
			return false
		}
		refused++
	}
	return refused > 0
}

// nodesOf are the names of a map, sorted.
func nodesOf(m map[string]string) []string { return slices.Sorted(maps.Keys(m)) }
