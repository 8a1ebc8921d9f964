package reconcile

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/plan"
)

const (
	// guardName is the name of the policy and the binding in deploy/operator/uninstall.yaml.
	guardName      = "linstor-uninstall"
	guardFinalizer = "holdfast.storage/volumes-exist"
	// onlyTrash is the value of hasVolumesAnnotation while the trash has the only volumes.
	onlyTrash = "trash"
	// trashInterval is how often the trash is checked then, because a purge causes no event.
	trashInterval = 10 * time.Second
)

// UninstallGuard makes Kubernetes refuse to uninstall a cluster that has volumes. An admission policy rejects
// the deletions, and UninstallGuard keeps that policy in place with finalizers.
//
// Finalizers on the database would not be enough. They would preserve its objects, but the namespace would be
// terminating, and no controller could run in it. An admission policy, in contrast, stays in force while its
// finalizer delays its deletion.
type UninstallGuard struct {
	Common
	// APIReader is an uncached reader. A cache would need permission to list all policies.
	APIReader client.Reader
}

// Reconcile records on the cluster whether it has volumes, and adds or removes the finalizers of the policy.
func (r *UninstallGuard) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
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
	state, again := strconv.FormatBool(volumesExist), reapplyInterval
	if !volumesExist && r.hasTrash(ctx, c) {
		state, again = onlyTrash, trashInterval
	}
	// Update the finalizers first. Once hasVolumesAnnotation is "false", the operator can be deleted, and
	// nothing would remove the finalizers afterward.
	if err := r.protectPolicy(ctx, state != "false" && c.Annotations[uninstallAnnotation] != "true"); err != nil {
		return ctrl.Result{}, err
	}
	if c.Annotations[hasVolumesAnnotation] != state {
		err = r.annotate(ctx, c, hasVolumesAnnotation, state)
	}
	return ctrl.Result{RequeueAfter: again}, err
}

// hasTrash reports whether deleted volumes may remain on the disks, where nothing would purge them after the
// uninstallation. An external controller stays, and so does its trash.
func (r *UninstallGuard) hasTrash(ctx context.Context, c *v1.LinstorCluster) bool {
	if c.Spec.ExternalController != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, trashInterval)
	defer cancel()
	if s, err := r.connect(ctx, plan.ClusterRef(c)); err == nil {
		defer s.Close()
		if entries, err := s.Trash.List(ctx); err == nil {
			return len(entries) > 0
		}
	}
	before := c.Annotations[hasVolumesAnnotation]
	return before == "true" || before == onlyTrash
}

func (r *UninstallGuard) protectPolicy(ctx context.Context, protect bool) error {
	for _, o := range []client.Object{&admissionv1.ValidatingAdmissionPolicy{},
		&admissionv1.ValidatingAdmissionPolicyBinding{}} {
		if err := r.setFinalizer(ctx, o, protect); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("cannot set the finalizer of the admission policy %s: %w", guardName, err)
		}
	}
	return nil
}

func (r *UninstallGuard) setFinalizer(ctx context.Context, o client.Object, protect bool) error {
	if err := r.APIReader.Get(ctx, client.ObjectKey{Name: guardName}, o); err != nil {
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
