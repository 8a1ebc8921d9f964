package reconcile

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// ComponentPodSelector returns a selector for the pods that the reconcilers read.
func ComponentPodSelector() labels.Selector {
	requirement, err := labels.NewRequirement("app.kubernetes.io/component", selection.Exists, nil)
	if err != nil {
		return labels.Nothing() // unreachable: the label key is valid
	}
	return labels.NewSelector().Add(*requirement)
}

// TrimNode is a cache transform that drops the fields of a node that no reconciler reads. The list of images
// is the largest of them.
func TrimNode(o any) (any, error) {
	if n, ok := o.(*corev1.Node); ok {
		n.ManagedFields, n.Status = nil, corev1.NodeStatus{
			Addresses: n.Status.Addresses,
			NodeInfo:  corev1.NodeSystemInfo{OSImage: n.Status.NodeInfo.OSImage},
		}
	}
	return o, nil
}

// TrimVolume is the cache transform for persistent volumes. It drops the entire spec of other drivers'
// volumes.
func TrimVolume(o any) (any, error) {
	if v, ok := o.(*corev1.PersistentVolume); ok {
		v.ManagedFields, v.Annotations = nil, nil
		if v.Spec.CSI == nil || v.Spec.CSI.Driver != handle.Driver {
			v.Spec = corev1.PersistentVolumeSpec{}
		}
	}
	return o, nil
}

// TrimPod is the cache transform for pods. The reconcilers read only their phase, addresses and container
// states.
func TrimPod(o any) (any, error) {
	if p, ok := o.(*corev1.Pod); ok {
		p.ObjectMeta = metav1.ObjectMeta{
			Name:              p.Name,
			Namespace:         p.Namespace,
			UID:               p.UID,
			ResourceVersion:   p.ResourceVersion,
			Labels:            p.Labels,
			DeletionTimestamp: p.DeletionTimestamp,
		}
		p.Spec = corev1.PodSpec{}
		p.Status = corev1.PodStatus{Phase: p.Status.Phase, PodIPs: p.Status.PodIPs,
			InitContainerStatuses: p.Status.InitContainerStatuses, ContainerStatuses: p.Status.ContainerStatuses}
	}
	return o, nil
}
