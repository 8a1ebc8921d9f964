package satlink

import (
	"context"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// comparing bounds how long one satellite may take to say what it would do.
const comparing = 20 * time.Second

// Compared is what a satellite would do if it got its orders.
type Compared struct {
	Node  string
	Steps []wire.PlanStep
	// Err is why the satellite could not be asked.
	Err error
}

// standBack has all nodes get no orders once one of them knows a newer controller: this one's
// definitions are an old copy then. Each start of it would bring its epoch nearer to the newer
// one's, until the nodes obeyed.
func (m *Manager) standBack(ctx context.Context, node string) {
	why := "satellite '" + node + "' has obeyed a newer controller of this cluster, so these definitions are an old copy; " +
		"if they are to count, 'holdfast-controller db export' and then 'db import --force' make them the newest"
	if err := m.cfg.Engine.HoldBack(ctx, why); err != nil && ctx.Err() == nil {
		m.cfg.Log.Error("note that the definitions are an old copy", "err", err)
	}
}

// Compare asks every satellite what it would do if it were told what its node shall have.
// Nothing is changed, so it may be asked while nodes get no orders.
func (m *Manager) Compare(ctx context.Context) []Compared {
	w := m.cfg.Engine.World()
	var nodes []*model.Node
	for n := range w.Nodes.All {
		if wanted(n) {
			nodes = append(nodes, n)
		}
	}
	out := make([]Compared, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			steps, err := m.compare(ctx, w, n)
			out[i] = Compared{Node: n.Name, Steps: steps, Err: err}
		})
	}
	wg.Wait()
	return out
}

func (m *Manager) compare(ctx context.Context, w *model.World, n *model.Node) ([]wire.PlanStep, error) {
	ctx, cancel := context.WithTimeout(ctx, comparing)
	defer cancel()
	peer, err := m.cfg.Dial(n)
	if err != nil {
		return nil, err
	}
	defer peer.Close()
	a, err := peer.Plan(ctx, wire.PlanRequest{Set: desired.Node(w, n.Name, m.fence())})
	return a.Steps, err
}
