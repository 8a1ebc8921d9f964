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
// The finalizers are on the admission policy and not on the database. On the database they would preserve its
// objects, but in a terminating namespace, where no controller can run. A policy stays in force until it is
// removed.
type Guard struct {
	Common
	// Live is an uncached reader. A cache would need permission to list all policies.
	Live client.Reader
}

// Reconcile records on the cluster whether it has volumes, and adds or removes the finalizers of the policy.
func (r *Guard) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	c, err := r.activeCluster(ctx)
	if err != nil {
		return ctrl.Result{}, err
	}
	if c == nil {
		return ctrl.Result{}, r.protectPolicy(ctx, false)
	}
	all := &corev1.PersistentVolumeList{}
	if err := r.List(ctx, all, client.UnsafeDisableDeepCopy); err != nil {
		return ctrl.Result{}, fmt.Errorf("cannot list the persistent volumes: %w", err)
	}
	volumesExist := slices.ContainsFunc(all.Items, func(pv corev1.PersistentVolume) bool {
		return pv.Spec.CSI != nil && pv.Spec.CSI.Driver == handle.Driver
	})
	// Remove the finalizers before the annotation allows the operator to be deleted, because nothing would
	// remove them afterwards.
	if err := r.protectPolicy(ctx, volumesExist && c.Annotations[uninstallAnnotation] != "true"); err != nil {
		return ctrl.Result{}, err
	}
	if c.Annotations[hasVolumesAnnotation] != strconv.FormatBool(volumesExist) {
		err = r.annotate(ctx, c, hasVolumesAnnotation, strconv.FormatBool(volumesExist))
	}
	return ctrl.Result{RequeueAfter: reapplyInterval}, err
}

func (r *Guard) protectPolicy(ctx context.Context, protect bool) error {
	for _, o := range []client.Object{&admissionv1.ValidatingAdmissionPolicy{},
		&admissionv1.ValidatingAdmissionPolicyBinding{}} {
		if err := r.setFinalizer(ctx, o, protect); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("cannot set the finalizer of the admission policy %s: %w", guardName, err)
		}
	}
	return nil
}

func (r *Guard) setFinalizer(ctx context.Context, o client.Object, protect bool) error {
	if err := r.Live.Get(ctx, client.ObjectKey{Name: guardName}, o); err != nil {
		return err
	}
	before := o.DeepCopyObject().(client.Object)
	update := controllerutil.RemoveFinalizer
	if protect {
		update = controllerutil.AddFinalizer
	}
	if !update(o, guardFinalizer) {
		return nil
	}
	return r.Patch(ctx, o, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}
