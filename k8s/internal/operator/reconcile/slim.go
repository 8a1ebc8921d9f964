package reconcile

import (
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"github.com/holdfast-storage/holdfast/k8s/internal/csi/handle"
)

// OwnPods selects the pods that the reconcilers look at.
func OwnPods() labels.Selector {
	has, err := labels.NewRequirement("app.kubernetes.io/component", selection.Exists, nil)
	if err != nil {
		return labels.Nothing() // the label is a valid one
	}
	return labels.NewSelector().Add(*has)
}

// SlimNode leaves out of a node, before it is kept in memory, what no reconciler reads: the
// list of its images is the largest part.
func SlimNode(o any) (any, error) {
	if n, ok := o.(*corev1.Node); ok {
		n.ManagedFields, n.Status = nil, corev1.NodeStatus{Addresses: n.Status.Addresses, NodeInfo: corev1.NodeSystemInfo{OSImage: n.Status.NodeInfo.OSImage}}
	}
	return o, nil
}

// SlimVolume does the same for persistent volumes: nothing is read of those of other drivers.
func SlimVolume(o any) (any, error) {
	if v, ok := o.(*corev1.PersistentVolume); ok {
		v.ManagedFields, v.Annotations = nil, nil
		if v.Spec.CSI == nil || v.Spec.CSI.Driver != handle.Driver {
			v.Spec = corev1.PersistentVolumeSpec{}
		}
	}
	return o, nil
}

// SlimPod does the same for pods, of which only phase, addresses and the states of containers are read.
func SlimPod(o any) (any, error) {
	if p, ok := o.(*corev1.Pod); ok {
		p.ObjectMeta = metav1.ObjectMeta{Name: p.Name, Namespace: p.Namespace, UID: p.UID, ResourceVersion: p.ResourceVersion, Labels: p.Labels, DeletionTimestamp: p.DeletionTimestamp}
		p.Spec = corev1.PodSpec{}
		p.Status = corev1.PodStatus{Phase: p.Status.Phase, PodIPs: p.Status.PodIPs,
			InitContainerStatuses: p.Status.InitContainerStatuses, ContainerStatuses: p.Status.ContainerStatuses}
	}
	return o, nil
}
