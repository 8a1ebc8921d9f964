package plan

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	api "github.com/holdfast-storage/holdfast/api/v1"
	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

const (
	// MaxMaintenanceOutage is how long a cordoned node may be offline until it counts as failed, with the alert and
	// the eviction that maintenance mode suppresses.
	MaxMaintenanceOutage = time.Hour
	// minOutage tells a failed node from one that a new controller has yet to reach.
	minOutage = 30 * time.Second
)

func hasTaint(n *corev1.Node, keys ...string) bool {
	return slices.ContainsFunc(n.Spec.Taints, func(t corev1.Taint) bool { return slices.Contains(keys, t.Key) })
}

// IsCordoned reports whether a node is being prepared for a drain. Autoscalers set a taint instead of cordoning it.
func IsCordoned(n *corev1.Node) bool {
	return n.Spec.Unschedulable || hasTaint(n, "ToBeDeletedByClusterAutoscaler", "karpenter.sh/disrupted")
}

// NeedsDrainGuard reports whether a node has replicas, or a pool in which it can get one at any time.
func NeedsDrainGuard(s *v1.LinstorSatellite) bool {
	return len(s.Spec.StoragePools) > 0 || s.Status.AvailableCapacityBytes > 0 || s.Status.NumberOfVolumes > 0
}

// Outage returns how long a storage node has been offline, or 0 if it is online.
func Outage(n api.Node, now time.Time) time.Duration {
	if n.ConnectionStatus == "ONLINE" || n.ConnectionSince == nil {
		return 0
	}
	return now.Sub(time.UnixMilli(*n.ConnectionSince))
}

// SeemsDown reports whether neither Kubernetes nor the controller can reach a node.
func SeemsDown(node *corev1.Node, n api.Node, now time.Time) bool {
	return hasTaint(node, corev1.TaintNodeUnreachable, corev1.TaintNodeNotReady) && Outage(n, now) >= minOutage
}

// DescribeAbsent returns a clause about the other nodes that the controller does not count on, or "".
func DescribeAbsent(all []api.Node, node string) string {
	var absent []string
	for _, n := range all {
		switch {
		case n.Name == node: // the subject
		case n.Maintenance:
			absent = append(absent, n.Name+" is cordoned or in maintenance mode")
		case n.ConnectionStatus != "ONLINE" && !strings.EqualFold(string(n.Type), "CONTROLLER"):
			absent = append(absent, n.Name+" is offline")
		}
	}
	if len(absent) == 0 {
		return ""
	}
	return " (" + strings.Join(absent, ", ") + ")"
}
