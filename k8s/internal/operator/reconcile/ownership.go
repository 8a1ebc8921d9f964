package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// Annotations of a LinstorCluster. The admission policy in deploy/operator/uninstall.yaml reads the first three.
const (
	// namespaceAnnotation holds the namespace of the operator that manages the cluster.
	namespaceAnnotation = "holdfast.storage/namespace"
	// hasVolumesAnnotation is "true" while the driver has persistent volumes; see also onlyTrash.
	hasVolumesAnnotation = "holdfast.storage/has-volumes"
	// uninstallAnnotation is "true" if the administrator wants to uninstall even though volumes exist.
	uninstallAnnotation = "holdfast.storage/uninstall"
	// importedAnnotation is the administrator's confirmation that LINSTOR's database has been imported.
	importedAnnotation = "holdfast.storage/database-imported"
)

// activeCluster returns the oldest LinstorCluster, or nil if there is none. Only one may be active, because
// two would compete for the same objects.
func (r *Common) activeCluster(ctx context.Context) (*v1.LinstorCluster, error) {
	all := &v1.LinstorClusterList{}
	if err := r.List(ctx, all); err != nil {
		return nil, fmt.Errorf("cannot list the LinstorClusters: %w", err)
	}
	if len(all.Items) == 0 {
		return nil, nil
	}
	return new(slices.MinFunc(all.Items, func(a, b v1.LinstorCluster) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time),
			cmp.Compare(b.Annotations[namespaceAnnotation], a.Annotations[namespaceAnnotation]),
			cmp.Compare(a.Name, b.Name))
	})), nil
}

// takeOwnership makes this operator the manager of a cluster, or returns an error that explains why the
// cluster must not be managed.
func (r *Cluster) takeOwnership(ctx context.Context, c *v1.LinstorCluster) error {
	first, err := r.activeCluster(ctx)
	if err != nil {
		return err
	}
	if first != nil && first.Name != c.Name {
		return fmt.Errorf("LinstorCluster %s already exists, and only one is allowed; "+
			"move the settings there and delete %s", first.Name, c.Name)
	}
	if c.Annotations[namespaceAnnotation] != "" {
		return nil
	}
	hasLinstorDB, err := r.hasKind("internal.linstor.linbit.com", "Nodes")
	if err != nil {
		return err
	}
	if hasLinstorDB && c.Spec.ExternalController == nil && c.Annotations[importedAnnotation] != "true" {
		return fmt.Errorf("this cluster has a LINSTOR database, and a new controller would know none of its volumes; "+
			"import it as described in docs/howto/kubernetes-migration.md, "+
			"then annotate the LinstorCluster with %s=true", importedAnnotation)
	}
	return r.annotate(ctx, c, namespaceAnnotation, r.Namespace)
}

// hasKind reports whether the API server serves a kind.
func (r *Common) hasKind(group, kind string) (bool, error) {
	_, err := r.RESTMapper().RESTMapping(schema.GroupKind{Group: group, Kind: kind})
	if err != nil && !meta.IsNoMatchError(err) {
		return false, fmt.Errorf("cannot check whether the kind %s exists: %w", kind, err)
	}
	return err == nil, nil
}

func (r *Common) annotate(ctx context.Context, c *v1.LinstorCluster, key, value string) error {
	before := c.DeepCopy()
	metav1.SetMetaDataAnnotation(&c.ObjectMeta, key, value)
	if err := r.Patch(ctx, c, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("cannot annotate LinstorCluster %s: %w", c.Name, err)
	}
	return nil
}

// whenOwned wraps a reconciler so that it does not run until this operator has taken ownership of the
// cluster.
func (r *Common) whenOwned(next reconcile.Reconciler) reconcile.Func {
	return func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		c, err := r.activeCluster(ctx)
		if err != nil {
			return ctrl.Result{}, err
		}
		if c != nil && c.Annotations[namespaceAnnotation] != r.Namespace {
			return ctrl.Result{RequeueAfter: pollInterval}, nil
		}
		return next.Reconcile(ctx, req)
	}
}
