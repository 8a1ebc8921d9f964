package satlink

import (
	"context"
	"slices"
	"sync"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/dryrun"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/recovery"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// compareTimeout limits how long a satellite may take to plan its changes.
const compareTimeout = 20 * time.Second

// Compare asks every satellite which steps it would execute for the desired state in w. It changes nothing, so it
// also works in safe mode.
func (m *Manager) Compare(ctx context.Context, w *model.World) []v1.NodePlan {
	return queryAll(ctx, m, w, func(ctx context.Context, node string, peer link.Peer, err error) v1.NodePlan {
		var a wire.PlanResponse
		if err == nil {
			a, err = peer.Plan(ctx, wire.PlanRequest{Set: desired.Node(w, node, m.fence())})
		}
		if err != nil {
			return v1.NodePlan{Node: node, Reason: err.Error()}
		}
		return v1.NodePlan{Node: node, Reachable: true, Steps: dryrun.Steps(a.Steps)}
	})
}

// Inventories asks every satellite for its records. Like Compare, it changes nothing.
func (m *Manager) Inventories(ctx context.Context) []recovery.Answer {
	w := m.cfg.Engine.World()
	return queryAll(ctx, m, w, func(ctx context.Context, node string, peer link.Peer, err error) recovery.Answer {
		a := recovery.Answer{Node: node, Err: err}
		if err == nil {
			a.Inventory, a.Err = peer.Inventory(ctx, wire.InventoryRequest{Fence: m.fence()})
		}
		return a
	})
}

// queryAll calls query for all satellites concurrently, outside of their sessions. err is the error of dialing.
func queryAll[T any](
	ctx context.Context, m *Manager, w *model.World,
	query func(ctx context.Context, node string, peer link.Peer, err error) T,
) []T {
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	nodes := slices.DeleteFunc(slices.Collect(w.Nodes.All), func(n *model.Node) bool {
		return !needsSession(n) || w.IsRevoked(n.Identity)
	})
	out := make([]T, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			peer, err := m.cfg.Dial(n)
			if err == nil {
				defer peer.Close()
			}
			out[i] = query(ctx, n.Name, peer, err)
		})
	}
	wg.Wait()
	return out
}
