// Package evict decides which pods are taken from a node that has lost its volumes, and
// which of them are let go by Kubernetes.
//
// The package is pure.
package evict

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Ignore is an annotation of pods that are to stay where they are.
const Ignore = "drbd.linbit.com/ignore-fail-over"

// Volume is attached to the node.
type Volume struct {
	// Attachment is the name of the VolumeAttachment.
	Attachment string
	// Claim is the claim that the volume belongs to.
	Claim types.NamespacedName
	// Lost tells that the storage keeps the node from writing to it; Why says why not.
	Lost bool
	Why  string
	// Shared tells that the node has the volume by NFS, like others that write to it at the same time.
	Shared bool
}

// Node is a node that has lost a volume.
type Node struct {
	// Heard tells that Kubernetes and the storage cluster both hear from the node, so that it
	// can still end its pods by itself.
	Heard   bool
	Pods    []corev1.Pod
	Volumes []Volume
}

// Options are what the administrator has set.
type Options struct {
	// Grace is how long pods have to end on a node that is heard.
	Grace time.Duration
	// Unsafe moves also pods that nobody makes again, or that use other storage.
	Unsafe bool
}

// Deletion is a pod that goes, and the seconds that it has left.
type Deletion struct {
	Pod   *corev1.Pod
	Grace int64
}

// Stay is a pod that is left where it is.
type Stay struct {
	Pod *corev1.Pod
	Why string
}

// Plan is what is to be done now. Until it is empty there is a next one.
type Plan struct {
	Delete []Deletion
	Stay   []Stay
	// Waiting tells that pods are about to end.
	Waiting bool
	// Detach are the VolumeAttachments of lost volumes that no pod uses any more.
	Detach []string
	// OutOfService tells that nothing on the node depends on other storage, so that
	// Kubernetes may detach volumes from it without asking the node.
	OutOfService bool
}

// Moves tells whether pods or volumes leave the node.
func (p Plan) Moves() bool { return len(p.Delete) > 0 || p.Waiting || len(p.Detach) > 0 }

// Decide plans the next step.
func Decide(n Node, o Options, now time.Time) Plan {
	var p Plan
	held, ending := map[types.NamespacedName]bool{}, false
	for i := range n.Pods {
		pod := &n.Pods[i]
		if pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		ending = ending || pod.DeletionTimestamp != nil
		claims := claims(pod)
		if !slices.ContainsFunc(n.Volumes, func(v Volume) bool { _, uses := claims[v.Claim]; return v.Lost && uses }) {
			continue
		}
		for c := range claims {
			held[c] = true
		}
		if why := stays(pod, claims, n.Volumes, o.Unsafe); why != "" {
			p.Stay = append(p.Stay, Stay{pod, why})
			continue
		}
		p.remove(pod, n.Heard, o.Grace, now)
	}
	all := true
	for _, v := range n.Volumes {
		all = all && (v.Lost || v.Shared)
		if v.Lost && !held[v.Claim] {
			p.Detach = append(p.Detach, v.Attachment)
		}
	}
	p.OutOfService = len(p.Detach) > 0 && all && !ending
	return p
}

// late is how long after its time a pod that should have ended is taken for stuck: its
// processes wait for the volume.
const late = 5 * time.Second

func (p *Plan) remove(pod *corev1.Pod, heard bool, grace time.Duration, now time.Time) {
	end := pod.DeletionTimestamp
	switch {
	case !heard, end != nil && now.After(end.Add(late)):
		p.Delete = append(p.Delete, Deletion{pod, 0})
	case end == nil:
		p.Delete = append(p.Delete, Deletion{pod, int64(grace / time.Second)})
	default:
		p.Waiting = true
	}
}

// claims are those that a pod uses, and whether it only reads them.
func claims(pod *corev1.Pod) map[types.NamespacedName]bool {
	out := map[types.NamespacedName]bool{}
	for _, v := range pod.Spec.Volumes {
		switch {
		case v.PersistentVolumeClaim != nil:
			out[types.NamespacedName{Namespace: pod.Namespace, Name: v.PersistentVolumeClaim.ClaimName}] = v.PersistentVolumeClaim.ReadOnly
		case v.Ephemeral != nil:
			out[types.NamespacedName{Namespace: pod.Namespace, Name: pod.Name + "-" + v.Name}] = false
		}
	}
	return out
}

// stays says why a pod is better left alone; empty if it can be moved.
func stays(pod *corev1.Pod, claims map[types.NamespacedName]bool, volumes []Volume, unsafe bool) string {
	if _, ok := pod.Annotations[Ignore]; ok {
		return "it has the annotation " + Ignore
	}
	owner := metav1.GetControllerOf(pod)
	switch {
	case owner != nil && owner.Kind == "DaemonSet":
		return "it belongs to this node"
	case unsafe:
		return ""
	case owner == nil:
		return "nobody would make it again: it has no owner"
	}
	for _, v := range pod.Spec.Volumes {
		if !harmless(v) {
			return "its volume " + v.Name + " is on the node, or on storage that may still be written to"
		}
	}
	for claim, readOnly := range claims {
		i := slices.IndexFunc(volumes, func(v Volume) bool { return v.Claim == claim })
		switch {
		case readOnly, i >= 0 && (volumes[i].Lost || volumes[i].Shared):
		case i >= 0 && volumes[i].Why != "":
			return "its claim " + claim.Name + " cannot be taken from the node: " + volumes[i].Why
		default:
			return "its claim " + claim.Name + " is on other storage, which may still be written to"
		}
	}
	return ""
}

// harmless tells of a volume that two pods may have at once, or that is looked at as a claim.
func harmless(v corev1.Volume) bool {
	return v.ConfigMap != nil || v.Secret != nil || v.Projected != nil || v.DownwardAPI != nil || v.EmptyDir != nil || v.CSI != nil ||
		v.Image != nil || v.Ephemeral != nil || v.PersistentVolumeClaim != nil
}
