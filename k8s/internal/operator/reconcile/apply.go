// Package reconcile keeps Kubernetes and the storage cluster as the objects of users say.
//
// Every pass begins with what is there and may be broken off anywhere. Volumes in use are
// never touched: replicas go only by the storage controller's own evacuation.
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

const manager = "piraeus.io/operator"

// forSatellites are the kinds of objects that a satellite consists of.
func forSatellites() []schema.GroupVersionKind {
	return []schema.GroupVersionKind{{Group: "apps", Version: "v1", Kind: "DaemonSet"}}
}

// forClusters are the kinds of all objects that the operator makes, and removes again when
// they are no longer wanted.
func forClusters() []schema.GroupVersionKind {
	return []schema.GroupVersionKind{
		{Group: "apps", Version: "v1", Kind: "Deployment"}, {Group: "apps", Version: "v1", Kind: "DaemonSet"},
		{Version: "v1", Kind: "Service"}, {Version: "v1", Kind: "ConfigMap"}, {Version: "v1", Kind: "ServiceAccount"},
		{Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "ClusterRole"}, {Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "ClusterRoleBinding"},
		{Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "Role"}, {Group: "rbac.authorization.k8s.io", Version: "v1", Kind: "RoleBinding"},
		{Group: "storage.k8s.io", Version: "v1", Kind: "CSIDriver"}, {Group: "networking.k8s.io", Version: "v1", Kind: "NetworkPolicy"},
		{Group: "policy", Version: "v1", Kind: "PodDisruptionBudget"},
	}
}

// optionalKinds are made and removed likewise, but not every cluster has them.
func optionalKinds() []schema.GroupVersionKind {
	return []schema.GroupVersionKind{{Group: "cert-manager.io", Version: "v1", Kind: "Certificate"}, {Group: "cilium.io", Version: "v2", Kind: "CiliumNetworkPolicy"}}
}

// reapply is how long objects are taken to be as they were applied, unless a workload has changed.
const reapply = 10 * time.Minute

type appliedState struct {
	fingerprint [sha256.Size]byte
	at          time.Time
}

// keep is applyAll, unless neither the wanted objects nor the owner's workloads have changed: an idle
// cluster leaves the API server alone.
func (r *Common) keep(ctx context.Context, owner client.Object, instance string, kinds []schema.GroupVersionKind, want []*unstructured.Unstructured) error {
	if r.applied == nil {
		return r.applyAll(ctx, owner, instance, kinds, want)
	}
	fingerprint, err := r.fingerprint(ctx, owner, want)
	if err != nil {
		return err
	}
	if last, ok := r.applied.Load(owner.GetName()); ok {
		if last := last.(appliedState); last.fingerprint == fingerprint && time.Since(last.at) < reapply {
			return nil
		}
	}
	r.applied.Delete(owner.GetName())
	if err := r.applyAll(ctx, owner, instance, kinds, want); err != nil {
		return err
	}
	r.applied.Store(owner.GetName(), appliedState{fingerprint, time.Now()})
	return nil
}

// fingerprint covers the wanted objects and the generations of the owner's workloads, which are watched.
func (r *Common) fingerprint(ctx context.Context, owner client.Object, want []*unstructured.Unstructured) (sum [sha256.Size]byte, err error) {
	generations := map[types.UID]int64{}
	for _, kind := range []string{"DeploymentList", "DaemonSetList"} {
		list := &metav1.PartialObjectMetadataList{TypeMeta: metav1.TypeMeta{APIVersion: "apps/v1", Kind: kind}}
		if err := r.List(ctx, list, client.InNamespace(r.Namespace)); err != nil {
			return sum, fmt.Errorf("list the workloads: %w", err)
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

// applyOne applies an object. A workload of the same owner with a different selector, as the piraeus
// operator leaves it, is replaced: selectors cannot be changed.
func (r *Common) applyOne(ctx context.Context, owner client.Object, u *unstructured.Unstructured) error {
	apply := func() error {
		return r.Apply(ctx, client.ApplyConfigurationFromUnstructured(u), client.FieldOwner(manager), client.ForceOwnership)
	}
	err := apply()
	if !onlySelectorRefused(err) {
		return err
	}
	old := u.DeepCopy()
	if r.Get(ctx, client.ObjectKeyFromObject(u), old) != nil || !owned(old, owner) {
		return err
	}
	if err := r.Delete(ctx, old, client.PropagationPolicy(metav1.DeletePropagationBackground)); err != nil {
		return err
	}
	return apply()
}

func onlySelectorRefused(err error) bool {
	refusal, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok || refusal.ErrStatus.Details == nil {
		return false
	}
	causes := refusal.ErrStatus.Details.Causes
	return len(causes) == 1 && causes[0].Field == "spec.selector" && strings.Contains(causes[0].Message, "immutable")
}

// applyEach applies objects of an owner, and removes nothing.
func (r *Common) applyEach(ctx context.Context, owner client.Object, want []*unstructured.Unstructured) error {
	for _, u := range want {
		if err := controllerutil.SetControllerReference(owner, u, r.Scheme()); err != nil {
			return fmt.Errorf("%s %s: %w", u.GetKind(), u.GetName(), err)
		}
		if err := r.applyOne(ctx, owner, u); err != nil {
			return fmt.Errorf("apply %s %s: %w", u.GetKind(), u.GetName(), err)
		}
	}
	return nil
}

// applyAll makes the objects of an owner as they are wanted, and removes the others of these
// kinds that it owns.
func (r *Common) applyAll(ctx context.Context, owner client.Object, instance string, kinds []schema.GroupVersionKind, want []*unstructured.Unstructured) error {
	keep := map[string]bool{}
	id := func(u *unstructured.Unstructured) string {
		return u.GetKind() + "/" + u.GetNamespace() + "/" + u.GetName()
	}
	if err := r.applyEach(ctx, owner, want); err != nil {
		return err
	}
	for _, u := range want {
		keep[id(u)] = true
	}
	for _, kind := range slices.Concat(kinds, optionalKinds()) {
		list := &unstructured.UnstructuredList{}
		list.SetGroupVersionKind(kind)
		where := client.ListOptions{Namespace: r.Namespace}
		if global(kind) {
			where.Namespace = ""
		}
		client.MatchingLabels{"app.kubernetes.io/managed-by": "piraeus-operator", "app.kubernetes.io/instance": instance}.ApplyToList(&where)
		if err := r.List(ctx, list, &where); err != nil && !meta.IsNoMatchError(err) {
			return fmt.Errorf("list %s objects: %w", kind.Kind, err)
		}
		for _, u := range list.Items {
			if keep[id(&u)] || !owned(&u, owner) {
				continue
			}
			if err := r.Delete(ctx, &u, client.PropagationPolicy("Background")); client.IgnoreNotFound(err) != nil {
				return fmt.Errorf("remove %s %s, which is no longer wanted: %w", u.GetKind(), u.GetName(), err)
			}
		}
	}
	return nil
}

// global tells which of these kinds are in no namespace.
func global(k schema.GroupVersionKind) bool {
	return k.Kind == "ClusterRole" || k.Kind == "ClusterRoleBinding" || k.Kind == "CSIDriver"
}

func owned(u *unstructured.Unstructured, by client.Object) bool {
	for _, ref := range u.GetOwnerReferences() {
		if ref.UID == by.GetUID() {
			return true
		}
	}
	return false
}
