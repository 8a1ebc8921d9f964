package page

import (
	"cmp"
	"net/url"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func protectionActions() []Action {
	return []Action{restoreBackupAction(), verifyBackupAction(), abortBackupAction(), addBucketAction(),
		restoreAllAction(), deleteRemoteAction(), addScheduleAction(),
		editBucketAction(), bucketKeysAction(), deleteBackupAction(), editScheduleAction(), deleteScheduleAction(),
		toggleScheduleAction("enable", "Enable", "The first backup is created at the next scheduled time."),
		toggleScheduleAction("disable", "Disable",
			"Existing backups are kept. The setting of a volume overrides that of its group, "+
				"which overrides the setting for all volumes.")}
}

// restoreBackupAction returns the action that creates a volume from the newest backup of another volume,
// which may have been deleted.
func restoreBackupAction() Action {
	return Action{
		Name:   "restore-backup",
		Button: "Start restore",
		Title:  func(url.Values) string { return "Restore a backup" },
		Back:   newVolumeLink,
		Text:   "The backup is restored into a new volume. Nothing is overwritten.",
		Fields: func(f Facts, _ url.Values) []Field {
			source := Field{
				Name:  "source",
				Label: "Source volume",
				Kind:  "text",
				Help:  "The name of the volume that was backed up; it does not have to exist anymore",
			}
			for d := range f.World.Definitions.All {
				if len(source.Options) < maxHits {
					source.Options = append(source.Options, Option{Value: d.Name})
				}
			}
			node := Field{
				Name:  "node",
				Label: "Node",
				Kind:  "select",
				// Only the backup's manifest names the storage pools, so the controller chooses by default.
				Options: append([]Option{{"", "any node that has the storage pool"}},
					nodeOptions(f.World, func(n *model.Node) bool {
						return !replica.IsNodeVacating(f.World, n.Name)
					})...),
			}
			pool := poolField(f, "same as in the backup")
			pool.Help = "On the command line, this is --storpool-rename"
			return []Field{remoteField(f), source, {Name: "name", Label: "Name of the new volume", Kind: "text"}, node,
				pool, {Name: "id", Label: "Backup ID", Kind: "text",
					Help: "Leave empty for the newest backup, unless several volumes have had that name"}}
		},
		Call: restoreBackupCall,
	}
}

func restoreBackupCall(v url.Values) (Call, []FieldError) {
	source, n := strings.TrimSpace(v.Get("source")), strings.TrimSpace(v.Get("name"))
	o := options{values: v,
		args: []string{"holdfast", "backup", "restore", v.Get("remote"), v.Get("node"), n, "--resource", source}}
	id := cmp.Or(o.text("id"), new(""))
	body := v1.BackupRestore{SrcRscName: source, LastBackup: *id, TargetRscName: n, NodeName: v.Get("node")}
	if pool := v.Get("pool"); pool != "" {
		body.StorPoolMap, o.args = map[string]string{"*": pool}, append(o.args, "--storpool-rename", "*="+pool)
	}
	return Call{Method: "POST", Path: apiPath("remotes", v.Get("remote"), "backups", "restore"), Body: body,
		Command: commandLine(o.args...)}, checkRequired(v, "remote", "source", "name")
}

func addScheduleAction() Action {
	return Action{
		Name:   "add-schedule",
		Button: "Create schedule",
		Back:   protectionLink,
		Title:  func(url.Values) string { return "New backup schedule" },
		Text:   "The schedule has no effect until it is enabled for volumes.",
		Fields: scheduleFields,
		Call: func(v url.Values) (Call, []FieldError) {
			n := strings.TrimSpace(v.Get("name"))
			full, incremental := strings.TrimSpace(v.Get("full")), strings.TrimSpace(v.Get("incremental"))
			args := []string{"holdfast", "schedule", "create", n, full}
			if incremental != "" {
				args = append(args, "--incremental-cron", incremental)
			}
			body := v1.Schedule{
				ScheduleName:    n,
				FullCron:        full,
				IncCron:         incremental,
				RestoreTestCron: strings.TrimSpace(v.Get("restore_test")),
			}
			if body.RestoreTestCron != "" {
				args = append(args, "--restore-test-cron", body.RestoreTestCron)
			}
			if keep := strings.TrimSpace(v.Get("keep")); keep != "" {
				count, err := strconv.ParseInt(keep, 10, 32)
				if err != nil || count < 1 {
					return Call{}, []FieldError{{"keep", "Enter a number of at least 1, or leave the field empty."}}
				}
				body.KeepRemote, body.KeepLocal = new(int32(count)), new(int32(count))
				args = append(args, "--keep-remote", keep, "--keep-local", keep)
			}
			o := options{values: v, args: args}
			body.RetentionByAge = v1.RetentionByAge{KeepHourly: o.count("keep-hourly"),
				KeepDaily: o.count("keep-daily"), KeepWeekly: o.count("keep-weekly"),
				KeepMonthly: o.count("keep-monthly")}
			return Call{
				Method:  "POST",
				Path:    "/v1/schedules",
				Body:    body,
				Command: commandLine(o.args...),
			}, append(checkRequired(v, "name", "full"), o.invalid...)
		},
	}
}

// toggleScheduleAction returns the action that enables or disables a schedule for the named volumes, or for all
// volumes if none is named.
func toggleScheduleAction(verb, label, text string) Action {
	return Action{
		Name:   verb + "-schedule",
		Button: label + " schedule",
		Back:   protectionLink,
		Split:  splitByVolume,
		Text:   text,
		Title: func(v url.Values) string {
			if v.Get("volume") == "" {
				return label + " a schedule for all volumes"
			}
			return label + " a schedule for " + volumeSubject(v)
		},
		Fields: func(f Facts, v url.Values) []Field {
			schedule := Field{Name: "schedule", Label: "Schedule", Kind: "select"}
			for s := range f.World.Schedules.All {
				schedule.Options = append(schedule.Options, Option{s.Name, s.Name})
			}
			return []Field{hiddenField("volume"), schedule, remoteField(f)}
		},
		Call: func(v url.Values) (Call, []FieldError) {
			args := []string{"holdfast", "backup", "schedule", verb, v.Get("remote"), v.Get("schedule")}
			if n := v.Get("volume"); n != "" {
				args = append(args, "--rd", n)
			}
			return Call{
				Method:  "PUT",
				Path:    apiPath("remotes", v.Get("remote"), "backups", "schedule", v.Get("schedule"), verb),
				Body:    v1.BackupSchedule{RscName: v.Get("volume")},
				Command: commandLine(args...),
			}, checkRequired(v, "schedule", "remote")
		},
	}
}

func verifyBackupAction() Action {
	return Action{
		Name:   "verify-backup",
		Button: "Start restore test",
		Back:   protectionLink,
		Title:  func(v url.Values) string { return "Verify the newest backup of " + v.Get("volume") },
		Text: "The backup is restored into a temporary volume, checked, and removed again. " +
			"The volume itself is not affected.",
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("volume"), hiddenField("remote")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method: "POST",
				Path:   apiPath("remotes", v.Get("remote"), "backups", "verify"),
				Body:   v1.BackupVerify{RscName: v.Get("volume"), Restore: true},
				Command: commandLine("holdfast", "backup", "verify", v.Get("remote"), "--resource", v.Get("volume"),
					"--restore"),
			}, nil
		},
	}
}

func abortBackupAction() Action {
	return Action{
		Name:   "abort-backup",
		Button: "Abort transfers",
		Back:   protectionLink,
		Title:  func(v url.Values) string { return "Abort the transfers of " + v.Get("volume") },
		Text: "Its running backups and restores on this remote are aborted, and their partial data is removed. " +
			"Complete backups are kept.",
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("volume"), hiddenField("remote")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "POST",
				Path:    apiPath("remotes", v.Get("remote"), "backups", "abort"),
				Body:    v1.BackupAbort{RscName: v.Get("volume")},
				Command: commandLine("holdfast", "backup", "abort", v.Get("remote"), v.Get("volume")),
			}, nil
		},
	}
}

func deleteRemoteAction() Action {
	return Action{
		Name:   "delete-remote",
		Button: "Delete remote",
		Back:   protectionLink,
		Title:  func(v url.Values) string { return "Delete remote " + v.Get("remote") },
		Text: "Holdfast deletes the address and the keys of the remote and sends no more backups to it. " +
			"Existing backups are not deleted.",
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("remote")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "DELETE",
				Path:    "/v1/remotes?remote_name=" + url.QueryEscape(v.Get("remote")),
				Command: commandLine("holdfast", "remote", "delete", v.Get("remote")),
			}, nil
		},
	}
}

func deleteScheduleAction() Action {
	return Action{
		Name:   "delete-schedule",
		Button: "Delete schedule",
		Back:   protectionLink,
		Title:  func(v url.Values) string { return "Delete schedule " + v.Get("schedule") },
		Text:   "The schedule creates no more backups. Existing backups are kept.",
		Fields: func(Facts, url.Values) []Field { return []Field{hiddenField("schedule")} },
		Call: func(v url.Values) (Call, []FieldError) {
			return Call{
				Method:  "DELETE",
				Path:    apiPath("schedules", v.Get("schedule")),
				Command: commandLine("holdfast", "schedule", "delete", v.Get("schedule")),
			}, nil
		},
	}
}

func scheduleFields(Facts, url.Values) []Field {
	return []Field{{
		Name:  "name",
		Label: "Name",
		Kind:  "text",
	}, {
		Name:  "full",
		Label: "Full backups",
		Kind:  "text",
		Value: "0 2 * * 6",
		Help:  "Cron expression (minute, hour, day, month, day of the week); the default is Saturdays at 02:00",
	}, {
		Name:  "incremental",
		Label: "Incremental backups",
		Kind:  "text",
		Value: "0 2 * * 0-5",
		Help:  "Cron expression; leave empty for none",
	}, {
		Name:  "keep",
		Label: "Full backups to keep",
		Kind:  "text",
		Help:  "Includes their incrementals and snapshots; if empty, all are kept, or one if you also keep by age",
	}, {
		Name:  "restore_test",
		Label: "Restore tests",
		Kind:  "text",
		Help:  "Cron expression, such as 0 6 * * 0; leave empty for none",
	},
		{Name: "keep-hourly", Label: "Hourly backups to keep", Kind: "text",
			Help: "If you keep backups by age, the other backups before the last full backup are deleted"},
		{Name: "keep-daily", Label: "Daily backups to keep", Kind: "text"},
		{Name: "keep-weekly", Label: "Weekly backups to keep", Kind: "text"},
		{Name: "keep-monthly", Label: "Monthly backups to keep", Kind: "text"},
	}
}
