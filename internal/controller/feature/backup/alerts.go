package backup

import (
	"cmp"
	"fmt"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/schedule"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func alerts() health.Checks {
	return health.Checks{
		Resource: func(f *health.Collector, d *model.Definition, _ health.Health) {
			checkRPO(f, d)
			checkIncompleteSchedules(f, d)
		},
		Cluster: func(f *health.Collector) {
			checkFailedBackups(f)
			checkStalledTransfers(f)
			checkDamagedBackups(f)
			checkUnconfirmedSchedules(f)
		},
	}
}

func checkRPO(f *health.Collector, d *model.Definition) {
	if !d.BackupOverdue {
		return
	}
	cause := fmt.Sprintf("%s is %.0f", prop.KeyBackupRPO, backingup.RPO(f.World, d).Minutes())
	f.Add("rpo "+d.Group+" "+cause, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertBackup, Severity: v1.AlertWarning, Cause: cause,
			Message:    "Resources of group " + d.Group + " have no intact backup within their RPO.",
			Correction: "Create a backup, and check that a schedule is enabled and runs often enough.",
			Command:    "holdfast schedule list-by-resource"}
	})
}

// checkStalledTransfers reports queued transfers that cannot start. Their schedules start no further backups.
func checkStalledTransfers(f *health.Collector) {
	for t := range f.World.Transfers.All {
		cause := backingup.StallReason(f.World, t)
		if cause == "" {
			continue
		}
		f.Add("stalled transfer "+cause, t.Definition, func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertBackup,
				Severity:   v1.AlertWarning,
				Message:    "No node can send a queued snapshot, so later scheduled backups wait too.",
				Cause:      cause,
				Correction: "Fix the cause, or cancel the operation so that the next backup takes a new snapshot.",
				Command:    "holdfast operation list",
				Since:      t.Requested.UnixMilli(),
			}
		})
	}
}

// checkFailedBackups reports failed backups, verifications and restore tests that have not been followed by a
// success of the same kind.
func checkFailedBackups(f *health.Collector) {
	newest := map[string]*model.Transfer{}
	for t := range f.World.Transfers.All {
		monitored := t.Kind == model.TransferBackup || t.Kind == model.TransferVerify ||
			t.Kind == model.TransferRestoreTest
		if !monitored || t.Ended == nil || t.Aborted {
			continue
		}
		key := model.Key(string(t.Kind), t.Remote, t.Definition)
		if old := newest[key]; old == nil || t.Requested.After(old.Requested) {
			newest[key] = t
		}
	}
	for key, t := range newest {
		// A restore test includes a verification.
		test := newest[model.Key(string(model.TransferRestoreTest), t.Remote, t.Definition)]
		isRetested := t.Kind == model.TransferVerify && test != nil && test.Problem == "" &&
			test.Requested.After(t.Requested)
		if t.Problem == "" || t.FoundDamage || isRetested {
			continue
		}
		alert := v1.Alert{
			Kind:       v1.AlertBackup,
			Severity:   v1.AlertWarning,
			Message:    "The last backup of " + t.Definition + " to " + t.Remote + " failed.",
			Cause:      t.Problem,
			Correction: "Fix the cause and create a new backup.",
			Command:    "holdfast backup create " + t.Remote + " " + t.Definition,
			Since:      t.Requested.UnixMilli(),
		}
		if replica.UnreplicatedNodes(f.World, t.Definition) != nil {
			alert.Command += " --node " + cmp.Or(t.PreferredNode, "NODE")
		}
		if t.To != nil || t.Remote == model.LocalRemote {
			alert.Command = "holdfast backup list " + t.Remote
		}
		if t.Kind != model.TransferBackup {
			alert.Message = "A backup of " + t.Definition + " at " + t.Remote +
				" failed its restore test or verification."
			alert.Correction = "Fix the cause, create a new backup if necessary, and repeat the check."
			alert.Command = "holdfast backup verify " + t.Remote + " --resource " + t.Definition
		}
		if t.Kind == model.TransferRestoreTest {
			alert.Command += " --restore"
		}
		f.Add("backup "+key, t.Definition, func() v1.Alert { return alert })
	}
}

// checkDamagedBackups reports every backup that is known to be damaged, until it is deleted or passes a
// check.
func checkDamagedBackups(f *health.Collector) {
	for r := range f.World.Remotes.All {
		for _, d := range r.Damage {
			resource := ""
			if _, ok := f.World.Definitions.Get(d.Resource); ok {
				resource = d.Resource
			}
			f.Add("damage "+r.Name+" "+d.Backup, resource, func() v1.Alert {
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

func checkUnconfirmedSchedules(f *health.Collector) {
	for s := range f.World.Schedules.All {
		if !s.Unconfirmed {
			continue
		}
		f.Add("unconfirmed "+s.Name, "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertBackup, Severity: v1.AlertWarning, Command: "holdfast schedule list",
				Message:    "Schedule " + s.Name + " deletes no backups until you confirm its retention.",
				Cause:      "it is from a restored database",
				Correction: "Set the retention again with 'schedule modify " + s.Name + " --keep-remote N'."}
		})
	}
}

// checkIncompleteSchedules reports backups that are enabled, but can never become due.
func checkIncompleteSchedules(f *health.Collector, d *model.Definition) {
	add := func(cause, correction string) {
		f.Add("incomplete "+cause, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertBackup, Severity: v1.AlertWarning, Cause: cause, Correction: correction,
				Message: "Backups are enabled, but never run.",
				Command: "holdfast resource-definition list-properties " + d.Name}
		})
	}
	for _, name := range schedule.Missing(f.World, d) {
		add("schedule '"+name+"' does not exist",
			"Create it with 'schedule create'. Deleting it afterwards ends its backups.")
	}
	// A group may set the interval as a default for those resources that have a target.
	if minutes, _ := strconv.Atoi(cmp.Or(d.Props[keyRunEvery], "0")); minutes > 0 &&
		inheritedProp(f.World, d, keyTargetNode) == "" {
		add("property "+keyTargetNode+" is not set", "Set it, or remove property "+keyRunEvery+".")
	}
}
