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

	"github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// Annotations of a LinstorCluster. The admission policy in deploy/operator/uninstall.yaml reads the first three.
const (
	// operatorNamespace names the namespace of the operator that runs the cluster.
	operatorNamespace = "holdfast.storage/namespace"
	// hasVolumes is "true" while the driver has persistent volumes.
	hasVolumes = "holdfast.storage/has-volumes"
	// uninstall is "true" if the administrator insists on uninstalling in spite of volumes.
	uninstall = "holdfast.storage/uninstall"
	// imported is the administrator's word that LINSTOR's database was taken over.
	imported = "holdfast.storage/database-imported"
)

// active is the LinstorCluster that counts, nil if there is none. Two would fight over the same objects.
func (r *Common) active(ctx context.Context) (*v1.LinstorCluster, error) {
	all := &v1.LinstorClusterList{}
	if err := r.List(ctx, all); err != nil {
		return nil, fmt.Errorf("list the LinstorClusters: %w", err)
	}
	if len(all.Items) == 0 {
		return nil, nil
	}
	return new(slices.MinFunc(all.Items, func(a, b v1.LinstorCluster) int {
		return cmp.Or(a.CreationTimestamp.Compare(b.CreationTimestamp.Time),
			cmp.Compare(b.Annotations[operatorNamespace], a.Annotations[operatorNamespace]), cmp.Compare(a.Name, b.Name))
	})), nil
}

// claim makes this operator the one that runs a cluster, or says why the cluster must not be run.
func (r *Cluster) claim(ctx context.Context, c *v1.LinstorCluster) error {
	first, err := r.active(ctx)
	if err != nil {
		return err
	}
	if first != nil && first.Name != c.Name {
		return fmt.Errorf("LinstorCluster %s exists already, and there can be only one; put the settings there and delete %s", first.Name, c.Name)
	}
	if c.Annotations[operatorNamespace] != "" {
		return nil
	}
	linstor, err := r.hasKind("internal.linstor.linbit.com", "Nodes")
	if err != nil {
		return err
	}
	if linstor && c.Spec.ExternalController == nil && c.Annotations[imported] != "true" {
		return fmt.Errorf("LINSTOR's database is in this cluster, and a new controller would know none of its volumes; import it as docs/howto/kubernetes-migration.md says, then annotate the LinstorCluster with %s=true", imported)
	}
	return r.annotate(ctx, c, operatorNamespace, r.Namespace)
}

// hasKind tells whether the API server serves a kind of objects.
func (r *Common) hasKind(group, kind string) (bool, error) {
	_, err := r.RESTMapper().RESTMapping(schema.GroupKind{Group: group, Kind: kind})
	if err != nil && !meta.IsNoMatchError(err) {
		return false, fmt.Errorf("ask whether there are objects of kind %s: %w", kind, err)
	}
	return err == nil, nil
}

func (r *Common) annotate(ctx context.Context, c *v1.LinstorCluster, key, value string) error {
	before := c.DeepCopy()
	metav1.SetMetaDataAnnotation(&c.ObjectMeta, key, value)
	if err := r.Patch(ctx, c, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("annotate LinstorCluster %s: %w", c.Name, err)
	}
	return nil
}

// whenClaimed holds a reconciler back while the cluster is not this operator's.
func (r *Common) whenClaimed(next reconcile.Reconciler) reconcile.Func {
	return func(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
		c, err := r.active(ctx)
		if err != nil {
			return ctrl.Result{}, err
		}
		if c != nil && c.Annotations[operatorNamespace] != r.Namespace {
			return ctrl.Result{RequeueAfter: soon}, nil
		}
		return next.Reconcile(ctx, req)
	}
}
