package status

import (
	"testing"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

func TestSummary(t *testing.T) {
	online := v1.NodeCounts{Total: 2, Online: 2}
	healthy := v1.ResourceCounts{Total: 1, Healthy: 1}
	warning, critical := v1.Alert{Severity: v1.AlertWarning}, v1.Alert{Severity: v1.AlertCritical}
	for want, status := range map[string]v1.ClusterStatus{
		"Health: OK · Resources: 1/1 healthy · Nodes: 2/2 online · No alerts": {
			Resources: healthy, Nodes: online,
		},
		"Health: UNKNOWN · Resources: 0/1 healthy, 1 pending · Nodes: 1/2 online · No alerts": {
			Resources: v1.ResourceCounts{Total: 1, Pending: 1}, Nodes: v1.NodeCounts{Total: 2, Online: 1, Pending: 1},
		},
		"Health: WARNING · Resources: 0/1 healthy, 1 degraded · Nodes: 2/2 online · No alerts": {
			Resources: v1.ResourceCounts{Total: 1, Degraded: 1}, Nodes: online,
		},
		"Health: WARNING · Resources: 1/1 healthy · Nodes: 2/2 online · Alerts: 1": {
			Resources: healthy, Nodes: online, Alerts: []v1.Alert{warning},
		},
		"Health: UNKNOWN · Resources: 0/1 healthy, 1 unknown · Nodes: 0/2 online · Alerts: 1": {
			Resources: v1.ResourceCounts{Total: 1, Unknown: 1}, Nodes: v1.NodeCounts{Total: 2},
			Alerts: []v1.Alert{warning},
		},
		"Health: CRITICAL · Resources: 1/1 healthy · Nodes: 2/2 online · Alerts: 2": {
			Resources: healthy, Nodes: online, Alerts: []v1.Alert{critical, warning},
		},
	} {
		if got := summary(status); got != want {
			t.Errorf("summary(%+v) = %q, want %q", status, got, want)
		}
	}
}

func TestAlertsAreGroupedOnlyByTheSameCause(t *testing.T) {
	offline := func(node, consequence, cause string) v1.Alert {
		return v1.Alert{Kind: v1.AlertNode, Severity: v1.AlertWarning, Node: node,
			Message: "Node " + node + " is offline" + consequence + ".", Cause: cause}
	}
	groups := groupByCause([]v1.Alert{
		offline("alpha", "", "dial tcp 10.0.0.1:3366: connection refused"),
		offline("bravo", "", "dial tcp 10.0.0.2:3366: no route to host"),
		offline("n10", "; 7 volumes are missing a usable replica", "dial tcp 10.0.0.10:3366: connection refused"),
		offline("n9", "", "dial tcp 10.0.0.9:3366: connection refused"),
	}, []string{"alpha", "bravo", "n9", "n10"})
	if len(groups) != 2 || len(groups[1]) != 1 || groups[1][0].Node != "bravo" {
		t.Fatalf("groups = %+v, want bravo apart from the others", groups)
	}
	want := "2 more with the same cause, on n9, n10; --all prints them."
	if got := describeOthers(groups[0][1:]); got != want {
		t.Errorf("describeOthers = %q, want %q", got, want)
	}
}
