package health

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/core/zone"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// checkTolerance counts what a resource tolerates, and reports if that is less than its group promises. A resource
// that is not healthy has an alert for the cause.
func (f *Collector) checkTolerance(d *model.Definition, h Health) {
	t, hasDisks := f.Assessor.Of(d)
	switch {
	case !hasDisks:
		return
	case t.Level == v1.ToleratesZone:
		f.Status.Tolerance.Zone++
		return
	case t.Level == v1.ToleratesNode:
		f.Status.Tolerance.Node++
	default:
		f.Status.Tolerance.Nothing++
	}
	f.checkZonesDuringSync(d, h)
	isRedundant := h.State == StateHealthy && h.Usable > 1
	if isRedundant && t.Level == v1.ToleratesNothing && f.isSettled(d, h) {
		if inactive := membership.InactiveVoters(f.World, d.Name); len(inactive) > 0 {
			f.addInactiveVoters(d, describe.NodeNames(inactive))
			return
		}
	}
	if !isRedundant || !f.Assessor.RequiresZones(d) || !f.isSettled(d, h) {
		return
	}
	fix := "Give every node a zone. Two zones need a node in a third zone for the tiebreaker, which " +
		"moves there automatically. Move disks that you have placed in the same zone."
	if value, _ := f.World.Prop(d, replica.KeyTiebreaker); prop.IsFalse(value) {
		fix = "Automatic tiebreakers are disabled; run 'resource-definition set-property RESOURCE " +
			replica.KeyTiebreaker + " True'. " + fix
	}
	f.Add("zone "+d.Group+t.Limit+fix, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning, ResourceGroup: d.Group,
			Message:    "The failure of " + t.Limit + " would stop I/O, although group " + d.Group + " uses zones.",
			Cause:      "resource " + d.Name + ": " + t.Impact.Cause,
			Correction: fix,
			Command:    "holdfast explain failure"}
	})
}

// checkQuorumSetting reports offline nodes that quorum does not keep from writing.
func (f *Collector) checkQuorumSetting(d *model.Definition) {
	for _, node := range replica.NodesMissingQuorum(f.World, d) {
		if replica.IsNodeUndecided(f.World, node) {
			continue
		}
		f.Add("missed quorum "+node, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning,
				Message:    "Quorum is not in effect on node " + node + ", so a split brain is possible.",
				Cause:      "the node has been offline since quorum was turned on",
				Correction: "Start its satellite. If the host is permanently lost, run 'node lost " + node + "'.",
				Command:    "holdfast explain node " + node}
		})
	}
}

func (f *Collector) addInactiveVoters(d *model.Definition, nodes string) {
	f.Add("inactive voters "+nodes, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning,
			Message: "The failure of one more node would stop I/O.",
			Cause:   "the inactive disk on " + nodes + " still counts as a missing vote",
			Correction: "Activate or delete that replica. If its node was evicted, run 'node restore', or " +
				"'node lost' if it will not return.",
			Command: "holdfast explain failure"}
	})
}

// checkZonesDuringSync reports a new disk that shifts the majority into its zone. DRBD counts its vote from the start.
func (f *Collector) checkZonesDuringSync(d *model.Definition, h Health) {
	isNew := func(m member) bool { return m.DRBD != nil && m.DRBD.InitialSync.IsPending }
	if !f.Assessor.RequiresZones(d) || !slices.ContainsFunc(h.members, isNew) {
		return
	}
	if fatal := risk.FatalZone(f.World, d, zone.DiskNodes(f.World, d.Name)); fatal != "" {
		f.Add("zone during sync "+fatal, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning,
				Message:    "The failure of " + fatal + " would stop I/O while a disk is being added.",
				Cause:      "the new disk has a vote, and so has the disk that it may replace",
				Correction: "Wait for the sync. A move then removes the old disk.", Command: "holdfast explain failure"}
		})
	}
}

// isSettled reports whether all nodes of a resource are online, and its votes are not changing.
func (f *Collector) isSettled(d *model.Definition, h Health) bool {
	return len(d.DRBD.FormerPeers) == 0 && !slices.ContainsFunc(h.members, func(m member) bool {
		isChanging := m.Deleting != nil || m.Toggle != model.ToggleNone || m.Created == nil
		return !m.Inactive && (isChanging || !m.isReporting())
	})
}

// awaitsPeer reports whether a node has started without its peer, which has not followed within the usual time or has
// been evicted.
func (m member) awaitsPeer() bool {
	if !m.isReporting() || !m.status.DRBD.AwaitsPeer {
		return false
	}
	return m.status.LinkDownOverdue || len(m.status.DRBD.Links) == 0
}

func (f *Collector) addAwaitedPeer(d *model.Definition, node string) {
	f.Add("awaits peer "+node, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertSuspended, Severity: v1.AlertCritical,
			Message: "I/O is suspended on " + node + " until its peer has connected.",
			Cause:   "the node has started alone, and without quorum it cannot know whether its peer has newer data",
			Correction: "Start the peer, and restore it if it was evicted. To use the data on " + node + " anyway, " +
				"make sure that the peer is off, and run 'resource-definition drbd-options --quorum off RESOURCE'. " +
				"Then repeat it with --unset-quorum instead, or the next start is not protected.",
			Command: "holdfast explain resource " + d.Name}
	})
}

func (f *Collector) addAwaitedDisk(d *model.Definition, lone *model.Resource) {
	f.Add("awaits disk "+d.Name, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertSuspended, Severity: v1.AlertCritical,
			Message:    "I/O is suspended until the disk on " + lone.Node + " is back.",
			Cause:      replica.LoneDiskCause(lone),
			Correction: replica.AdviceToResume(f.World, lone),
			Command:    "holdfast explain resource " + d.Name}
	})
}
