package node

import (
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/storagepool"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func alerts() health.Checks {
	return health.Checks{
		Cluster: func(f *health.Collector) {
			checkNodes(f)
			storagepool.CheckAlerts(f)
		},
	}
}

func checkNodes(f *health.Collector) {
	for n := range f.World.Nodes.All {
		if !n.Type.HasSatellite() || n.Deleting != nil {
			continue
		}
		f.Status.Nodes.Total++
		if n.Maintenance != nil {
			f.Status.Nodes.Maintenance++
		}
		if n.Props[v1.PropSimulated] == "true" {
			f.Status.Nodes.Simulated++
		}
		checkFiles(f, n)
		checkDRBDVersion(f, n)
		switch {
		case n.Evicted:
			f.Add("node "+n.Name, "", func() v1.Alert {
				return v1.Alert{
					Kind:       v1.AlertNode,
					Severity:   v1.AlertWarning,
					Node:       n.Name,
					Message:    "Node " + n.Name + " was evicted.",
					Cause:      "it was offline for too long, and its replicas are being replaced on other nodes",
					Correction: "Restore the node when it is back online, or declare it lost if it will not return.",
					Command:    "holdfast node restore " + n.Name,
				}
			})
		case f.World.Online(n.Name):
			f.Status.Nodes.Online++
		case health.IsNodePending(f.World, n.Name):
			f.Status.Nodes.Pending++
		default:
			addOfflineNode(f, n)
		}
	}
}

func addOfflineNode(f *health.Collector, n *model.Node) {
	st, _ := f.World.NodeStatus.Get(n.Name)
	isRevoked := f.World.IsRevoked(n.Identity)
	if n.Maintenance != nil && st.State == model.ConnOffline && !isRevoked {
		return // resources that become unavailable have alerts of their own
	}
	kind, message := v1.AlertNode, fmt.Sprintf("Node %s is offline", n.Name)
	if st.State == model.ConnQuarantined {
		kind, message = v1.AlertQuarantined, fmt.Sprintf("Node %s is quarantined", n.Name)
	}
	if isRevoked {
		message = fmt.Sprintf("Node %s is revoked", n.Name)
	}
	if k := f.OfflineReplicas[model.Key(n.Name)]; k > 0 {
		message += fmt.Sprintf("; %s a usable replica.", volumesMissing(k))
	} else {
		message += "."
	}
	alert := v1.Alert{
		Kind:       kind,
		Severity:   v1.AlertWarning,
		Node:       n.Name,
		Message:    message,
		Cause:      describe.OfflineReason(f.World, n.Name),
		Correction: describe.OfflineCorrection(f.World, n.Name),
		Command:    "holdfast explain node " + n.Name,
		Since:      st.Since.UnixMilli(),
	}
	if at, scheduled := replica.EvictionTime(f.World, n); scheduled {
		if obstacle := redundancy.EvictionObstacle(f.World, n.Name); obstacle != "" {
			alert.Cause += "; it is not evicted while " + obstacle
		} else {
			alert.Cause += "; unless it returns, it is evicted at " + at.UTC().Format("15:04 UTC") +
				", and its replicas are replaced if other nodes can take them"
		}
	}
	f.Add("node "+n.Name, "", func() v1.Alert { return alert })
}

func volumesMissing(n int) string {
	if n == 1 {
		return "1 volume is missing"
	}
	return fmt.Sprintf("%d volumes are missing", n)
}

// checkDRBDVersion reports the known defects of DRBD and its tools on a node that has replicas.
func checkDRBDVersion(f *health.Collector, n *model.Node) {
	st, ok := f.World.NodeStatus.Get(n.Name)
	if !ok || st.Host == nil || !hasReplicatedResource(f, n.Name) {
		return
	}
	for _, a := range drbd.Advisories(drbd.ToolsOf(st.Host.Versions)) {
		if a.Blocking {
			continue // the replicas have failed, which is an alert of its own
		}
		key := "advisory " + a.Text
		if alert, exists := f.ByKey[key]; exists {
			alert.Node, alert.Cause = "", alert.Cause+", "+n.Name
			continue
		}
		f.Add(key, "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning, Node: n.Name, Message: a.Text,
				Cause: "this version runs on " + n.Name, Correction: a.Fix, Command: "holdfast explain node " + n.Name}
		})
	}
}

func hasReplicatedResource(f *health.Collector, node string) bool {
	for r := range f.World.ResourcesOn(node) {
		if r.DRBD != nil {
			return true
		}
	}
	return false
}

// checkFiles reports the gateway configuration files and external files that a node could not apply.
func checkFiles(f *health.Collector, n *model.Node) {
	st, ok := f.World.NodeStatus.Get(n.Name)
	if !ok || !f.World.Online(n.Name) {
		return
	}
	add := func(kind string, problems map[string]string, command string) {
		for path, cause := range problems {
			f.Add("file "+n.Name+" "+path, "", func() v1.Alert {
				return v1.Alert{Kind: kind, Severity: v1.AlertWarning, Node: n.Name, Cause: cause, Command: command,
					Message:    "Node " + n.Name + " cannot apply " + path + ".",
					Correction: "Fix the cause; the satellite retries automatically."}
			})
		}
	}
	add(v1.AlertService, st.TargetProblems, "holdfast gateway check-health")
	add(v1.AlertConfig, st.FileProblems, "holdfast file list")
}
