package alerts

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// checkDamagedBackups reports every backup that is known to be damaged, until it is deleted or passes a
// check.
func (f *collector) checkDamagedBackups() {
	for r := range f.w.Remotes.All {
		for _, d := range r.Damage {
			resource := ""
			if _, ok := f.w.Definitions.Get(d.Resource); ok {
				resource = d.Resource
			}
			f.add("damage "+r.Name+" "+d.Backup, resource, func() v1.Alert {
				return v1.Alert{
					Kind:     v1.AlertBackup,
					Severity: v1.AlertWarning,
					Cause:    d.Reason,
					Since:    d.Since.UnixMilli(),
					Message:  "Backup " + d.Backup + " at " + r.Name + " is damaged, and so are its incrementals.",
					Correction: "Create a new backup; it will not be based on the damaged one. Then delete the " +
						"damaged backup, or repair it and run 'backup verify'.",
					Command: "holdfast backup delete id --cascade " + r.Name + " " + d.Backup,
				}
			})
		}
	}
}

func (f *collector) checkUnconfirmedSchedules() {
	for s := range f.w.Schedules.All {
		if !s.Unconfirmed {
			continue
		}
		f.add("unconfirmed "+s.Name, "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertBackup, Severity: v1.AlertWarning, Command: "holdfast schedule list",
				Message:    "Schedule " + s.Name + " deletes no backups until you confirm its retention.",
				Cause:      "it is from a restored database",
				Correction: "Set the retention again with 'schedule modify " + s.Name + " --keep-remote N'."}
		})
	}
}
