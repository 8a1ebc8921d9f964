// Package agent implements the HA agent, which evicts pods from nodes that have lost their volumes. An agent
// runs on every node and acts only on volumes that its own node can take over.
//
// While the cluster is healthy, the agent waits for events from the storage controller and sends no requests
// to Kubernetes.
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

// Config holds the dependencies and settings of an Agent.
type Config struct {
	// Kube is an uncached Kubernetes client, because decisions must not be based on stale data.
	Kube    client.Client
	Storage *storage.Client
	Log     *slog.Logger
	// Node is the name of the local node, both in Kubernetes and in the storage cluster.
	Node string
	// FailoverTimeout is how long a peer must be unreachable before its pods are evicted.
	FailoverTimeout time.Duration
	// Resync is the interval between passes when there are no events.
	Resync time.Duration
	// NoTaints prevents the agent from changing the taints of nodes.
	NoTaints bool
	Pods     evict.Options
}

// Agent monitors the volumes of one node.
type Agent struct {
	cfg Config
	// disconnectedSince records when each connection to a peer was first seen as lost.
	disconnectedSince map[peerConnection]time.Time
	// reportedSkips is the set of events already recorded for pods that are not evicted.
	reportedSkips map[string]bool
	// maybeTainted is set while other agents may have tainted the local node, so its taints have to be
	// checked.
	maybeTainted atomic.Bool
}

// peerConnection identifies the connection of a resource to a peer.
type peerConnection struct{ node, resource string }

const (
	activeInterval = time.Second     // while pods are being evicted
	retryInterval  = 5 * time.Second // after an error, and during settlePeriod
	settlePeriod   = 2 * time.Minute // how long after a disconnect the nodes' reports may be incomplete
)

// New returns an Agent.
func New(cfg Config) *Agent {
	a := &Agent{cfg: cfg, disconnectedSince: map[peerConnection]time.Time{}, reportedSkips: map[string]bool{}}
	a.maybeTainted.Store(true)
	return a
}

// Run reconciles until ctx is done.
func (a *Agent) Run(ctx context.Context) {
	wake := make(chan struct{}, 1)
	go a.watchEvents(ctx, wake)
	for ctx.Err() == nil {
		delay, err := a.Reconcile(ctx, time.Now())
		if err != nil && ctx.Err() == nil {
			a.cfg.Log.Warn("failover check failed", "error", err)
			a.maybeTainted.Store(true)
			delay = retryInterval
		}
		select {
		case <-ctx.Done():
		case <-wake:
		case <-time.After(delay):
		}
	}
}

// watchEvents wakes the agent when the local node becomes able to take over a volume. Each event stream
// starts with the current state, so nothing is missed between streams.
func (a *Agent) watchEvents(ctx context.Context, wake chan<- struct{}) {
	for ctx.Err() == nil {
		for e, err := range a.cfg.Storage.Events.MayPromoteChanges(ctx, true) {
			if err != nil {
				a.cfg.Log.Debug("event stream of the storage controller ended", "error", err)
				break
			}
			if e.MayPromote && e.NodeName == a.cfg.Node {
				notify(wake)
			}
		}
		a.maybeTainted.Store(true)
		notify(wake)
		select {
		case <-ctx.Done():
		case <-time.After(retryInterval):
		}
	}
}

func notify(wake chan<- struct{}) {
	select {
	case wake <- struct{}{}:
	default:
	}
}
