// Package evict decides which pods to evict from a node that has lost its volumes, and which volumes
// Kubernetes should detach from it.
//
// The package performs no I/O.
package evict

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// IgnoreAnnotation marks pods that must not be evicted.
const IgnoreAnnotation = "drbd.linbit.com/ignore-fail-over"

// Volume is a volume that is attached to the node.
type Volume struct {
	// Attachment is the name of the VolumeAttachment.
	Attachment string
	// Claim is the claim to which the volume is bound.
	Claim types.NamespacedName
	// Lost is set if the node has lost write access to the volume, because DRBD has no quorum there. If it is
	// not set, Reason may explain why the volume cannot fail over.
	Lost   bool
	Reason string
	// Shared is set if the node mounts the volume over NFS, so other nodes may write to it at the same time.
	Shared bool
}

// Node is a node that has lost a volume.
type Node struct {
	// Reachable is set if both Kubernetes and the storage controller can reach the node, so it can still
	// terminate its pods.
	Reachable bool
	Pods      []corev1.Pod
	Volumes   []Volume
}

// Options holds the administrator's settings.
type Options struct {
	// Grace is the termination grace period for pods on a reachable node.
	Grace time.Duration
	// Unsafe also evicts pods that would not be recreated, or that use other storage.
	Unsafe bool
}

// Deletion is a pod to delete, with its grace period in seconds.
type Deletion struct {
	Pod          *corev1.Pod
	GraceSeconds int64
}

// Skip is a pod that is not evicted, with the reason.
type Skip struct {
	Pod    *corev1.Pod
	Reason string
}

// Plan lists the actions to take now. The caller keeps planning until the plan is empty.
type Plan struct {
	Delete []Deletion
	Skip   []Skip
	// Waiting is set if pods are still terminating.
	Waiting bool
	// Detach lists the VolumeAttachments of lost volumes that no pod uses any more.
	Detach []string
	// OutOfService is set if every volume on the node is lost or shared, and no pod is terminating.
	// Kubernetes may then detach the volumes without waiting for the node.
	OutOfService bool
}

// InProgress reports whether pods or volumes are being moved off the node.
func (p Plan) InProgress() bool { return len(p.Delete) > 0 || p.Waiting || len(p.Detach) > 0 }

// Decide plans the next step.
func Decide(n Node, o Options, now time.Time) Plan {
	var p Plan
	inUse, terminating := map[types.NamespacedName]bool{}, false
	for i := range n.Pods {
		pod := &n.Pods[i]
		if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		terminating = terminating || pod.DeletionTimestamp != nil
		claims := podClaims(pod)
		if !slices.ContainsFunc(n.Volumes, func(v Volume) bool { _, uses := claims[v.Claim]; return v.Lost && uses }) {
			continue
		}
		for c := range claims {
			inUse[c] = true
		}
		if reason := skipReason(pod, claims, n.Volumes, o.Unsafe); reason != "" {
			p.Skip = append(p.Skip, Skip{pod, reason})
			continue
		}
		p.addEviction(pod, n.Reachable, o.Grace, now)
	}
	onlyLostOrShared := true
	for _, v := range n.Volumes {
		onlyLostOrShared = onlyLostOrShared && (v.Lost || v.Shared)
		if v.Lost && !inUse[v.Claim] {
			p.Detach = append(p.Detach, v.Attachment)
		}
	}
	p.OutOfService = len(p.Detach) > 0 && onlyLostOrShared && !terminating
	return p
}

// terminationSlack is how long after its deadline a terminating pod is considered stuck. Its processes are
// then presumably blocked on the volume, and the pod is deleted by force.
const terminationSlack = 5 * time.Second

func (p *Plan) addEviction(pod *corev1.Pod, reachable bool, grace time.Duration, now time.Time) {
	deadline := pod.DeletionTimestamp
	switch {
	case !reachable, deadline != nil && now.After(deadline.Add(terminationSlack)):
		p.Delete = append(p.Delete, Deletion{pod, 0})
	case deadline == nil:
		p.Delete = append(p.Delete, Deletion{pod, int64(grace / time.Second)})
	default:
		p.Waiting = true
	}
}

// podClaims returns the claims that a pod uses. The value is true if the pod uses the claim read-only.
func podClaims(pod *corev1.Pod) map[types.NamespacedName]bool {
	out := map[types.NamespacedName]bool{}
	for _, v := range pod.Spec.Volumes {
		switch {
		case v.PersistentVolumeClaim != nil:
			out[types.NamespacedName{
				Namespace: pod.Namespace,
				Name:      v.PersistentVolumeClaim.ClaimName,
			}] = v.PersistentVolumeClaim.ReadOnly
		case v.Ephemeral != nil:
			out[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name + "-" + v.Name}] = false
		}
	}
	return out
}

// skipReason returns why a pod should not be evicted, or "" if it can be evicted.
func skipReason(pod *corev1.Pod, claims map[types.NamespacedName]bool, volumes []Volume, unsafe bool) string {
	if _, ok := pod.Annotations[IgnoreAnnotation]; ok {
		return "it has the annotation " + IgnoreAnnotation
	}
	owner := metav1.GetControllerOf(pod)
	switch {
	case owner != nil && owner.Kind == "DaemonSet":
		return "it belongs to a DaemonSet"
	case unsafe:
		return ""
	case owner == nil:
		return "it has no owner and would not be recreated"
	}
	for _, v := range pod.Spec.Volumes {
		if !isEvictable(v) {
			return "its volume " + v.Name + " is local to the node, or on storage that may still be written to"
		}
	}
	for claim, readOnly := range claims {
		i := slices.IndexFunc(volumes, func(v Volume) bool { return v.Claim == claim })
		switch {
		case readOnly, i >= 0 && (volumes[i].Lost || volumes[i].Shared): // no obstacle
		case i >= 0 && volumes[i].Reason != "":
			return "its claim " + claim.Name + " cannot fail over: " + volumes[i].Reason
		default:
			return "its claim " + claim.Name + " is on other storage, which may still be written to"
		}
	}
	return ""
}

// isEvictable reports whether a pod's volume allows an eviction. That is the case if the old and the new pod
// can safely have such a volume at the same time. Claims pass here and are checked separately.
func isEvictable(v corev1.Volume) bool {
	configuration := v.ConfigMap != nil || v.Secret != nil || v.Image != nil
	generated := v.Projected != nil || v.DownwardAPI != nil
	perPod := v.EmptyDir != nil || v.CSI != nil
	if configuration || generated || perPod {
		return true
	}
	return v.Ephemeral != nil || v.PersistentVolumeClaim != nil
}
