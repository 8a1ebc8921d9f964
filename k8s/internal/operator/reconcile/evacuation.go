package reconcile

import (
	"cmp"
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
func (r *Satellite) finishEvacuation(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite) error {
	node := s.Name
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
		return cmp.Or[error](r.evacuateSnapshots(ctx, c, s, snapshots), waitingError{fmt.Sprintf(
			"%d snapshots are being moved to other nodes, such as %s", len(snapshots), snapshots[0].Name)})
	}
	if _, err := c.Nodes.Delete(ctx, node); err != nil && !storage.IsNotFound(err) {
		return fmt.Errorf("cannot delete node %s: %w", node, err)
	}
	return nil
}

// evacuateSnapshots continues with the snapshots that are left after the replicas have moved. It repeats the
// evacuation, which moves those that had no replica to follow at first, or whose move has failed. Of a snapshot that
// has nowhere to go because the other nodes have it already, only this node's copy is removed.
func (r *Satellite) evacuateSnapshots(
	ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, snapshots []api.Snapshot,
) error {
	operations, err := c.Operations.List(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the operations: %w", err)
	}
	switch op := plan.RecentSnapshotMove(operations, snapshots, time.Now()); {
	case op != nil && op.Problem != nil:
		return waitingError{"a snapshot could not be moved, which is retried: " + describeRC(*op.Problem)}
	case op != nil:
		return nil
	}
	reply, err := c.Nodes.Evacuate(ctx, s.Name, api.NodeEvacuate{})
	if err != nil {
		return fmt.Errorf("cannot move the snapshots of node %s: %w", s.Name, err)
	}
	var blocked error
	for _, rc := range reply.RCs {
		resource, name, other := rc.ObjRefs["RscDfn"], rc.ObjRefs["Snapshot"], rc.ObjRefs[api.RefSnapshotAlsoOn]
		switch {
		case other != "":
			err = r.recordPlanAndRun(ctx, s, "SnapshotCopyRemovalPlanned", "snapshot "+name+" stays on node "+other,
				func(o ...storage.Option) (*storage.Reply, error) {
					return c.Snapshots.Delete(ctx, resource, name, append(o, storage.Filter("nodes", s.Name))...)
				})
			if err != nil {
				return fmt.Errorf("cannot remove the spare copy of snapshot %s: %w", name, err)
			}
		case name != "" && rc.Cause != "":
			blocked = waitingError{rc.Message + " No other online node has it, and it cannot be transferred or has " +
				"no replica to follow. Start the other nodes, or restore its VolumeSnapshot to a new claim. " +
				"The node stays until the snapshot is no longer needed."}
		}
	}
	return blocked
}

func describeRC(rc api.ApiCallRc) string {
	return strings.Join(strings.Fields(rc.Message+" "+rc.Cause+". "+rc.Correction), " ")
}
