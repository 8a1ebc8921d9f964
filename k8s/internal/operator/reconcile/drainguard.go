package reconcile

import (
	"context"
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
	"github.com/holdfast-storage/holdfast/k8s/internal/operator/manifest"
)

// ensureGuard creates the drain guard of a node and its budget. It returns a waitingError until the guard runs,
// because Kubernetes evicts other pods regardless of their budget. For the same reason, an upgrade does not replace
// a guard that runs.
func (r *Drains) ensureGuard(ctx context.Context, s *v1.LinstorSatellite) error {
	budget := manifest.DrainBudget(r.Namespace, s.Name)
	key := client.ObjectKeyFromObject(budget)
	err := r.Get(ctx, key, &policyv1.PodDisruptionBudget{})
	if apierrors.IsNotFound(err) {
		err = r.createOwned(ctx, s, budget)
	}
	if err != nil {
		return fmt.Errorf("cannot create the budget of the drain guard: %w", err)
	}
	have := &corev1.Pod{}
	if err = r.Get(ctx, key, have); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("cannot get the drain guard: %w", err)
	}
	exists := err == nil
	if exists && have.Status.Phase == corev1.PodRunning && have.DeletionTimestamp == nil {
		return nil
	}
	want, err := r.desiredGuard(ctx, s)
	if err != nil {
		return err
	}
	switch {
	case !exists:
		err = r.createOwned(ctx, s, want)
	case have.Status.Phase == corev1.PodFailed, have.Status.Phase == corev1.PodSucceeded, // as after a node shutdown
		cannotPullOtherImage(have, want.Spec.Containers[0].Image):
		err = client.IgnoreNotFound(r.Delete(ctx, have, client.Preconditions{UID: &have.UID}))
	}
	if err != nil {
		return fmt.Errorf("cannot create the drain guard: %w", err)
	}
	return waitingError{"the drain guard is not running yet" + waitingCause([]corev1.Pod{*have}, labels.Everything()) +
		"; see 'kubectl -n " + key.Namespace + " describe pod " + key.Name + "'"}
}

// cannotPullOtherImage reports whether a pod is stuck on an image that has since been corrected.
func cannotPullOtherImage(p *corev1.Pod, image string) bool {
	return slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		return c.State.Waiting != nil && c.State.Waiting.Message != "" && c.Image != image
	})
}

func (r *Drains) desiredGuard(ctx context.Context, s *v1.LinstorSatellite) (*corev1.Pod, error) {
	all := &appsv1.DaemonSetList{}
	if err := r.List(ctx, all, client.InNamespace(r.Namespace)); err != nil {
		return nil, fmt.Errorf("cannot list the workloads: %w", err)
	}
	for _, d := range all.Items {
		if d.Spec.Template.Labels[manifest.NodeLabel] == nodename.Short(s.Name) {
			return manifest.DrainGuard(r.Namespace, s.Name, &d.Spec.Template.Spec), nil
		}
	}
	return nil, waitingError{"the drain guard waits for the satellite's DaemonSet"}
}

// createOwned gives an object a controlling owner, without which a drain would demand --force, and creates it.
func (r *Drains) createOwned(ctx context.Context, s *v1.LinstorSatellite, o client.Object) error {
	if err := controllerutil.SetControllerReference(s, o, r.Scheme()); err != nil {
		return err
	}
	return client.IgnoreAlreadyExists(r.Create(ctx, o))
}

// removeGuard lets a drain finish. Relaxing the budget would not do that for a guard that is not ready.
func (r *Drains) removeGuard(ctx context.Context, s *v1.LinstorSatellite) error {
	m := manifest.DrainGuardMeta(r.Namespace, s.Name)
	for _, o := range []client.Object{&corev1.Pod{}, &policyv1.PodDisruptionBudget{}} {
		err := r.Get(ctx, client.ObjectKey{Namespace: m.Namespace, Name: m.Name}, o)
		if err == nil {
			err = r.Delete(ctx, o)
		}
		if client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("cannot delete the drain guard: %w", err)
		}
	}
	return nil
}
