package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// propRetired marks storage nodes that the operator has evicted or evacuated. The operator restores only
// these nodes, so it never undoes an administrator's eviction or evacuation.
const propRetired = "Aux/piraeus.io/retired"

// evictDeletedNodes evicts the storage nodes whose Kubernetes node was deleted, as happens when a node group
// replaces a host. The controller then places new replicas; the eviction itself deletes nothing.
func (r *Cluster) evictDeletedNodes(
	ctx context.Context, c *storage.Client, cluster *v1.LinstorCluster, nodes []api.Node,
) error {
	var errs []error
	for _, n := range nodes {
		if n.Props[propClusterUID] != string(cluster.UID) {
			continue
		}
		errs = append(errs, r.endAbandonedMaintenance(ctx, c, n))
		if slices.Contains(n.Flags, "EVICTED") {
			continue
		}
		err := r.Get(ctx, client.ObjectKey{Name: n.Name}, &corev1.Node{})
		if apierrors.IsNotFound(err) {
			err = r.evict(ctx, c, cluster, n)
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// endAbandonedMaintenance ends the operator's maintenance mode of a node that was drained and then removed, so that
// it cannot be uncordoned. The mode would hide the node's absence, and block the moves of its volumes.
func (r *Cluster) endAbandonedMaintenance(ctx context.Context, c *storage.Client, n api.Node) error {
	if n.MaintenanceOwner != maintenanceOwner || n.ConnectionStatus == "ONLINE" {
		return nil
	}
	key := client.ObjectKey{Name: n.Name}
	err := cmp.Or(r.Get(ctx, key, &corev1.Node{}), r.Get(ctx, key, &v1.LinstorSatellite{}))
	if apierrors.IsNotFound(err) {
		return endMaintenance(ctx, c, n.Name)
	}
	return err
}

func (r *Cluster) evict(ctx context.Context, c *storage.Client, cluster *v1.LinstorCluster, n api.Node) error {
	messagePrefix := "node " + n.Name + " was deleted from Kubernetes"
	if n.ConnectionStatus == "ONLINE" {
		return waitingError{messagePrefix + ", but its satellite is still running; shut down the host"}
	}
	replicas, err := replicasOfNodeVolumes(ctx, c, n.Name)
	if err != nil {
		return err
	}
	if err := plan.CheckReplaceable(replicas, n.Name); err != nil {
		return waitingError{messagePrefix + ", but cannot be replaced: " + err.Error()}
	}
	if err := markRetired(ctx, c, n.Name); err != nil {
		return err
	}
	return r.recordPlanAndRun(ctx, cluster, "NodeReplacementPlanned",
		messagePrefix+"; its replicas will be recreated as soon as a node has enough space",
		func(o ...storage.Option) (*storage.Reply, error) { return c.Nodes.Evict(ctx, n.Name, o...) })
}

func markRetired(ctx context.Context, c *storage.Client, node string) error {
	if _, err := c.Nodes.Modify(ctx, node,
		api.NodeModify{OverrideProps: map[string]string{propRetired: "true"}}); err != nil {
		return fmt.Errorf("cannot mark node %s as retired: %w", node, err)
	}
	return nil
}

// restore returns a node to service if the operator had evicted or evacuated it, and it should now run a
// satellite again.
func (r *Satellite) restore(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node) error {
	if n.Props[propRetired] == "" {
		return nil
	}
	if slices.Contains(n.Flags, "EVICTED") || slices.Contains(n.Flags, "EVACUATE") {
		err := r.recordPlanAndRun(ctx, s, "RestorePlanned", "the node belongs to the cluster again",
			func(o ...storage.Option) (*storage.Reply, error) {
				return c.Nodes.Restore(ctx, n.Name, api.NodeRestore{}, o...)
			})
		if err != nil {
			return fmt.Errorf("cannot restore node %s: %w", n.Name, err)
		}
	}
	if _, err := c.Nodes.Modify(ctx, n.Name, api.NodeModify{DeleteProps: []string{propRetired}}); err != nil {
		return fmt.Errorf("cannot mark node %s as restored: %w", n.Name, err)
	}
	return nil
}

// replicasOfNodeVolumes returns all replicas, on any node, of the volumes that have a replica on the given
// node.
func replicasOfNodeVolumes(ctx context.Context, c *storage.Client, node string) ([]api.ResourceWithVolumes, error) {
	all, err := c.Resources.View(ctx)
	if err != nil {
		return nil, fmt.Errorf("cannot list the volumes of node %s: %w", node, err)
	}
	onNode := map[string]bool{}
	for _, r := range all {
		onNode[r.Name] = onNode[r.Name] || strings.EqualFold(r.NodeName, node)
	}
	return slices.DeleteFunc(all, func(r api.ResourceWithVolumes) bool { return !onNode[r.Name] }), nil
}
