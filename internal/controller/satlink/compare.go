package satlink

import (
	"context"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// compareTimeout limits how long a satellite may take to plan its changes.
const compareTimeout = 20 * time.Second

// Comparison holds the steps that a satellite would execute if it received its instructions.
type Comparison struct {
	Node  string
	Steps []wire.PlanStep
	// Err is set if the satellite could not be queried.
	Err error
}

// Compare asks every satellite which steps it would execute for the current desired state. It changes
// nothing, so it also works in safe mode.
func (m *Manager) Compare(ctx context.Context) []Comparison {
	w := m.cfg.Engine.World()
	var nodes []*model.Node
	for n := range w.Nodes.All {
		if needsSession(n) && !w.IsRevoked(n.Identity) {
			nodes = append(nodes, n)
		}
	}
	out := make([]Comparison, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			steps, err := m.compare(ctx, w, n)
			out[i] = Comparison{Node: n.Name, Steps: steps, Err: err}
		})
	}
	wg.Wait()
	return out
}

func (m *Manager) compare(ctx context.Context, w *model.World, n *model.Node) ([]wire.PlanStep, error) {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	peer, err := m.cfg.Dial(n)
	if err != nil {
		return nil, err
	}
	defer peer.Close()
	a, err := peer.Plan(ctx, wire.PlanRequest{Set: desired.Node(w, n.Name, m.fence())})
	return a.Steps, err
}
