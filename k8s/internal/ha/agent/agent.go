// Package agent moves pods away from nodes that have lost their volumes. It runs on every
// node and acts where its own node can go on with a volume.
//
// While nothing is wrong it waits for the storage controller's events, and asks Kubernetes
// nothing.
package agent

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/client"

	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/internal/ha/evict"
)

// Config is what the agent works with.
type Config struct {
	// Kube reads from the API itself: what was true a while ago may be wrong now.
	Kube    client.Client
	Storage *storage.Client
	Log     *slog.Logger
	// Node is the agent's own one, in Kubernetes and in the storage cluster.
	Node string
	// Timeout is how long a node has to be out of reach.
	Timeout time.Duration
	// Resync is the time between two looks without an event.
	Resync time.Duration
	// NoTaints leaves the taints of nodes alone.
	NoTaints bool
	Pods     evict.Options
}

// Agent watches over the volumes of one node.
type Agent struct {
	cfg Config
	// parted tells since when peers are out of reach, by node and resource.
	parted map[link]time.Time
	// told has the events that were written about pods that stay.
	told map[string]bool
	// doubt tells that the own node may have been given up by others.
	doubt atomic.Bool
}

// link is a resource's connection to a peer.
type link struct{ node, resource string }

const (
	soon  = time.Second     // while pods are moved
	retry = 5 * time.Second // after an error, and while it is not clear who has lost what
	fresh = 2 * time.Minute // how long that may take
)

// New makes an agent.
func New(cfg Config) *Agent {
	a := &Agent{cfg: cfg, parted: map[link]time.Time{}, told: map[string]bool{}}
	a.doubt.Store(true)
	return a
}

// Run works until the context ends.
func (a *Agent) Run(ctx context.Context) {
	wake := make(chan struct{}, 1)
	go a.listen(ctx, wake)
	for ctx.Err() == nil {
		pause, err := a.Pass(ctx, time.Now())
		if err != nil && ctx.Err() == nil {
			a.cfg.Log.Warn("pods are not watched over", "error", err)
			a.doubt.Store(true)
			pause = retry
		}
		select {
		case <-ctx.Done():
		case <-wake:
		case <-time.After(pause):
		}
	}
}

// listen wakes the agent when its node becomes able to go on with a volume. Each stream begins
// with the present state: nothing is missed between two.
func (a *Agent) listen(ctx context.Context, wake chan<- struct{}) {
	for ctx.Err() == nil {
		for e, err := range a.cfg.Storage.Events.Promotion(ctx, true) {
			if err != nil {
				a.cfg.Log.Debug("the storage controller's events have ended", "error", err)
				break
			}
			if e.MayPromote && e.NodeName == a.cfg.Node {
				poke(wake)
			}
		}
		a.doubt.Store(true)
		poke(wake)
		select {
		case <-ctx.Done():
		case <-time.After(retry):
		}
	}
}

func poke(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
