// Package plan holds the operator's decisions: which nodes run satellites, how they are configured, and when
// a node may be evacuated, removed or upgraded.
//
// The package performs no I/O.
package plan

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// IsEligible reports whether a node should run a satellite: it must match the cluster's selectors and have no
// taint that the satellite does not tolerate. A NoSchedule taint does not remove an existing satellite,
// because the node's data might then have to move. Only a NoExecute taint does.
func IsEligible(c *v1.LinstorClusterSpec, n *corev1.Node, hasSatellite bool) (bool, error) {
	ok, err := matchesNode(c.NodeSelector, c.NodeAffinity, n)
	if err != nil || !ok {
		return false, err
	}
	tolerations := append(defaultTolerations(), c.Tolerations...)
	return !slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool {
		excludesNode := t.Effect == corev1.TaintEffectNoExecute ||
			(t.Effect == corev1.TaintEffectNoSchedule && !hasSatellite)
		return excludesNode &&
			!slices.ContainsFunc(tolerations, func(tol corev1.Toleration) bool { return tolerates(tol, t) })
	}), nil
}

// defaultTolerations returns the tolerations that all daemons have, because they must also run on unhealthy
// nodes.
func defaultTolerations() []corev1.Toleration {
	var out []corev1.Toleration
	for _, key := range []string{"node.kubernetes.io/not-ready", "node.kubernetes.io/unreachable",
		"node.kubernetes.io/disk-pressure",
		"node.kubernetes.io/memory-pressure", "node.kubernetes.io/pid-pressure", "node.kubernetes.io/unschedulable",
		"node.kubernetes.io/network-unavailable",
		"node.kubernetes.io/out-of-service", "drbd.linbit.com/lost-quorum", "drbd.linbit.com/force-io-error"} {
		out = append(out, corev1.Toleration{Key: key, Operator: corev1.TolerationOpExists})
	}
	return out
}

func tolerates(tol corev1.Toleration, t corev1.Taint) bool {
	switch {
	case tol.Effect != "" && tol.Effect != t.Effect, tol.Key != "" && tol.Key != t.Key:
		return false
	case tol.Operator == corev1.TolerationOpExists:
		return true
	}
	return tol.Value == t.Value && tol.Key != ""
}

func matchesNode(selector map[string]string, affinity *corev1.NodeSelector, n *corev1.Node) (bool, error) {
	if !labels.SelectorFromSet(selector).Matches(labels.Set(n.Labels)) {
		return false, nil
	}
	if affinity == nil {
		return true, nil
	}
	s, err := nodeaffinity.NewNodeSelector(affinity)
	if err != nil {
		return false, fmt.Errorf("field nodeAffinity: %w", err)
	}
	return s.Match(n), nil
}

// Satellite is the desired state of a node's satellite, with the names of the configurations that contributed
// to it.
type Satellite struct {
	Spec           v1.LinstorSatelliteSpec
	AppliedConfigs []string
}

// ClusterRef returns the reference that describes how to reach a cluster's controller.
func ClusterRef(c *v1.LinstorCluster) v1.ClusterReference {
	out := v1.ClusterReference{Name: c.Name, ExternalController: c.Spec.ExternalController}
	if c.Spec.APITLS != nil {
		out.ClientSecretName = cmp.Or(c.Spec.APITLS.ClientSecretName, "linstor-client-tls")
		out.CAReference = c.Spec.APITLS.CAReference
	}
	return out
}

// SatelliteFor merges the configurations that apply to a node, in the order of their names. For properties
// and pools with the same name, the later configuration wins. Patches are concatenated.
func SatelliteFor(c *v1.LinstorCluster, all []v1.LinstorSatelliteConfiguration, n *corev1.Node) (Satellite, error) {
	out := Satellite{Spec: v1.LinstorSatelliteSpec{Repository: c.Spec.Repository, ClusterRef: ClusterRef(c)}}
	sorted := slices.SortedFunc(slices.Values(all), func(a, b v1.LinstorSatelliteConfiguration) int {
		return cmp.Compare(a.Name, b.Name)
	})
	for _, cfg := range sorted {
		ok, err := matchesNode(cfg.Spec.NodeSelector, cfg.Spec.NodeAffinity, n)
		if err != nil {
			return out, fmt.Errorf("configuration %s: %w", cfg.Name, err)
		}
		if ok && cfg.DeletionTimestamp == nil {
			out.AppliedConfigs = append(out.AppliedConfigs, cfg.Name)
			mergeSettings(&out.Spec.SatelliteSettings, &cfg.Spec)
		}
	}
	out.Spec.DeletionPolicy = cmp.Or(out.Spec.DeletionPolicy, "Retain")
	return out, nil
}

func mergeSettings(to *v1.SatelliteSettings, from *v1.LinstorSatelliteConfigurationSpec) {
	to.Properties = mergeByName(to.Properties, from.Properties, func(p v1.NodeProperty) string { return p.Name })
	to.StoragePools = mergeByName(to.StoragePools, from.StoragePools, func(p v1.StoragePool) string { return p.Name })
	if from.PodTemplate != nil {
		to.Patches = append(to.Patches, templatePatch(from.PodTemplate))
	}
	to.Patches = append(to.Patches, from.Patches...)
	if from.InternalTLS != nil {
		to.InternalTLS = from.InternalTLS
	}
	if len(from.IPFamilies) > 0 {
		to.IPFamilies = from.IPFamilies
	}
	to.DeletionPolicy = cmp.Or(from.DeletionPolicy, to.DeletionPolicy)
	to.ResourceNameSuffixSeparator = cmp.Or(from.ResourceNameSuffixSeparator, to.ResourceNameSuffixSeparator)
	if from.EvacuationStrategy != nil {
		to.EvacuationStrategy = from.EvacuationStrategy
	}
}

// templatePatch converts a pod template to a patch. JSON is valid YAML, so the template can be embedded as
// is.
func templatePatch(t *runtime.RawExtension) v1.Patch {
	return v1.Patch{
		Patch: `{"apiVersion":"apps/v1","kind":"DaemonSet","metadata":{"name":"linstor-satellite"},` +
			`"spec":{"template":` + string(t.Raw) + `}}`,
	}
}

func mergeByName[T any](have, add []T, name func(T) string) []T {
	out := slices.Clone(have)
	for _, a := range add {
		if i := slices.IndexFunc(out, func(h T) bool { return name(h) == name(a) }); i >= 0 {
			out[i] = a
		} else {
			out = append(out, a)
		}
	}
	return out
}
