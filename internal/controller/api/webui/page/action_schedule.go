package page

import (
	"net/url"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// keepAll is the API's number for a retention without a limit.
const keepAll = -1

func retentionByAgeFields() []string {
	return []string{"keep-hourly", "keep-daily", "keep-weekly", "keep-monthly"}
}

func editScheduleAction() Action {
	isRetentionEdited := func(v url.Values) bool {
		return isEdited(v, "keep-remote", "keep-local") || isEdited(v, retentionByAgeFields()...)
	}
	return Action{
		Name:   "edit-schedule",
		Button: "Save schedule",
		Back:   protectionLink,
		Title:  func(v url.Values) string { return "Edit schedule " + v.Get("schedule") },
		Text:   "The changes apply to all volumes for which the schedule is enabled.",
		Fields: editScheduleFields,
		Call:   editScheduleCall,
		Warn: func(_ Facts, v url.Values) string {
			if !isRetentionEdited(v) {
				return ""
			}
			return "The next backup of each volume deletes the backups and snapshots that the schedule no longer keeps."
		},
		Confirm: func(_ Facts, v url.Values) string {
			if !isRetentionEdited(v) {
				return ""
			}
			return v.Get("schedule")
		},
	}
}

func editScheduleFields(f Facts, v url.Values) []Field {
	s, ok := f.World.Schedules.Get(v.Get("schedule"))
	if !ok {
		return []Field{hiddenField("schedule")}
	}
	age := s.KeepByAge
	return editFields(hiddenField("schedule"),
		Field{Name: "full-cron", Label: "Full backups", Kind: "text", Value: s.FullCron,
			Help: "Cron expression (minute, hour, day, month, day of the week)"},
		Field{Name: "incremental-cron", Label: "Incremental backups", Kind: "text", Value: s.IncCron},
		Field{Name: "restore-test-cron", Label: "Restore tests", Kind: "text", Value: s.RestoreTestCron},
		countField("keep-remote", "Full backups to keep",
			"Includes their incrementals; if empty, all are kept, or one if you also keep by age", s.KeepRemote),
		countField("keep-local", "Local snapshots to keep", "If empty, all are kept", s.KeepLocal),
		countField("keep-hourly", "Hourly backups to keep",
			"If you keep backups by age, the other backups before the last full backup are deleted", age.KeepHourly),
		countField("keep-daily", "Daily backups to keep", "", age.KeepDaily),
		countField("keep-weekly", "Weekly backups to keep", "", age.KeepWeekly),
		countField("keep-monthly", "Monthly backups to keep", "", age.KeepMonthly))
}

func editScheduleCall(v url.Values) (Call, []FieldError) {
	const cannotRemove = "This setting cannot be removed from a schedule. Keep it, or create another schedule."
	o := options{values: v, invalid: checkEdited(v),
		args: []string{"holdfast", "schedule", "modify", v.Get("schedule")}}
	body := v1.ScheduleModify{
		FullCron:        o.editedText("full-cron", requiredMessage),
		IncCron:         o.editedText("incremental-cron", cannotRemove),
		RestoreTestCron: o.editedText("restore-test-cron", cannotRemove),
		KeepLocal:       o.editedCount("keep-local", keepAll, "all"),
		KeepRemote:      o.editedCount("keep-remote", keepAll, "all"),
	}
	// To keep all backups, the API removes the retention by age.
	isSet := func(field string) bool { return strings.TrimSpace(v.Get(field)) != "" }
	if body.KeepRemote == nil || *body.KeepRemote != keepAll {
		body.RetentionByAge = v1.RetentionByAge{
			KeepHourly: o.editedCount("keep-hourly", 0, "0"), KeepDaily: o.editedCount("keep-daily", 0, "0"),
			KeepWeekly: o.editedCount("keep-weekly", 0, "0"), KeepMonthly: o.editedCount("keep-monthly", 0, "0"),
		}
	} else if slices.ContainsFunc(retentionByAgeFields(), isSet) {
		o.invalid = append(o.invalid, FieldError{"keep-remote",
			"Keeping all backups excludes keeping them by age. Enter a number, or also empty the fields by age."})
	}
	return Call{Method: "PUT", Path: apiPath("schedules", v.Get("schedule")), Body: body,
		Command: commandLine(o.args...)}, o.invalid
}
