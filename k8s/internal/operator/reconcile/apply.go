// Package reconcile implements the operator's reconcilers, which bring Kubernetes and the storage cluster to
// the state that the custom resources describe.
//
// Every pass starts from the observed state and can be interrupted at any point. Volumes in use are never
// touched: replicas are removed only by the storage controller's evacuation.
package reconcile

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
)

const fieldManager = "piraeus.io/operator"

// satelliteKinds returns the kinds of objects that make up a satellite.
func satelliteKinds() []schema.GroupVersionKind {
	return []schema.GroupVersionKind{{Group: "apps", Version: "v1", Kind: "DaemonSet"}}
}

// clusterKinds returns the kinds of all objects that the operator creates, and prunes when they are no longer
// desired.
func clusterKinds() []schema.GroupVersionKind {
	return []schema.GroupVersionKind{
		{Group: "apps", Version: "v1", Kind: "Deployment"}, {Group: "apps", Version: "v1", Kind: "DaemonSet"},
		{Version: "v1", Kind: "Service"}, {Version: "v1", Kind: "ConfigMap"}, {Version: "v1", Kind: "ServiceAccount"},
		{
			Group:   "rbac.authorization.k8s.io",
			Version: "v1",
			Kind:    "ClusterRole",
		}, {Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "ClusterRoleBinding"},
		{
			Group:   "rbac.authorization.k8s.io",
			Version: "v1",
			Kind:    "Role",
		}, {Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "RoleBinding"},
		{
			Group:   "storage.k8s.io",
			Version: "v1",
			Kind:    "CSIDriver",
		}, {Group: "networking.k8s.io", Version: "v1", Kind: "NetworkPolicy"},
		{Group: "policy", Version: "v1", Kind: "PodDisruptionBudget"},
	}
}

// optionalKinds returns the kinds that the operator also creates and prunes, but whose CRDs are not installed
// in every cluster.
func optionalKinds() []schema.GroupVersionKind {
	return []schema.GroupVersionKind{{
		Group:   "cert-manager.io",
		Version: "v1",
		Kind:    "Certificate",
	}, {Group: "cilium.io", Version: "v2", Kind: "CiliumNetworkPolicy"}}
}

// reapplyInterval is how long applied objects are assumed to be unchanged, unless a workload has changed.
const reapplyInterval = 10 * time.Minute

type appliedState struct {
	hash [sha256.Size]byte
	at   time.Time
}

// applyIfChanged calls applyAndPrune if the desired objects or the owner's workloads have changed, so that an idle
// cluster puts no load on the API server.
func (r *Common) applyIfChanged(
	ctx context.Context, owner client.Object, instance string, kinds []schema.GroupVersionKind,
	want []*unstructured.Unstructured,
) error {
	if r.applied == nil {
		return r.applyAndPrune(ctx, owner, instance, kinds, want)
	}
	hash, err := r.desiredStateHash(ctx, owner, want)
	if err != nil {
		return err
	}
	if last, ok := r.applied.Load(owner.GetName()); ok {
		if last := last.(appliedState); last.hash == hash && time.Since(last.at) < reapplyInterval {
			return nil
		}
	}
	r.applied.Delete(owner.GetName())
	if err := r.applyAndPrune(ctx, owner, instance, kinds, want); err != nil {
		return err
	}
	r.applied.Store(owner.GetName(), appliedState{hash, time.Now()})
	return nil
}

// desiredStateHash hashes the desired objects and the generations of the owner's workloads, which the
// operator watches.
func (r *Common) desiredStateHash(
	ctx context.Context, owner client.Object, want []*unstructured.Unstructured,
) (sum [sha256.Size]byte, err error) {
	generations := map[types.UID]int64{}
	for _, kind := range []string{"DeploymentList", "DaemonSetList"} {
		list := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: kind}}
		if err := r.List(ctx, list, client.InNamespace(r.Namespace)); err != nil {
			return sum, fmt.Errorf("cannot list the workloads: %w", err)
		}
		for _, o := range list.Items {
			if metav1.IsControlledBy(&o, owner) {
				generations[o.UID] = o.Generation
			}
		}
	}
	data, err := json.Marshal([]any{owner.GetUID(), generations, want})
	return sha256.Sum256(data), err
}

// applyOne applies an object. Selectors are immutable, so a workload of the same owner that has a different
// selector, as left by the Piraeus operator, is deleted and recreated.
func (r *Common) applyOne(ctx context.Context, owner client.Object, u *unstructured.Unstructured) error {
	apply := func() error {
		return r.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner(fieldManager),
			client.ForceOwnership)
	}
	err := apply()
	if !isImmutableSelectorError(err) {
		return err
	}
	old := u.DeepCopy()
	if r.Get(ctx, client.ObjectKeyFromObject(u), old) != nil || !isOwnedBy(old, owner) {
		return err
	}
	if err := r.Delete(ctx, old, client.PropagationPolicy(metav1.DeletePropagationBackground)); err != nil {
		return err
	}
	return apply()
}

func isImmutableSelectorError(err error) bool {
	statusErr, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || statusErr.ErrStatus.Details == nil {
		return false
	}
	causes := statusErr.ErrStatus.Details.Causes
	return len(causes) == 1 && causes[0].Field == "spec.selector" && strings.Contains(causes[0].Message, "immutable")
}

// applyWithoutPruning applies the objects of an owner without pruning.
func (r *Common) applyWithoutPruning(
	ctx context.Context, owner client.Object, want []*unstructured.Unstructured,
) error {
	for _, u := range want {
		if err := controllerutil.SetControllerReference(owner, u, r.Scheme()); err != nil {
			return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
		}
		if err := r.applyOne(ctx, owner, u); err != nil {
			return fmt.Errorf("cannot apply %s %s: %w", u.GetKind(), u.GetName(), err)
		}
	}
	return nil
}

// applyAndPrune applies the desired objects of an owner, and prunes its other objects of the given kinds.
func (r *Common) applyAndPrune(
	ctx context.Context, owner client.Object, instance string, kinds []schema.GroupVersionKind,
	want []*unstructured.Unstructured,
) error {
	desired := map[string]bool{}
	id := func(u *unstructured.Unstructured) string {
		return u.GetKind() + "/" + u.GetNamespace() + "/" + u.GetName()
	}
	if err := r.applyWithoutPruning(ctx, owner, want); err != nil {
		return err
	}
	for _, u := range want {
		desired[id(u)] = true
	}
	for _, kind := range slices.Concat(kinds, optionalKinds()) {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		opts := client.ListOptions{Namespace: r.Namespace}
		if isClusterScoped(kind) {
			opts.Namespace = ""
		}
		client.MatchingLabels{
			"app.kubernetes.io/managed-by": "piraeus-operator",
			"app.kubernetes.io/instance":   instance,
		}.ApplyToList(&opts)
		if err := r.List(ctx, list, &opts); err != nil && !meta.IsNoMatchError(err) {
			return fmt.Errorf("cannot list %s objects: %w", kind.Kind, err)
		}
		for _, u := range list.Items {
			if desired[id(&u)] || !isOwnedBy(&u, owner) {
				continue
			}
			if err := r.Delete(ctx, &u, client.PropagationPolicy("Background")); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("cannot prune %s %s: %w", u.GetKind(), u.GetName(), err)
			}
		}
	}
	return nil
}

// isClusterScoped reports whether one of the operator's kinds has no namespace.
func isClusterScoped(k schema.GroupVersionKind) bool {
	return k.Kind == "ClusterRole" || k.Kind == "ClusterRoleBinding" || k.Kind == "CSIDriver"
}

func isOwnedBy(u *unstructured.Unstructured, owner client.Object) bool {
	for _, ref := range u.GetOwnerReferences() {
		if ref.UID == owner.GetUID() {
			return true
		}
	}
	return false
}
