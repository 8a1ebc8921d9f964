package reconcile

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/event"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
)

// Setup has the manager run all reconcilers.
func Setup(m ctrl.Manager, c Common) error {
	c.applied = &sync.Map{}
	// Status is what the reconcilers write themselves.
	spec := builder.WithPredicates(predicate.GenerationChangedPredicate{})
	cluster := newController(m).For(&v1.LinstorCluster{}, builder.WithPredicates(predicate.Or[client.Object](predicate.GenerationChangedPredicate{}, predicate.AnnotationChangedPredicate{}))).
		Owns(&appsv1.Deployment{}).Watches(&appsv1.DaemonSet{}, clusters(c.Client)). // their status is in the conditions
		Owns(&v1.LinstorSatellite{}, spec).
		Watches(&corev1.Node{}, clusters(c.Client), builder.WithPredicates(placement())).
		Watches(&v1.LinstorSatelliteConfiguration{}, clusters(c.Client), spec).
		Watches(&storagev1.StorageClass{}, clusters(c.Client))
	snapshots, err := c.hasKind(snapshotClass().Group, snapshotClass().Kind)
	if err != nil {
		return err
	}
	if snapshots { // a kind that is defined later is seen by the pass of every minute
		classes := &metav1.PartialObjectMetadata{}
		classes.SetGroupVersionKind(snapshotClass())
		cluster = cluster.WatchesMetadata(classes, clusters(c.Client))
	}
	if err := cluster.Complete(&Cluster{Common: c}); err != nil {
		return fmt.Errorf("watch clusters: %w", err)
	}
	node := handler.EnqueueRequestsFromMapFunc(func(_ context.Context, o client.Object) []reconcile.Request {
		if o.GetLabels()[manifest.NodeLabel] == "" {
			return nil
		}
		return []reconcile.Request{{NamespacedName: types.NamespacedName{Name: o.GetLabels()[manifest.NodeLabel]}}}
	})
	err = newController(m).For(&v1.LinstorSatellite{}, spec).Owns(&appsv1.DaemonSet{}, spec, builder.OnlyMetadata).
		Watches(&corev1.Pod{}, node).
		Watches(&corev1.Node{}, &handler.EnqueueRequestForObject{}, builder.WithPredicates(placement())).
		Complete(c.whenClaimed(&Satellite{c}))
	if err != nil {
		return fmt.Errorf("watch satellites: %w", err)
	}
	if err := newController(m).For(&v1.LinstorNodeConnection{}, spec).Complete(c.whenClaimed(&Connections{c})); err != nil {
		return fmt.Errorf("watch node connections: %w", err)
	}
	err = newController(m).Named("shares").For(&corev1.PersistentVolume{}, builder.WithPredicates(predicate.NewPredicateFuncs(Shared))).
		Owns(&appsv1.Deployment{}, builder.OnlyMetadata).
		Watches(&v1.LinstorCluster{}, shares(c.Client), spec).
		Complete(c.whenClaimed(&Shares{Common: c, Live: m.GetAPIReader()}))
	if err != nil {
		return fmt.Errorf("watch shared volumes: %w", err)
	}
	err = newController(m).Named("volumes").For(&v1.LinstorCluster{}).Watches(&corev1.PersistentVolume{}, clusters(c.Client)).
		Complete(c.whenClaimed(&Guard{Common: c, Live: m.GetAPIReader()}))
	if err != nil {
		return fmt.Errorf("watch persistent volumes: %w", err)
	}
	return nil
}

// shares asks for a pass over every shared volume: the cluster says how they are served.
func shares(c client.Client) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) (out []reconcile.Request) {
		all := &corev1.PersistentVolumeList{}
		if err := c.List(ctx, all); err != nil {
			return nil // the next change brings a pass
		}
		for i := range all.Items {
			if Shared(&all.Items[i]) {
				out = append(out, reconcile.Request{NamespacedName: types.NamespacedName{Name: all.Items[i].Name}})
			}
		}
		return out
	})
}

// clusters asks for a pass over every cluster.
func clusters(c client.Client) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) []reconcile.Request {
		all := &v1.LinstorClusterList{}
		if err := c.List(ctx, all); err != nil {
			return nil // the next pass comes by itself
		}
		var out []reconcile.Request
		for _, i := range all.Items {
			out = append(out, reconcile.Request{NamespacedName: types.NamespacedName{Name: i.Name}})
		}
		return out
	})
}

// placement passes on what decides where satellites are and who reaches the NFS servers: nodes
// report themselves every few seconds.
func placement() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		a, b := e.ObjectOld.(*corev1.Node), e.ObjectNew.(*corev1.Node)
		return !maps.Equal(a.Labels, b.Labels) || !maps.Equal(a.Annotations, b.Annotations) ||
			!slices.Equal(a.Status.Addresses, b.Status.Addresses) || !slices.Equal(a.Spec.PodCIDRs, b.Spec.PodCIDRs) ||
			!slices.EqualFunc(a.Spec.Taints, b.Spec.Taints, func(x, y corev1.Taint) bool { return equality.Semantic.DeepEqual(x, y) })
	}}
}

// newController limits the pause after errors, which by default grows to a quarter of an hour: work
// goes on soon after a long outage of the API server or the storage controller.
func newController(m ctrl.Manager) *builder.Builder {
	limiter := workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](100*time.Millisecond, again/2)
	return ctrl.NewControllerManagedBy(m).WithOptions(controller.Options{RateLimiter: limiter})
}
