package reconcile

import (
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
	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// retired marks storage nodes that the operator has evicted or evacuated. Only these are restored:
// what an administrator has ordered stays.
const retired = "Aux/piraeus.io/retired"

// replaceGone evicts the storage nodes whose Kubernetes node was deleted, as a node group does when it
// replaces a machine. The controller then places their replicas anew; eviction deletes nothing.
func (r *Cluster) replaceGone(ctx context.Context, c *storage.Client, cluster *v1.LinstorCluster, nodes []api.Node) error {
	var errs []error
	for _, n := range nodes {
		if n.Props[owningCluster] != string(cluster.UID) || slices.Contains(n.Flags, "EVICTED") {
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

func (r *Cluster) evict(ctx context.Context, c *storage.Client, cluster *v1.LinstorCluster, n api.Node) error {
	gone := "node " + n.Name + " was deleted from Kubernetes"
	if n.ConnectionStatus == "ONLINE" {
		return waiting{gone + ", and its satellite still runs; shut the machine down"}
	}
	replicas, err := replicasWith(ctx, c, n.Name)
	if err != nil {
		return err
	}
	if err := plan.Replaceable(replicas, n.Name); err != nil {
		return waiting{gone + ", and is not replaced: " + err.Error()}
	}
	if err := retire(ctx, c, n.Name); err != nil {
		return err
	}
	return r.announced(ctx, cluster, "NodeReplacementPlanned", gone+"; its replicas are made anew as soon as a node has room",
		func(o ...storage.Option) (*storage.Reply, error) { return c.Nodes.Evict(ctx, n.Name, o...) })
}

func retire(ctx context.Context, c *storage.Client, node string) error {
	if _, err := c.Nodes.Modify(ctx, node, api.NodeModify{OverrideProps: map[string]string{retired: "true"}}); err != nil {
		return fmt.Errorf("mark node %s as leaving: %w", node, err)
	}
	return nil
}

// restore takes a retired node back whose satellite is wanted again.
func (r *Satellite) restore(ctx context.Context, c *storage.Client, s *v1.LinstorSatellite, n api.Node) error {
	if n.Props[retired] == "" {
		return nil
	}
	if slices.Contains(n.Flags, "EVICTED") || slices.Contains(n.Flags, "EVACUATE") {
		err := r.announced(ctx, s, "RestorePlanned", "the node belongs to the cluster again",
			func(o ...storage.Option) (*storage.Reply, error) {
				return c.Nodes.Restore(ctx, n.Name, api.NodeRestore{}, o...)
			})
		if err != nil {
			return fmt.Errorf("restore node %s: %w", n.Name, err)
		}
	}
	if _, err := c.Nodes.Modify(ctx, n.Name, api.NodeModify{DeleteProps: []string{retired}}); err != nil {
		return fmt.Errorf("mark node %s as restored: %w", n.Name, err)
	}
	return nil
}

// replicasWith lists all replicas of the volumes that a node has.
func replicasWith(ctx context.Context, c *storage.Client, node string) ([]api.ResourceWithVolumes, error) {
	all, err := c.Resources.View(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the volumes of node %s: %w", node, err)
	}
	here := map[string]bool{}
	for _, r := range all {
		here[r.Name] = here[r.Name] || strings.EqualFold(r.NodeName, node)
	}
	return slices.DeleteFunc(all, func(r api.ResourceWithVolumes) bool { return !here[r.Name] }), nil
}
