package upgrade

import (
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// prerequisites returns what should be done before an upgrade. Resources should be healthy, because they
// depend on their other replicas while a node restarts. Nodes should be online, because an offline node would
// miss the upgrade.
func prerequisites(s v1.ClusterStatus, nodes []v1.Node) []string {
	var out []string
	if n := s.Resources.Unavailable + s.Resources.Degraded + s.Resources.Syncing; n > 0 {
		out = append(out, fmt.Sprintf("%d resources are unreachable, degraded or syncing; see 'holdfast status', "+
			"and wait until all are healthy.", n))
	}
	var offline []string
	for _, n := range satellites(nodes) {
		if n.ConnectionStatus != "ONLINE" {
			offline = append(offline, n.Name)
		}
	}
	if len(offline) > 0 {
		out = append(out, "These nodes are not online; bring them back online, or upgrade them before they return: "+
			strings.Join(offline, ", ")+".")
	}
	return append(out, "Back up the database to a safe place with 'holdfast-controller db export FILE'. "+
		"An older controller cannot read the database after a newer controller has changed it.")
}

// upgradeOrder returns the order in which to install a new version. Satellites are compatible with
// controllers that are one version older or newer.
func upgradeOrder(controller string, nodes []v1.Node) []string {
	byVersion := map[string][]string{}
	var versions []string
	for _, n := range satellites(nodes) {
		v := n.Versions["satellite"]
		if byVersion[v] == nil {
			versions = append(versions, v)
		}
		byVersion[v] = append(byVersion[v], n.Name)
	}
	out := []string{"The controllers, standby controllers first. I/O continues while they are down."}
	for _, v := range versions {
		if v != "" && v != controller && len(versions) > 1 {
			out = append(out, fmt.Sprintf("The satellites that still run version %s, one at a time: %s.",
				v, strings.Join(byVersion[v], ", ")))
		}
	}
	return append(out,
		"All other satellites, one at a time. I/O continues meanwhile. Use 'holdfast upgrade check' to confirm that "+
			"each node is online again before you upgrade the next.",
		"The DRBD kernel module and the kernel require a reboot; move the workloads off the host first.")
}
