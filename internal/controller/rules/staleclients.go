package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// readmitClients lets the disks connect again to the diskless nodes that they have isolated after a takeover, and tells
// the nodes that have to stay isolated; see link.DRBDReport.StaleClients.
func readmitClients(tx *model.Tx, d *model.Definition) {
	var overtaken []string
	for _, r := range replicas(tx, d.Name) {
		st, isReporting := drbdStatus(tx.World, r)
		if !isReporting {
			continue
		}
		var readmit []string
		for _, node := range st.DRBD.StaleClients {
			if mayReturn(tx.World, st, node) {
				readmit = append(readmit, node)
			} else {
				overtaken = append(overtaken, model.Key(node))
			}
		}
		if !slices.Equal(readmit, r.DRBD.Readmit) {
			next, settings := *r, *r.DRBD
			settings.Readmit, next.DRBD = readmit, &settings
			tx.PutResource(&next)
		}
	}
	for _, r := range replicas(tx, d.Name) {
		// An offline node is not told, so that a failover does not change its instruction.
		_, isReporting := drbdStatus(tx.World, r)
		isOvertaken := isReporting && slices.Contains(overtaken, model.Key(r.Node))
		if r.DRBD != nil && r.DRBD.IsOvertaken != isOvertaken {
			next, settings := *r, *r.DRBD
			settings.IsOvertaken, next.DRBD = isOvertaken, &settings
			tx.PutResource(&next)
		}
	}
}

// mayReturn reports whether a diskless node is known not to be a Primary with old data. It may also have become the
// rightful Primary again through another disk. Its own report could be too old to prove that.
func mayReturn(w *model.World, disk *model.ResourceStatus, node string) bool {
	st, isLive := replica.LiveDRBDStatus(w, disk.Definition, node)
	if isLive && st.DRBD.Role != drbd.RolePrimary {
		return true
	}
	isBehind := func(v link.DRBDPeerVolume) bool { return v.Disk != drbd.DiskUpToDate }
	return slices.ContainsFunc(disk.DRBD.Links, func(l link.DRBDLink) bool {
		hasData := l.State == drbd.Connected && !slices.ContainsFunc(l.Volumes, isBehind)
		return hasData && replica.IsConnected(w, disk.Definition, l.Peer, node)
	})
}
