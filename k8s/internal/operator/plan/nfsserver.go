package plan

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
)

// NFSServerNode returns the node on which a volume's NFS server is ready, or else the reason why no server is
// ready.
func NFSServerNode(pods []corev1.Pod) (node, reason string) {
	reason = "its server has not been started yet"
	for i := range pods {
		p := &pods[i]
		if p.DeletionTimestamp != nil {
			continue
		}
		for _, c := range p.Status.Conditions {
			switch {
			case c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue:
				return p.Spec.NodeName, ""
			case c.Type == corev1.PodScheduled && c.Status == corev1.ConditionFalse:
				return "", "no node can run its server: " + c.Message
			}
		}
		reason = fmt.Sprintf("its server is not ready on node %s%s; run 'kubectl -n %s describe pod %s' for details",
			p.Spec.NodeName, containerProblem(p), p.Namespace, p.Name)
	}
	return "", reason
}

// containerProblem describes why a container of the pod is not running, or returns "".
func containerProblem(p *corev1.Pod) string {
	for _, c := range p.Status.ContainerStatuses {
		if w := c.State.Waiting; w != nil {
			return " (" + w.Reason + ")"
		}
		if t := c.LastTerminationState.Terminated; t != nil {
			return fmt.Sprintf(" (it exited with code %d)", t.ExitCode)
		}
	}
	return ""
}
