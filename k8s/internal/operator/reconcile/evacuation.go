package reconcile

import (
	"context"
	"fmt"
	"strings"
	"time"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// evacuated writes both conditions that tell of an evacuation, and passes the error on.
func evacuated(s *v1.LinstorSatellite, err error) error {
	for _, kind := range []string{v1.EvacuationCompleted, v1.SatelliteEvacuated} {
		set(&s.Status.Conditions, s.Generation, kind, err, "nothing is left on the node")
	}
	return err
}

// beginEvacuation has the controller move a node's replicas, once it is the node's turn and its pods have left.
func (r *Satellite) beginEvacuation(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node, limit int32) error {
	if n.ConnectionStatus != "ONLINE" {
		return waiting{"the satellite is " + n.ConnectionStatus + "; start the machine, or have it replaced by 'kubectl delete node " + s.Name + "'"}
	}
	all := &v1.LinstorSatelliteList{}
	if err := r.List(ctx, all); err != nil {
		return fmt.Errorf("list the satellites that leave: %w", err)
	}
	if first := plan.Before(all.Items, s.Name, limit); len(first) > 0 {
		return queued{strings.Join(first, ", ")}
	}
	replicas, err := replicasWith(ctx, c, s.Name)
	if err != nil {
		return err
	}
	if why := plan.Moving(replicas, s.Name, s.Spec.EvacuationStrategy, time.Since(s.DeletionTimestamp.Time)); why != "" {
		return waiting{why}
	}
	if err := retire(ctx, c, s.Name); err != nil {
		return err
	}
	return r.announced(ctx, s, "EvacuationPlanned", "the node leaves the cluster",
		func(o ...storage.Option) (*storage.Reply, error) {
			return c.Nodes.Evacuate(ctx, s.Name, api.NodeEvacuate{}, o...)
		})
}

// finishEvacuation deletes a storage node when neither a replica nor a snapshot is left on it.
func finishEvacuation(ctx context.Context, c *storage.Client, node string) error {
	left, err := c.Resources.View(ctx, storage.Filter("nodes", node))
	if err != nil {
		return fmt.Errorf("list what is left on node %s: %w", node, err)
	}
	if len(left) > 0 {
		return waiting{fmt.Sprintf("%d resources are still on the node, such as %s; 'linstor node evacuate %s' says why", len(left), left[0].Name, node)}
	}
	snapshots, err := c.Snapshots.View(ctx, storage.Filter("nodes", node))
	if err != nil {
		return fmt.Errorf("list the snapshots on node %s: %w", node, err)
	}
	if len(snapshots) > 0 {
		return waiting{fmt.Sprintf("%d snapshots are still on the node, such as %s; snapshots cannot be moved, so delete them", len(snapshots), snapshots[0].Name)}
	}
	if _, err := c.Nodes.Delete(ctx, node); err != nil && !storage.IsNotFound(err) {
		return fmt.Errorf("delete node %s: %w", node, err)
	}
	return nil
}
