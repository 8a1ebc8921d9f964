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
	policyv1 "k8s.io/api/policy/v1"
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

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
)

// Setup registers all reconcilers with the manager.
func Setup(m ctrl.Manager, c Common) error {
	c.applied = &sync.Map{}
	// Ignore status updates, which the reconcilers write themselves.
	specChanged := builder.WithPredicates(predicate.GenerationChangedPredicate{})
	cluster := newController(m).
		For(&v1.LinstorCluster{},
			builder.WithPredicates(predicate.Or[client.Object](predicate.GenerationChangedPredicate{},
				predicate.AnnotationChangedPredicate{}))).
		// Status updates of workloads are not ignored, because the cluster's conditions reflect them.
		Owns(&appsv1.Deployment{}).Watches(&appsv1.DaemonSet{}, enqueueClusters(c.Client)).
		Owns(&v1.LinstorSatellite{}, specChanged).
		Watches(&corev1.Node{}, enqueueClusters(c.Client), builder.WithPredicates(nodeChanged())).
		Watches(&v1.LinstorSatelliteConfiguration{}, enqueueClusters(c.Client), specChanged).
		Watches(&storagev1.StorageClass{}, enqueueClusters(c.Client))
	snapshots, err := c.hasKind(snapshotClass().Group, snapshotClass().Kind)
	if err != nil {
		return err
	}
	if snapshots { // a kind installed later is picked up by the periodic resync
		classes := &metav1.PartialObjectMetadata{}
		classes.SetGroupVersionKind(snapshotClass())
		cluster = cluster.WatchesMetadata(classes, enqueueClusters(c.Client))
	}
	if err := cluster.Complete(&Cluster{Common: c}); err != nil {
		return fmt.Errorf("cannot watch clusters: %w", err)
	}
	if err := setUpSatellites(m, c); err != nil {
		return fmt.Errorf("cannot watch satellites: %w", err)
	}
	if err := newController(m).For(&v1.LinstorNodeConnection{}, specChanged).
		Complete(c.whenOwned(&Connections{c})); err != nil {
		return fmt.Errorf("cannot watch node connections: %w", err)
	}
	err = newController(m).Named("shares").
		For(&corev1.PersistentVolume{}, builder.WithPredicates(predicate.NewPredicateFuncs(IsShared))).
		Owns(&appsv1.Deployment{}, builder.OnlyMetadata).
		Watches(&v1.LinstorCluster{}, enqueueSharedVolumes(c.Client), specChanged).
		Complete(c.whenOwned(&Shares{Common: c, APIReader: m.GetAPIReader()}))
	if err != nil {
		return fmt.Errorf("cannot watch shared volumes: %w", err)
	}
	err = newController(m).Named("volumes").For(&v1.LinstorCluster{}).
		Watches(&corev1.PersistentVolume{}, enqueueClusters(c.Client)).
		Complete(c.whenOwned(&UninstallGuard{Common: c, APIReader: m.GetAPIReader()}))
	if err != nil {
		return fmt.Errorf("cannot watch persistent volumes: %w", err)
	}
	return nil
}

func setUpSatellites(m ctrl.Manager, c Common) error {
	specChanged := builder.WithPredicates(predicate.GenerationChangedPredicate{})
	err := newController(m).For(&v1.LinstorSatellite{}, specChanged).
		Owns(&appsv1.DaemonSet{}, specChanged, builder.OnlyMetadata).
		Watches(&corev1.Pod{}, enqueueSatellite(c.Client, manifest.NodeLabel)).
		Watches(&corev1.Node{}, &handler.EnqueueRequestForObject{}, builder.WithPredicates(nodeChanged())).
		Complete(c.whenOwned(&Satellite{c}))
	if err != nil {
		return err
	}
	// The status of a satellite reports whether its node has storage.
	return newController(m).Named("drains").For(&v1.LinstorSatellite{}).
		Owns(&policyv1.PodDisruptionBudget{}, specChanged).
		Watches(&corev1.Pod{}, enqueueSatellite(c.Client, manifest.DrainGuardNodeLabel)).
		Watches(&corev1.Node{}, &handler.EnqueueRequestForObject{}, builder.WithPredicates(nodeChanged())).
		Complete(c.whenOwned(newDrains(c)))
}

// enqueueSatellite enqueues the satellite whose short name an object has in a label.
func enqueueSatellite(c client.Client, label string) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, o client.Object) []reconcile.Request {
		short, all := o.GetLabels()[label], &v1.LinstorSatelliteList{}
		if short == "" || c.List(ctx, all, client.UnsafeDisableDeepCopy) != nil {
			return nil // the periodic resync triggers a pass
		}
		for i := range all.Items {
			if name := all.Items[i].Name; nodename.Short(name) == short {
				return []reconcile.Request{{NamespacedName: types.NamespacedName{Name: name}}}
			}
		}
		return nil
	})
}

// enqueueSharedVolumes enqueues every shared volume, because the cluster's settings determine how they are
// exported.
func enqueueSharedVolumes(c client.Client) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) (out []reconcile.Request) {
		all := &corev1.PersistentVolumeList{}
		if err := c.List(ctx, all); err != nil {
			return nil // the next change triggers a pass
		}
		for i := range all.Items {
			if IsShared(&all.Items[i]) {
				out = append(out, reconcile.Request{NamespacedName: types.NamespacedName{Name: all.Items[i].Name}})
			}
		}
		return out
	})
}

// enqueueClusters enqueues every cluster.
func enqueueClusters(c client.Client) handler.EventHandler {
	return handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) []reconcile.Request {
		all := &v1.LinstorClusterList{}
		if err := c.List(ctx, all); err != nil {
			return nil // the periodic resync triggers a pass
		}
		var out []reconcile.Request
		for _, i := range all.Items {
			out = append(out, reconcile.Request{NamespacedName: types.NamespacedName{Name: i.Name}})
		}
		return out
	})
}

// nodeChanged passes only the node updates that affect where satellites run or which addresses may reach the
// NFS servers. Nodes update their status every few seconds.
func nodeChanged() predicate.Predicate {
	return predicate.Funcs{UpdateFunc: func(e event.UpdateEvent) bool {
		a, b := e.ObjectOld.(*corev1.Node), e.ObjectNew.(*corev1.Node)
		sameMetadata := maps.Equal(a.Labels, b.Labels) && maps.Equal(a.Annotations, b.Annotations)
		sameNetwork := slices.Equal(a.Status.Addresses, b.Status.Addresses) &&
			slices.Equal(a.Spec.PodCIDRs, b.Spec.PodCIDRs)
		return !sameMetadata || !sameNetwork || a.Spec.Unschedulable != b.Spec.Unschedulable ||
			!slices.EqualFunc(a.Spec.Taints, b.Spec.Taints, func(x, y corev1.Taint) bool {
				return equality.Semantic.DeepEqual(x, y)
			})
	}}
}

// newController returns a controller builder with a limited error backoff. The default backoff grows to a
// quarter of an hour, which would delay recovery after a long outage of the API server or the storage
// controller.
func newController(m ctrl.Manager) *builder.Builder {
	limiter := workqueue.NewTypedItemExponentialFailureRateLimiter[reconcile.Request](100*time.Millisecond,
		resyncInterval/2)
	return ctrl.NewControllerManagedBy(m).WithOptions(controller.Options{RateLimiter: limiter})
}
