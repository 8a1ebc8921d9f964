// Package backuprunner carries transfers of backups through: it has nodes work on them, writes and
// reads the descriptions at remotes, and removes what is left of those that have failed.
//
// Invariant: all it needs is stored, so that another controller can go on at any moment. A
// backup gets its description last: without it, it does not exist.
package backuprunner

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/backup"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

const (
	// lookEvery is how often transfers are looked at, and nodes with work are asked.
	lookEvery = 500 * time.Millisecond
	// answerLimit bounds how long a node may take to answer.
	answerLimit = 30 * time.Second
)

// Config is what a Shipper is made of.
type Config struct {
	Engine *engine.Engine
	// Peer finds the connection to an online node.
	Peer  func(node string) (link.Peer, bool)
	Fence func() wire.Fence
	// Snapshots takes the snapshots of backups.
	Snapshots routes.Snapshotter
	// Open opens a remote.
	Open func(wire.Remote) (shipping.Store, error)
	// Cluster reaches the controller of another cluster.
	Cluster func(*routes.OtherCluster) (Cluster, error)
	Log     *slog.Logger
}

// Shipper carries transfers through.
type Shipper struct {
	cfg Config

	mu sync.Mutex
	// nodes are those that have been told of work, by name.
	nodes map[string]*node
	// busy are the transfers on whose remote something is being done.
	busy map[string]bool
	// jobs are worked out once; reports are what nodes said last.
	jobs      map[string]wire.ShipJob
	reports   map[string]wire.ShipReport
	histories map[string]history
	failing   map[string]outage
	// asked is when the other cluster was asked last.
	asked map[string]time.Time
	metas metas
}

// outage is since when the remote of a transfer has been failing. Each phase has its own patience.
type outage struct {
	phase model.TransferPhase
	since time.Time
}

// node is what a satellite said last.
type node struct {
	asking bool
	// holds are the jobs that it works on, or whose work is still ending.
	holds []string
	// at is when it was last heard of.
	at time.Time
}

// New makes a Shipper.
func New(cfg Config) *Shipper {
	return &Shipper{cfg: cfg, nodes: map[string]*node{}, busy: map[string]bool{}, jobs: map[string]wire.ShipJob{}, reports: map[string]wire.ShipReport{},
		histories: map[string]history{}, failing: map[string]outage{}, asked: map[string]time.Time{}, metas: metas{known: map[string]described{}}}
}

// Recover gives up the backups whose snapshot was being taken when the controller ended. It is
// called before anybody can ask for new ones.
func (s *Shipper) Recover(ctx context.Context) {
	s.change(ctx, "recover", func(tx *model.Tx) error { backup.Recover(tx); return nil })
}

// Run works until the context ends.
func (s *Shipper) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { s.schedules(ctx) })
	t := time.NewTicker(lookEvery)
	defer t.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-t.C:
		}
		for _, do := range s.due(ctx) {
			wg.Go(func() { do(ctx) })
		}
	}
}

// due decides what comes next, and gives all that takes time.
func (s *Shipper) due(ctx context.Context) []func(context.Context) {
	active := func(w *model.World) []*model.Transfer {
		return slices.DeleteFunc(slices.Collect(w.Transfers.All), func(t *model.Transfer) bool { return !t.Active() })
	}
	if len(active(s.cfg.Engine.World())) > 0 {
		s.change(ctx, "go on", func(tx *model.Tx) error {
			backup.GiveUp(tx)
			backup.Restored(tx)
			backup.Begin(tx)
			return nil
		})
	}
	w := s.cfg.Engine.World()
	work, byNode := active(w), map[string][]*model.Transfer{}
	var out []func(context.Context)
	for _, t := range work {
		switch {
		case t.Phase == model.TransferCleaning:
			if s.released(w, t) {
				out = append(out, s.once(t, s.clean))
			}
		case t.Phase == model.TransferReplacing:
			out = append(out, s.once(t, s.replace))
		case t.Phase == model.TransferRunning && t.Kind == model.TransferDelete:
			out = append(out, s.once(t, s.remove))
		case t.Phase == model.TransferRunning:
			byNode[t.Node] = append(byNode[t.Node], t)
			if t.To != nil {
				out = append(out, s.once(t, s.handOver))
			}
			if t.From != nil && t.From.Linstor != nil && !t.From.Linstor.Notified {
				out = append(out, s.once(t, s.invite))
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgetEnded(work)
	for name, n := range s.nodes {
		if len(byNode[name]) == 0 && len(n.holds) > 0 {
			byNode[name] = nil // it has to hear that nothing is left to do
		}
	}
	for name, ts := range byNode {
		if ask := s.ask(name, ts); ask != nil {
			out = append(out, ask)
		}
	}
	return slices.DeleteFunc(out, func(f func(context.Context)) bool { return f == nil })
}

// forgetEnded drops what was known of transfers that are over; the caller holds mu.
func (s *Shipper) forgetEnded(active []*model.Transfer) {
	over := func(id string) bool {
		return !slices.ContainsFunc(active, func(t *model.Transfer) bool { return t.ID == id })
	}
	maps.DeleteFunc(s.jobs, func(id string, _ wire.ShipJob) bool { return over(id) })
	maps.DeleteFunc(s.reports, func(id string, _ wire.ShipReport) bool { return over(id) })
	maps.DeleteFunc(s.histories, func(id string, _ history) bool { return over(id) })
	maps.DeleteFunc(s.failing, func(id string, _ outage) bool { return over(id) })
	maps.DeleteFunc(s.asked, func(id string, _ time.Time) bool { return over(id) })
}

// once runs something for a transfer unless it is running already.
func (s *Shipper) once(t *model.Transfer, do func(context.Context, *model.Transfer)) func(context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.busy[t.ID] {
		return nil
	}
	s.busy[t.ID] = true
	return func(ctx context.Context) {
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.busy, t.ID)
		}()
		do(ctx, t)
	}
}

// change stores what follows from the state. It looks on a copy first, so that calls need not
// wait while nothing is due.
func (s *Shipper) change(ctx context.Context, what string, f func(*model.Tx) error) bool {
	tx, err := s.cfg.Engine.Preview("backup", f)
	if err == nil && !tx.Durable() {
		return true
	}
	if err == nil {
		_, err = s.cfg.Engine.Do(ctx, "backup", f)
	}
	if err != nil && ctx.Err() == nil {
		s.cfg.Log.Error("carry backups through", "op", what, "err", err)
	}
	return err == nil
}

// with changes a transfer that is still as it was when something was begun for it.
func (s *Shipper) with(ctx context.Context, t *model.Transfer, f func(*model.Tx, *model.Transfer) error) bool {
	return s.change(ctx, string(t.Kind)+" "+t.Definition, func(tx *model.Tx) error {
		now, ok := tx.Transfers.Get(t.Definition, t.ID)
		if !ok || now.Phase != t.Phase {
			return nil
		}
		return f(tx, now)
	})
}

// failingFor notes that the remote of a transfer has failed, and answers for how long it has been failing.
func (s *Shipper) failingFor(t *model.Transfer) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.failing[t.ID].phase != t.Phase {
		s.failing[t.ID] = outage{t.Phase, time.Now()}
	}
	return time.Since(s.failing[t.ID].since)
}
