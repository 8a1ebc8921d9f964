package alerts

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/rollback"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkRollback raises an alert for a rollback that cannot create its replicas.
func (f *collector) checkRollback(d *model.Definition) {
	if d.Rollback != nil && d.Deleting != nil {
		// Such a resource has no replicas for the moment, so Evaluate skips it and it is counted here.
		state := StateCreating
		if d.Rollback.BlockedReason != "" {
			state = StateUnavailable
		}
		countState(&f.out.Resources, state)
	}
	cause := rollback.BlockedReason(f.w, d)
	if cause == "" {
		return
	}
	alert := v1.Alert{Kind: v1.AlertFailed, Severity: v1.AlertWarning, Cause: cause,
		Message:    "The rollback of " + d.Name + " to snapshot " + d.Rollback.Snapshot + " is waiting.",
		Correction: "Fix the cause; the rollback then continues automatically.",
		Command:    "holdfast explain resource " + d.Name}
	if d.Deleting != nil {
		alert.Kind, alert.Severity, alert.Since = v1.AlertUnavailable, v1.AlertCritical, d.Deleting.UnixMilli()
	}
	if rollback.IsReversible(d) {
		alert.Correction += " To cancel it and restore the previous data, roll back to the safety snapshot; " +
			"anything written since the rollback began is then lost."
		alert.Command = "holdfast snapshot rollback " + d.Name + " " + d.Rollback.SafetySnapshot
	}
	f.add("rollback "+d.Name, d.Name, func() v1.Alert { return alert })
}

// checkFailedRollbacks raises an alert for each failed rollback, until its safety snapshot is deleted.
func (f *collector) checkFailedRollbacks() {
	for s := range f.w.Snapshots.All {
		if !rollback.HasFailed(s) || s.Deleting != nil {
			continue
		}
		f.add("failed rollback "+s.UUID, s.Definition, func() v1.Alert {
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
			d, ok := f.w.Definitions.Get(s.Definition)
			if !ok || !s.Safety.Restored || f.healthByDefinition[d].Usable == 0 {
				alert.Severity, alert.Command = v1.AlertCritical, "holdfast snapshot list -r "+s.Definition
				alert.Correction = "Do not delete snapshot " + s.Name + " yet: only it has the data from before the " +
					"rollback. Restore it into a new resource with 'snapshot volume-definition restore' and " +
					"'snapshot resource restore'. Deleting it then ends this alert."
			}
			return alert
		})
	}
}
