package manifest

import (
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/holdfast-storage/holdfast/k8s/internal/nodename"
)

const drainGuardName = "linstor-drain-guard"

// Labels of a drain guard.
const (
	// DrainGuardNodeLabel holds the short name of the guard's node.
	DrainGuardNodeLabel = "holdfast.storage/drain-guard-node"
	componentLabel      = "app.kubernetes.io/component"
)

// DrainGuardMeta returns the name and the labels of a node's drain guard and of its budget. The label managed-by is
// left out, because they are not applied and pruned with the other objects.
func DrainGuardMeta(namespace, node string) metav1.ObjectMeta {
	short := nodename.Short(node)
	return metav1.ObjectMeta{Namespace: namespace, Name: drainGuardName + "." + short, Labels: map[string]string{
		"app.kubernetes.io/name": "piraeus-datastore", componentLabel: drainGuardName, DrainGuardNodeLabel: short}}
}

// DrainBudget returns a budget that never allows the eviction of a node's drain guard.
func DrainBudget(namespace, node string) *policyv1.PodDisruptionBudget {
	return &policyv1.PodDisruptionBudget{ObjectMeta: DrainGuardMeta(namespace, node),
		Spec: policyv1.PodDisruptionBudgetSpec{
			MinAvailable: new(intstr.FromInt32(1)),
			Selector: &metav1.LabelSelector{
				MatchLabels: map[string]string{DrainGuardNodeLabel: nodename.Short(node)}},
		}}
}

// DrainGuard returns a pod that does nothing but stand in for the satellite, which a drain skips because it belongs
// to a DaemonSet. It uses the satellite's image, which the node has already.
func DrainGuard(namespace, node string, satellite *corev1.PodSpec) *corev1.Pod {
	guard := corev1.Container{
		Name:    "guard",
		Command: []string{"sleep", "infinity"},
		Resources: corev1.ResourceRequirements{Requests: corev1.ResourceList{
			corev1.ResourceCPU: resource.MustParse("1m"), corev1.ResourceMemory: resource.MustParse("2Mi")}},
		SecurityContext: &corev1.SecurityContext{
			RunAsNonRoot:             new(true),
			RunAsUser:                new(int64(65534)),
			AllowPrivilegeEscalation: new(false),
			ReadOnlyRootFilesystem:   new(true),
			Capabilities:             &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
			SeccompProfile:           &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
		},
	}
	for _, c := range satellite.Containers {
		if c.Name == satelliteName {
			guard.Image, guard.ImagePullPolicy = c.Image, corev1.PullIfNotPresent
		}
	}
	return &corev1.Pod{ObjectMeta: DrainGuardMeta(namespace, node), Spec: corev1.PodSpec{
		NodeName:                     node,
		Containers:                   []corev1.Container{guard},
		Tolerations:                  []corev1.Toleration{{Operator: corev1.TolerationOpExists}},
		ImagePullSecrets:             satellite.ImagePullSecrets,
		PriorityClassName:            satellite.PriorityClassName,
		ServiceAccountName:           satellite.ServiceAccountName,
		AutomountServiceAccountToken: new(false),
		EnableServiceLinks:           new(false),
		// Its deletion must not wait for the kubelet, which may be dead.
		TerminationGracePeriodSeconds: new(int64(0)),
	}}
}
