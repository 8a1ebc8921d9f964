package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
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
	// These are the values of hasVolumesAnnotation while the disks have data, but no persistent volume is left.
	onlySnapshots = "snapshots"
	onlyTrash     = "trash"
	// leftoverInterval is how often that data is checked, because its deletion causes no event.
	leftoverInterval = 10 * time.Second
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
	state, again := "true", reapplyInterval
	if !volumesExist {
		state = r.leftovers(ctx, c)
	}
	if state == onlySnapshots || state == onlyTrash {
		again = leftoverInterval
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

// leftovers returns the value of hasVolumesAnnotation for a cluster without persistent volumes. Nothing would delete
// snapshots or purge the trash after the uninstallation. An external controller stays, and so does its data.
func (r *UninstallGuard) leftovers(ctx context.Context, c *v1.LinstorCluster) string {
	if c.Spec.ExternalController != nil {
		return "false"
	}
	ctx, cancel := context.WithTimeout(ctx, leftoverInterval)
	defer cancel()
	unknown := cmp.Or(c.Annotations[hasVolumesAnnotation], "false")
	if unknown == "true" {
		unknown = onlyTrash
	}
	s, err := r.connect(ctx, plan.ClusterRef(c))
	if err != nil {
		return unknown
	}
	defer s.Close()
	snapshots, snapshotErr := s.Snapshots.View(ctx)
	entries, err := s.Trash.List(ctx)
	switch {
	case err != nil, snapshotErr != nil:
		return unknown
	case len(snapshots) > 0:
		return onlySnapshots
	case len(entries) > 0:
		return onlyTrash
	}
	return "false"
}

// protectPolicy adds or removes the finalizers. The API server lets the operator change the binding only while the
// policy exists, so the binding is protected last and released first.
func (r *UninstallGuard) protectPolicy(ctx context.Context, protect bool) error {
	objects := []client.Object{&admissionv1.ValidatingAdmissionPolicy{},
		&admissionv1.ValidatingAdmissionPolicyBinding{}}
	if !protect {
		slices.Reverse(objects)
	}
	for _, o := range objects {
		err := r.setFinalizer(ctx, o, protect)
		if protect && apierrors.IsNotFound(err) {
			return nil
		}
		if client.IgnoreNotFound(err) != nil {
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
