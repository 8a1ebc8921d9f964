package recovery

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
)

func alerts() health.Checks {
	return health.Checks{Cluster: func(f *health.Collector) {
		checkSafeMode(f)
		checkDatabaseBackup(f)
	}}
}

func checkDatabaseBackup(f *health.Collector) {
	if reason := f.World.ControllerStatus().DatabaseBackupError; reason != "" {
		f.Add("database backup", "", func() v1.Alert {
			return v1.Alert{Kind: v1.AlertBackup, Severity: v1.AlertWarning, Cause: reason,
				Message:    "The automatic backup of the controller's database has failed.",
				Correction: "Fix the cause. The backup is retried every minute."}
		})
	}
}

func checkSafeMode(f *health.Collector) {
	g := f.World.ControllerStatus()
	if g.SafeModeReason != "" {
		f.Add("safe mode", "", func() v1.Alert {
			return v1.Alert{
				Kind:     v1.AlertSafeMode,
				Severity: v1.AlertCritical,
				Message:  "The controller is in safe mode and changes nothing on the nodes.",
				Cause:    g.SafeModeReason,
				Correction: "Review the differences, and confirm them with 'holdfast controller compare --confirm'. " +
					"That adds what the database has missed.",
				Command: "holdfast controller compare",
			}
		})
	}
}
