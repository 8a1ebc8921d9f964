package snapshot

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/risk"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/rollback"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func alerts() health.Checks {
	return health.Checks{
		Resource: func(f *health.Collector, d *model.Definition, h health.Health) {
			checkAutoSnapshots(f, d)
			if checkStalledCopy(f, d, h) {
				f.MarkExplained(d)
			}
		},
		Cluster: func(f *health.Collector) {
			for d := range f.World.Definitions.All {
				checkRollback(f, d)
			}
			checkFailedSnapshots(f)
			checkLostSnapshots(f)
			checkSoleSnapshots(f)
			checkFailedRollbacks(f)
		},
	}
}

// checkAutoSnapshots reports a resource whose automatic snapshots are failing.
func checkAutoSnapshots(f *health.Collector, d *model.Definition) {
	if d.AutoSnapshotFailure == nil {
		return
	}
	f.Add("auto snapshot "+d.AutoSnapshotFailure.Reason, d.Name, func() v1.Alert {
		return v1.Alert{
			Kind:       v1.AlertBackup,
			Severity:   v1.AlertWarning,
			Message:    "Automatic snapshots are failing.",
			Cause:      d.AutoSnapshotFailure.Reason,
			Correction: "Fix the cause; the snapshots then resume automatically.",
			Command:    "holdfast snapshot list",
			Since:      d.AutoSnapshotFailure.Since.UnixMilli(),
		}
	})
}

// checkLostSnapshots reports snapshots that are missing from the storage of a node.
func checkLostSnapshots(f *health.Collector) {
	for s := range f.World.Snapshots.All {
		d, ok := f.World.Definitions.Get(s.Definition)
		if !ok || d.Deleting != nil {
			continue
		}
		for _, n := range s.Nodes {
			if !f.World.SnapshotLost(s, n) {
				continue
			}
			f.Add("lost snapshot "+s.Name+" "+model.Key(n.Node), d.Name, func() v1.Alert {
				return v1.Alert{
					Kind:       v1.AlertBackup,
					Severity:   v1.AlertWarning,
					Node:       n.Node,
					Message:    "Snapshot " + s.Name + " is missing from the storage of node " + n.Node + ".",
					Cause:      "something other than Holdfast removed it, or its storage was replaced",
					Correction: "Restore the storage, or delete the snapshot on that node.",
					Command:    "holdfast snapshot delete " + d.Name + " " + s.Name + " -n " + n.Node,
				}
			})
		}
	}
}

// checkSoleSnapshots reports resources that consist of a snapshot on an offline node, as at a second site.
func checkSoleSnapshots(f *health.Collector) {
	sole := risk.SoleSnapshots(f.World)
	for _, node := range slices.Sorted(maps.Keys(sole)) {
		if f.World.Online(node) || health.IsNodePending(f.World, node) {
			continue
		}
		for _, name := range sole[node] {
			f.Add("sole snapshot "+model.Key(node), name, func() v1.Alert {
				return v1.Alert{
					Kind:       v1.AlertBackup,
					Severity:   v1.AlertWarning,
					Node:       node,
					Message:    "The newest snapshot cannot be restored, and there are no replicas.",
					Cause:      "the snapshot is only on node " + node + ", which is offline",
					Correction: "Bring " + node + " back online. At a second site, the next shipment also ends this.",
					Command:    "holdfast snapshot list -n " + node,
					Since:      f.OfflineSince([]string{node}),
				}
			})
		}
	}
}

// checkFailedSnapshots reports snapshots that a satellite cannot create or delete.
func checkFailedSnapshots(f *health.Collector) {
	for st := range f.World.SnapshotStatus.All {
		p := st.Problem
		if st.Progress != model.ProgressFailed || p == nil || !f.World.Online(st.Node) {
			continue
		}
		if slices.ContainsFunc(st.Snapshots, func(r link.SnapshotReport) bool { return r.Lost }) {
			continue // reported by checkLostSnapshots
		}
		f.Add("failed snapshot "+st.Node+" "+p.Cause, st.Definition, func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertFailed,
				Severity:   v1.AlertWarning,
				Node:       st.Node,
				Message:    describe.WithFinalPeriod(p.Message),
				Cause:      p.Cause,
				Correction: p.Correction,
				Command:    "holdfast snapshot list -r " + st.Definition,
			}
		})
	}
}

// checkRollback raises an alert for a rollback that cannot create its replicas.
func checkRollback(f *health.Collector, d *model.Definition) {
	if d.Rollback != nil && d.Deleting != nil {
		// Such a resource has no replicas for the moment, so Evaluate skips it and it is counted here.
		state := health.StateCreating
		if d.Rollback.BlockedReason != "" {
			state = health.StateUnavailable
		}
		health.CountState(&f.Status.Resources, state)
	}
	cause := rollback.BlockedReason(f.World, d)
	if cause == "" {
		return
	}
	alert := v1.Alert{Kind: v1.AlertFailed, Severity: v1.AlertWarning, Cause: cause,
		Message:    "The rollback of " + d.Name + " to snapshot " + d.Rollback.Snapshot + " is waiting.",
		Correction: rollback.Correction(f.World, d),
		Command:    "holdfast explain resource " + d.Name}
	if d.Deleting != nil {
		alert.Kind, alert.Severity, alert.Since = v1.AlertUnavailable, v1.AlertCritical, d.Deleting.UnixMilli()
	}
	if rollback.IsReversible(d) {
		alert.Correction += " To cancel it and restore the previous data, roll back to the safety snapshot; " +
			"anything written since the rollback began is then lost."
		alert.Command = "holdfast snapshot rollback " + d.Name + " " + d.Rollback.SafetySnapshot
	}
	f.Add("rollback "+d.Name, d.Name, func() v1.Alert { return alert })
}

// checkFailedRollbacks raises an alert for each failed rollback, until its safety snapshot is deleted.
func checkFailedRollbacks(f *health.Collector) {
	for s := range f.World.Snapshots.All {
		if !rollback.HasFailed(s) || s.Deleting != nil {
			continue
		}
		f.Add("failed rollback "+s.UUID, s.Definition, func() v1.Alert {
			alert := v1.Alert{
				Kind:     v1.AlertFailed,
				Severity: v1.AlertWarning,
				Cause:    s.Safety.Failure,
				Since:    s.Safety.FailedAt.UnixMilli(),
				Message:  "The rollback of " + s.Definition + " to snapshot " + s.Safety.Target + " failed.",
				Correction: "Snapshot " + s.Name + " has the data from before the rollback. Check that the resource " +
					"has this data, or restore it; then delete the snapshot to acknowledge the failure.",
				Command: "holdfast snapshot delete " + s.Definition + " " + s.Name,
			}
			// Usable replicas are no proof of the data: they may have been created empty since the failure.
			d, ok := f.World.Definitions.Get(s.Definition)
			if !ok || !s.Safety.Restored || f.Resources[d].Usable == 0 {
				alert.Severity, alert.Command = v1.AlertCritical, "holdfast snapshot list -r "+s.Definition
				alert.Correction = "Do not delete snapshot " + s.Name + " yet: only it has the data from before the " +
					"rollback. Restore it into a new resource with 'snapshot volume-definition restore' and " +
					"'snapshot resource restore'. Deleting it then ends this alert."
			}
			return alert
		})
	}
}

// checkStalledCopy raises an alert if a clone or a restore waits for an offline node, and reports whether it did.
// Such a resource has no usable data yet, so the alerts about its replicas would be misleading.
func checkStalledCopy(f *health.Collector, d *model.Definition, h health.Health) bool {
	var nodes []string
	for m := range h.Members {
		for _, v := range m.Volumes {
			if m.Deleting == nil && v.IsCopying() {
				nodes = append(nodes, m.Node, v.From.Copy.Node) // the source is empty for a local copy
			}
		}
	}
	offline := slices.DeleteFunc(nodes, func(n string) bool {
		return n == "" || f.World.Online(n) || health.IsNodePending(f.World, n)
	})
	if len(offline) == 0 {
		return false
	}
	slices.Sort(offline)
	names := describe.List(slices.Compact(slices.Clone(offline)))
	f.Add("copy "+names, d.Name, func() v1.Alert {
		return v1.Alert{
			Kind:       v1.AlertOperation,
			Severity:   v1.AlertWarning,
			Message:    "A clone or a restore is stalled, and its new resource cannot be used yet.",
			Cause:      "the data cannot be copied while the satellite is offline on " + names,
			Correction: "Start the satellite or the host, or cancel the operation.",
			Command:    "holdfast operation list --states running",
			Since:      f.OfflineSince(offline),
		}
	})
	return true
}
