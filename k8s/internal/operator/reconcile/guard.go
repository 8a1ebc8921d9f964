package reconcile

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

const (
	// guardName is the name of the policy and the binding in deploy/operator/uninstall.yaml.
	guardName      = "linstor-uninstall"
	guardFinalizer = "holdfast.storage/volumes-exist"
)

// Guard makes Kubernetes refuse to uninstall a cluster that has volumes.
//
// The finalizers are on the admission policy and not on the database: they would keep its objects, but
// in a terminating namespace, where no controller can run. A policy stays in force until it is removed.
type Guard struct {
	Common
	// Live reads without a cache, which would need the right to list all policies.
	Live client.Reader
}

// Reconcile notes at the cluster whether it has volumes, and holds or releases the policy.
func (r *Guard) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	c, err := r.active(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}
	if c == nil {
		return ctrl.Result{}, r.hold(ctx, false)
	}
	all := &corev1.PersistentVolumeList{}
	if err := r.List(ctx, all, client.UnsafeDisableDeepCopy); err != nil {
		return ctrl.Result{}, fmt.Errorf("list the persistent volumes: %w", err)
	}
	has := slices.ContainsFunc(all.Items, func(pv corev1.PersistentVolume) bool {
		return pv.Spec.CSI != nil && pv.Spec.CSI.Driver == handle.Driver
	})
	// The finalizers go before the annotation allows the operator's deletion; nothing would remove them later.
	if err := r.hold(ctx, has && c.Annotations[uninstall] != "true"); err != nil {
		return ctrl.Result{}, err
	}
	if c.Annotations[hasVolumes] != strconv.FormatBool(has) {
		err = r.annotate(ctx, c, hasVolumes, strconv.FormatBool(has))
	}
	return ctrl.Result{RequeueAfter: reapply}, err
}

func (r *Guard) hold(ctx context.Context, held bool) error {
	for _, o := range []client.Object{&admissionv1.ValidatingAdmissionPolicy{}, &admissionv1.ValidatingAdmissionPolicyBinding{}} {
		if err := r.setFinalizer(ctx, o, held); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("set the finalizer of the admission policy %s: %w", guardName, err)
		}
	}
	return nil
}

func (r *Guard) setFinalizer(ctx context.Context, o client.Object, held bool) error {
	if err := r.Live.Get(ctx, client.ObjectKey{Name: guardName}, o); err != nil {
		return err
	}
	before := o.DeepCopyObject().(client.Object)
	update := controllerutil.RemoveFinalizer
	if held {
		update = controllerutil.AddFinalizer
	}
	if !update(o, guardFinalizer) {
		return nil
	}
	return r.Patch(ctx, o, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}
