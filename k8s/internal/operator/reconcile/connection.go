package reconcile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/holdfast-storage/holdfast/api/v1"
	storage "github.com/holdfast-storage/holdfast/client"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

// Connections reconciles all LinstorNodeConnections together, because several may apply to the same pair of
// nodes.
type Connections struct{ Common }

// Reconcile runs one pass, regardless of which object triggered it.
func (r *Connections) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	all := &v1.LinstorNodeConnectionList{}
	if err := r.List(ctx, all); err != nil {
		return ctrl.Result{}, fmt.Errorf("cannot list the node connections: %w", err)
	}
	slices.SortFunc(all.Items, func(a, b v1.LinstorNodeConnection) int { return cmp.Compare(a.Name, b.Name) })
	active := slices.DeleteFunc(slices.Clone(all.Items), func(c v1.LinstorNodeConnection) bool {
		return c.DeletionTimestamp != nil
	})
	errs := []error{r.applyConnections(ctx, active)}
	for _, c := range active {
		before := c.Status.DeepCopy()
		setCondition(&c.Status, c.Generation, v1.Configured, errs[0], "")
		if !equality.Semantic.DeepEqual(before, &c.Status) {
			errs = append(errs, client.IgnoreNotFound(r.Status().Update(ctx, &c)))
		}
	}
	return requeue(errors.Join(errs...))
}

func (r *Connections) applyConnections(ctx context.Context, connections []v1.LinstorNodeConnection) error {
	satellites, nodes := &v1.LinstorSatelliteList{}, &corev1.NodeList{}
	if err := errors.Join(r.List(ctx, satellites), r.List(ctx, nodes)); err != nil {
		return fmt.Errorf("cannot list the satellites: %w", err)
	}
	labels := map[string]map[string]string{}
	for _, n := range nodes.Items {
		labels[n.Name] = n.Labels
	}
	var names []string
	var cluster v1.ClusterReference
	for _, s := range satellites.Items {
		if labels[s.Name] != nil && meta.IsStatusConditionTrue(s.Status.Conditions.Conditions, v1.Available) {
			names, cluster = append(names, s.Name), s.Spec.ClusterRef
		}
	}
	if len(names) < 2 {
		return nil
	}
	slices.Sort(names)
	c, err := r.connect(ctx, cluster)
	if err != nil {
		return err
	}
	defer c.Close()
	have, err := c.Connections.Nodes(ctx)
	if err != nil {
		return fmt.Errorf("cannot list the connections: %w", err)
	}
	for i, a := range names {
		for _, b := range names[i+1:] {
			if err := updatePair(ctx, c, have, a, b,
				plan.ConnectionProps(connections, a, b, labels[a], labels[b])); err != nil {
				return err
			}
		}
	}
	return nil
}

func updatePair(
	ctx context.Context, c *storage.Client, all []api.NodeConnection, a, b string, want map[string]string,
) error {
	have := map[string]string{}
	for _, n := range all {
		forward := n.NodeA == a && n.NodeB == b
		reverse := n.NodeA == b && n.NodeB == a
		if forward || reverse {
			have = n.Props
		}
	}
	if len(want) == 0 && have[propLastApplied] == "" {
		return nil
	}
	set, remove := diffProps(have, want)
	if len(set)+len(remove) == 0 {
		return nil
	}
	if _, err := c.Connections.ModifyNodes(ctx, a, b, api.NodeConnectionModify{
		OverrideProps: set,
		DeleteProps:   remove,
	}); err != nil {
		return fmt.Errorf("cannot update the connection between %s and %s: %w", a, b, err)
	}
	return nil
}
