package request

import (
	"context"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// busyCheckInterval is how often a request checks whether its nodes are busy. That check reads all replicas of the
// nodes, which is too expensive to repeat after every change.
const busyCheckInterval = time.Second

// awaitBusyNodes waits while no device is usable and a node is busy. A satellite reports a DRBD connection only after
// the work that was queued before it, so until then a missing connection says nothing about the network.
func (s *Service) awaitBusyNodes(ctx context.Context, c pendingWork) error {
	// isCreating becomes true again if an overloaded node loses its connection to the controller.
	isSettled := func(w *model.World) bool { return !c.isCreating(w) && !allAwaitPeers(w, c.devices) }
	for {
		interval, cancel := context.WithTimeout(ctx, busyCheckInterval)
		err := s.Engine.Await(interval, isSettled)
		cancel()
		if err == nil || ctx.Err() != nil {
			return err
		}
		w := s.World()
		hasBusyNode := slices.ContainsFunc(c.devices, func(ref replicaRef) bool { return isBusy(w, ref.node) })
		if !hasBusyNode && !c.isCreating(w) {
			return nil
		}
	}
}

func allAwaitPeers(w *model.World, devices []replicaRef) bool {
	running := runningReplicas(w, devices)
	return len(running) > 0 && !slices.ContainsFunc(running, func(r *model.Resource) bool { return !awaitsPeers(w, r) })
}

// awaitsPeers reports whether a replica is unusable although the nodes of all disks are online.
func awaitsPeers(w *model.World, r *model.Resource) bool {
	return replica.UnusableReason(w, r) != "" && len(replica.OfflineDiskfulNodes(w, r.Definition)) == 0
}

// isBusy reports whether a node is working on any replica.
func isBusy(w *model.World, node string) bool {
	for r := range w.ResourcesOn(node) {
		if isWorking(w, replicaRef{definition: r.Definition, node: node}) {
			return true
		}
	}
	return false
}
