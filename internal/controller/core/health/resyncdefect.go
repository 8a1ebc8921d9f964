package health

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkResyncDefect reports the disks that a resync could leave without some writes of a diskless Primary; see
// drbd.ResyncWithoutReplication.
func (f *Collector) checkResyncDefect(d *model.Definition, h Health) {
	isDisklessUser := func(m member) bool {
		return m.Diskless != model.Diskful && m.isReporting() && m.status.DRBD.Role == drbd.RolePrimary
	}
	if len(h.Replicas) < 2 || !slices.ContainsFunc(h.members, isDisklessUser) {
		return
	}
	for node := range h.Replicas.All {
		st, ok := f.World.NodeStatus.Get(node)
		if !ok || st.Host == nil {
			continue
		}
		isDefault, canTurnOff := drbd.ToolsOf(st.Host.Versions).ResyncsWithoutReplication()
		if isDefault && !canTurnOff {
			f.Add("resync defect "+node, d.Name, func() v1.Alert {
				return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning, Node: node,
					Message: "A resync can leave the disk on " + node + " without writes of the diskless Primary.",
					Cause:   "its drbd-utils cannot turn off " + drbd.ResyncWithoutReplication + " in DRBD 9.3",
					Correction: "Install drbd-utils 9.32 or newer and restart the satellite, or use the resource " +
						"on a node with a disk.",
					Command: "holdfast explain node " + node}
			})
		}
	}
}
