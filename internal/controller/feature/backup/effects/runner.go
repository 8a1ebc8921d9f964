// Package effects drives backup transfers. It assigns jobs to nodes, reads and writes manifests on
// remotes, and cleans up after failed transfers.
//
// Invariants: all state needed to resume a transfer is in the database, so another controller can take over
// at any time. The manifest is written last, and a backup without a manifest does not exist.
package effects

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

const (
	// pollInterval is how often transfers are checked and nodes with jobs are polled.
	pollInterval = 500 * time.Millisecond
	// requestTimeout limits how long a node may take to respond.
	requestTimeout = 30 * time.Second
)

// Config holds the dependencies of a Runner.
type Config struct {
	Engine *engine.Engine
	// Peer returns the connection to an online node.
	Peer  func(node string) (link.Peer, bool)
	Fence func() wire.Fence
	// OpenStore opens the object store of a remote.
	OpenStore func(wire.Remote) (shipping.Store, error)
	// NewClusterClient returns a client for the controller of another cluster.
	NewClusterClient func(*route.OtherCluster) (Cluster, error)
	Log              *slog.Logger
}

// Runner drives backup transfers.
type Runner struct {
	cfg Config

	mu sync.Mutex
	// nodes holds the nodes that have been sent jobs, by name.
	nodes map[string]*nodeState
	// busy marks the transfers that have an operation on their remote in progress.
	busy map[string]bool
	// jobs caches the job of each transfer; reports holds the latest report from its node.
	jobs      map[string]wire.ShipJob
	reports   map[string]wire.ShipReport
	histories map[string]History
	// lastPolled is when the other cluster of each transfer was last polled.
	lastPolled map[string]time.Time
	manifests  manifestCache
}

// nodeState is the last known state of a satellite.
type nodeState struct {
	polling bool
	// jobIDs lists the jobs that the node is running or still cleaning up.
	jobIDs []string
	// lastSeen is the time of its last response.
	lastSeen time.Time
}

// New returns a Runner.
func New(cfg Config) *Runner {
	return &Runner{
		cfg:        cfg,
		nodes:      map[string]*nodeState{},
		busy:       map[string]bool{},
		jobs:       map[string]wire.ShipJob{},
		reports:    map[string]wire.ShipReport{},
		histories:  map[string]History{},
		lastPolled: map[string]time.Time{},
		manifests: manifestCache{
			entries: map[string]cachedManifest{}, reading: semaphore.NewWeighted(maxManifestBytes)},
	}
}

func wakeTransfers(c operation.Change) time.Duration {
	return operation.WakeIf(c.All || len(c.Operations) > 0, pollInterval)
}

// poll starts the tasks that are due. It is repeated only while there are transfers or jobs on nodes.
func (s *Runner) poll(ctx context.Context, t operation.Tick) (again time.Duration, _ error) {
	for _, task := range s.dueTasks(ctx) {
		t.Go(func() { task(ctx) })
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.nodes {
		if n.polling || len(n.jobIDs) > 0 {
			return pollInterval, nil
		}
	}
	if len(activeTransfers(s.cfg.Engine.World())) > 0 {
		return pollInterval, nil
	}
	s.forgetEnded(nil)
	return 0, nil
}

func activeTransfers(w *model.World) []*model.Transfer {
	return slices.DeleteFunc(slices.Collect(w.Transfers.All), func(t *model.Transfer) bool { return !t.Active() })
}

// replace replaces a resource with the backup that a forced restore has fetched.
func (s *Runner) replace(ctx context.Context, t *model.Transfer) {
	s.updateTransfer(ctx, t, func(tx *model.Tx, t *model.Transfer) error {
		if err := backup.Replace(tx.Trial(), t); err != nil {
			backingup.Fail(tx, t, errorText(err), false)
			return nil
		}
		return backup.Replace(tx, t)
	})
}

// dueTasks advances the state of the transfers and returns the slow operations that must run next.
func (s *Runner) dueTasks(ctx context.Context) []func(context.Context) {
	if len(activeTransfers(s.cfg.Engine.World())) > 0 {
		stalled := s.stalledTransfers(s.cfg.Engine.World())
		s.update(ctx, "advance transfers", func(tx *model.Tx) error {
			backup.FailOrphaned(tx)
			backup.FinishRestores(tx)
			backup.StartQueued(tx, stalled)
			return nil
		})
	}
	w := s.cfg.Engine.World()
	transfers, byNode := activeTransfers(w), map[string][]*model.Transfer{}
	var out []func(context.Context)
	for _, t := range transfers {
		switch {
		case t.Phase == model.TransferCleaning:
			if s.hasNodeStopped(w, t) {
				out = append(out, s.exclusiveTask(t, s.clean))
			}
		case t.Phase == model.TransferQueued && t.Batch != "" && !w.Online(t.Node):
			out = append(out, s.exclusiveTask(t, s.failAfterOutage))
		case t.Phase == model.TransferReplacing:
			out = append(out, s.exclusiveTask(t, s.replace))
		case t.Phase == model.TransferRunning && t.Kind == model.TransferDelete:
			out = append(out, s.exclusiveTask(t, s.deleteBackups))
		case t.Phase == model.TransferRunning:
			byNode[t.Node] = append(byNode[t.Node], t)
			out = append(out, s.remoteTask(t))
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetEnded(transfers)
	for name, n := range s.nodes {
		if len(byNode[name]) == 0 && len(n.jobIDs) > 0 {
			byNode[name] = nil // the node must learn that it has no jobs left
		}
	}
	for name, nodeTransfers := range byNode {
		if poll := s.nodePollTask(name, nodeTransfers); poll != nil {
			out = append(out, poll)
		}
	}
	return slices.DeleteFunc(out, func(f func(context.Context)) bool { return f == nil })
}

// forgetEnded drops the cached state of finished transfers. The caller must hold mu.
func (s *Runner) forgetEnded(active []*model.Transfer) {
	finished := func(id string) bool {
		return !slices.ContainsFunc(active, func(t *model.Transfer) bool { return t.ID == id })
	}
	maps.DeleteFunc(s.jobs, func(id string, _ wire.ShipJob) bool { return finished(id) })
	maps.DeleteFunc(s.reports, func(id string, _ wire.ShipReport) bool { return finished(id) })
	maps.DeleteFunc(s.histories, func(id string, _ History) bool { return finished(id) })
	maps.DeleteFunc(s.lastPolled, func(id string, _ time.Time) bool { return finished(id) })
}

// exclusiveTask returns a function that runs fn for a transfer, or nil if the transfer already has a task
// running or is waiting for its next attempt.
func (s *Runner) exclusiveTask(t *model.Transfer, fn func(context.Context, *model.Transfer)) func(context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.busy[t.ID] || s.isBackingOff(t) {
		return nil
	}
	s.busy[t.ID] = true
	return func(ctx context.Context) {
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.busy, t.ID)
		}()
		// The previous task may have changed the transfer after t was read.
		if current, ok := s.cfg.Engine.World().Transfers.Get(t.Definition, t.ID); ok && current.Phase == t.Phase {
			fn(ctx, current)
		}
	}
}

// update applies f in a transaction and reports whether it succeeded.
func (s *Runner) update(ctx context.Context, op string, f func(*model.Tx) error) bool {
	_, err := s.cfg.Engine.DoIfChanges(ctx, "backup", f)
	if err != nil && ctx.Err() == nil {
		s.cfg.Log.Error("failed to update backup transfers", "op", op, "err", err)
	}
	return err == nil
}

// updateTransfer applies f to the current version of t, provided that the transfer is still in the same
// phase.
func (s *Runner) updateTransfer(ctx context.Context, t *model.Transfer, f func(*model.Tx, *model.Transfer) error) bool {
	return s.update(ctx, string(t.Kind)+" "+t.Definition, func(tx *model.Tx) error {
		current, ok := tx.Transfers.Get(t.Definition, t.ID)
		if !ok || current.Phase != t.Phase {
			return nil
		}
		return f(tx, current)
	})
}
