package reconcile

import (
	"context"
	"fmt"
	"strings"
	"time"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// setEvacuationConditions sets both evacuation conditions from err, and returns err.
func setEvacuationConditions(s *v1.LinstorSatellite, err error) error {
	for _, kind := range []string{v1.EvacuationCompleted, v1.SatelliteEvacuated} {
		setCondition(&s.Status.Conditions, s.Generation, kind, err, "nothing is left on the node")
	}
	return err
}

// startEvacuation asks the controller to move a node's replicas, once it is the node's turn and its pods have
// left.
func (r *Satellite) startEvacuation(
	ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node, limit int32,
) error {
	if n.ConnectionStatus != "ONLINE" {
		return waitingError{
			"the satellite is " + n.ConnectionStatus +
				"; start the node, or have it replaced with 'kubectl delete node " + s.Name + "'",
		}
	}
	all := &v1.LinstorSatelliteList{}
	if err := r.List(ctx, all); err != nil {
		return fmt.Errorf("cannot list satellites: %w", err)
	}
	if ahead := plan.NodesQueuedAhead(all.Items, s.Name, limit); len(ahead) > 0 {
		return queuedError{strings.Join(ahead, ", ")}
	}
	replicas, err := replicasOfNodeVolumes(ctx, c, s.Name)
	if err != nil {
		return err
	}
	if blocker := plan.EvacuationBlocker(replicas, s.Name, s.Spec.EvacuationStrategy,
		time.Since(s.DeletionTimestamp.Time)); blocker != "" {
		return waitingError{blocker}
	}
	if err := markRetired(ctx, c, s.Name); err != nil {
		return err
	}
	return r.recordPlanAndRun(ctx, s, "EvacuationPlanned", "the node is leaving the cluster",
		func(o ...storage.Option) (*storage.Reply, error) {
			return c.Nodes.Evacuate(ctx, s.Name, api.NodeEvacuate{}, o...)
		})
}

// finishEvacuation deletes a storage node once it has no replicas or snapshots left.
func finishEvacuation(ctx context.Context, c *storage.Client, node string) error {
	remaining, err := c.Resources.View(ctx, storage.Filter("nodes", node))
	if err != nil {
		return fmt.Errorf("cannot list the remaining resources on node %s: %w", node, err)
	}
	if len(remaining) > 0 {
		return waitingError{
			fmt.Sprintf("%d resources are still on the node, such as %s; run 'linstor node evacuate %s' for details",
				len(remaining), remaining[0].Name, node),
		}
	}
	snapshots, err := c.Snapshots.View(ctx, storage.Filter("nodes", node))
	if err != nil {
		return fmt.Errorf("cannot list the snapshots on node %s: %w", node, err)
	}
	if len(snapshots) > 0 {
		return waitingError{
			fmt.Sprintf("%d snapshots are still on the node, such as %s; snapshots cannot be moved, so delete them",
				len(snapshots), snapshots[0].Name),
		}
	}
	if _, err := c.Nodes.Delete(ctx, node); err != nil && !storage.IsNotFound(err) {
		return fmt.Errorf("cannot delete node %s: %w", node, err)
	}
	return nil
}
