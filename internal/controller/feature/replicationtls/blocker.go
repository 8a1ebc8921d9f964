package replicationtls

import (
	"cmp"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// blocker says why a connection is not switched now.
type blocker struct {
	cause string
	// correction is empty if the cause normally ends automatically.
	correction string
}

// findBlocker returns nil if the connection may be closed now.
func findBlocker(w *model.World, d *model.Definition, c connection) *blocker {
	if b := cmp.Or(checkNode(w, c.a, c.wantsTLS), checkNode(w, c.b, c.wantsTLS)); b != nil {
		return b
	}
	if c.wantsTLS {
		if b := checkPair(w, d, c); b != nil {
			return b
		}
	}
	if !isEstablished(w, d, c) {
		return cmp.Or(checkApplied(w, d, c.a), checkApplied(w, d, c.b))
	}
	if b := checkSettled(w, d); b != nil {
		return b
	}
	if cause := risk.Of(w, d).WithoutConnection(c.a, c.b); cause != "" {
		return &blocker{"a connection cannot be interrupted while the resource is in use: " + cause,
			"Stop using the resource for a minute, or add a replica or a tiebreaker."}
	}
	return nil
}

func checkNode(w *model.World, node string, wantsTLS bool) *blocker {
	st, ok := w.NodeStatus.Get(node)
	switch {
	case !ok || st.Host == nil || !w.Online(node):
		return offline(w, node)
	case !st.Host.CanSwitchTLS:
		return &blocker{"the satellite on '" + node + "' is too old to switch a connection", "Upgrade it."}
	case !wantsTLS:
		return nil
	}
	if problem := drbd.ToolsOf(st.Host.Versions).CheckTLS(); problem != "" {
		return &blocker{"on '" + node + "', " + problem, "Upgrade DRBD there and run 'node reconnect " + node + "'."}
	}
	switch {
	case st.TLS == nil:
		return &blocker{cause: "node '" + node + "' has not reported on tlshd yet"}
	case st.TLS.Problem != "":
		return &blocker{"on '" + node + "', " + st.TLS.Problem, cmp.Or(st.TLS.Correction, "Start tlshd there.")}
	}
	return nil
}

func offline(w *model.World, node string) *blocker {
	if w.IsNodeRevoked(node) {
		return &blocker{describe.RevokedCause(node), describe.RevokedCorrection(node)}
	}
	return &blocker{"node '" + node + "' is not online", "Bring the node online."}
}

// checkPair checks that two nodes that are ready for TLS can use it with each other.
func checkPair(w *model.World, d *model.Definition, c connection) *blocker {
	if w.TLSReport(c.a).External != w.TLSReport(c.b).External {
		return &blocker{"only one of '" + c.a + "' and '" + c.b + "' runs a tlshd with your own certificates",
			"Configure tlshd on all nodes, or on none."}
	}
	if conflict := netoptions.TLSConflict(w, d, c.a, c.b); conflict != "" {
		return &blocker{conflict, "Use either TLS or the other setting."}
	}
	return nil
}

func checkApplied(w *model.World, d *model.Definition, node string) *blocker {
	r, _ := w.Resources.Get(d.Name, node)
	if st, ok := replica.CurrentStatus(w, r); ok && st.DRBD != nil && st.DRBD.ConfigApplied {
		return nil
	}
	return &blocker{cause: "node '" + node + "' has not applied its configuration yet"}
}

// checkSettled requires that nothing else is happening to the resource.
func checkSettled(w *model.World, d *model.Definition) *blocker {
	isResizing := slices.ContainsFunc(d.Volumes, func(v model.VolumeDefinition) bool { return v.Resize != nil })
	if isResizing || d.Deleting != nil || d.RunningScrub() != nil || w.LiveMigration(d.Name) != nil {
		return &blocker{cause: "a resize, a scrub or a live migration is running"}
	}
	for r := range w.Resources.Under(d.Name) {
		switch {
		case r.DRBD == nil: // it has no connections
		case r.Inactive || !w.Online(r.Node): // package risk counts it as failed
		case r.Deleting != nil || r.Toggle != model.ToggleNone || membership.IsJoining(r):
			return &blocker{cause: "the replica on '" + r.Node + "' is being added, changed or removed"}
		case w.InMaintenance(r.Node):
			return &blocker{"node '" + r.Node + "' is in maintenance mode", "End the maintenance."}
		default:
			if b := checkReplica(w, d, r.Node); b != nil {
				return b
			}
		}
	}
	return nil
}

func checkReplica(w *model.World, d *model.Definition, node string) *blocker {
	if b := checkApplied(w, d, node); b != nil {
		return b
	}
	report := reportOf(w, d, node)
	if slices.Contains(report.Suspended, "user") {
		return &blocker{cause: "I/O is suspended on '" + node + "'"}
	}
	for _, l := range report.Links {
		isConnected := l.State == drbd.Connected
		switch {
		case !w.Online(l.Peer) && isConnected:
			return offline(w, l.Peer) // it may be using the resource
		case !w.Online(l.Peer): // nothing can be expected of it
		case !isConnected:
			return &blocker{cause: "'" + node + "' is not connected to '" + l.Peer + "'"}
		case slices.ContainsFunc(l.Volumes, isOutOfSync):
			return &blocker{cause: "'" + l.Peer + "' is not in sync with '" + node + "'"}
		}
	}
	return nil
}

func isOutOfSync(v link.DRBDPeerVolume) bool {
	return v.Replication != "Established" || (v.Disk != drbd.DiskUpToDate && v.Disk != drbd.DiskDiskless)
}
