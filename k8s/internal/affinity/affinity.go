// Package affinity computes the node affinity of a persistent volume, that is, the nodes on which the volume
// can be used. Replicas move, but the node affinity is immutable, so the persistent volume has to be replaced
// by an otherwise identical object.
//
// The package performs no I/O.
package affinity

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/access"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
	"github.com/holdfast-storage/holdfast/k8s/internal/csi/share"
)

const (
	// SkipAnnotation marks persistent volumes that the affinity controller must not change.
	SkipAnnotation = "piraeus.io/skip-affinity-controller"

	// PolicyAttribute is the volume attribute that holds the remote access policy of a persistent volume.
	PolicyAttribute = handle.Driver + "/remote-access-policy"

	overridePrefix = "override.piraeus.io/"
)

// Policy returns the remote access policy of a volume. If the volume does not specify a policy, Policy calls
// fallback, which returns the policy of the storage class.
func Policy(pv *corev1.PersistentVolume, fallback func() (access.Policy, error)) (access.Policy, error) {
	for k, v := range pv.Annotations {
		if strings.HasPrefix(k, overridePrefix) && v == "true" {
			return access.Anywhere(), nil
		}
	}
	if pv.Spec.CSI.VolumeAttributes[share.ExportAttribute] != "" {
		return access.Anywhere(), nil // exported over NFS; only the server's volume has an affinity
	}
	if text := pv.Spec.CSI.VolumeAttributes[PolicyAttribute]; text != "" {
		p, err := access.Parse(text)
		if err != nil {
			return nil, fmt.Errorf("attribute %s: %w", PolicyAttribute, err)
		}
		return p, nil
	}
	return fallback()
}

// Desired returns the node affinity for a volume with the given replicas. A nil result means all nodes.
func Desired(p access.Policy, replicas []access.Segments) *corev1.VolumeNodeAffinity {
	var terms []corev1.NodeSelectorTerm
	for _, s := range p.VolumeTopologies(replicas) {
		var term corev1.NodeSelectorTerm
		for k, v := range s {
			term.MatchExpressions = append(term.MatchExpressions, corev1.NodeSelectorRequirement{
				Key:      k,
				Operator: corev1.NodeSelectorOpIn,
				Values:   []string{v},
			})
		}
		slices.SortFunc(term.MatchExpressions, func(a, b corev1.NodeSelectorRequirement) int {
			return strings.Compare(a.Key, b.Key)
		})
		terms = append(terms, term)
	}
	if len(terms) == 0 {
		return nil
	}
	return &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: terms}}
}

// Equal reports whether two affinities are equivalent, ignoring the order of their terms.
func Equal(a, b *corev1.VolumeNodeAffinity) bool {
	return slices.Equal(canonicalTerms(a), canonicalTerms(b))
}

func canonicalTerms(a *corev1.VolumeNodeAffinity) []string {
	if a == nil || a.Required == nil {
		return nil
	}
	var out []string
	for _, t := range a.Required.NodeSelectorTerms {
		var requirements []string
		for _, list := range [][]corev1.NodeSelectorRequirement{t.MatchExpressions, t.MatchFields} {
			for _, e := range list {
				values := slices.Sorted(slices.Values(e.Values))
				requirements = append(requirements, fmt.Sprint(e.Key, " ", e.Operator, " ", values))
			}
		}
		slices.Sort(requirements)
		out = append(out, strings.Join(requirements, ", "))
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Replacement returns a copy of a persistent volume with a new affinity. The copy keeps the old UID, so that
// the caller can tell whether the old object still exists. The UID must be cleared before the copy is
// created.
func Replacement(old *corev1.PersistentVolume, a *corev1.VolumeNodeAffinity) *corev1.PersistentVolume {
	out := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{
		Name:        old.Name,
		UID:         old.UID,
		Labels:      old.Labels,
		Annotations: old.Annotations,
		Finalizers:  old.Finalizers,
	}}
	out.Spec = *old.Spec.DeepCopy()
	out.Spec.NodeAffinity = a
	return out
}
