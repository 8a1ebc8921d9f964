package v1

import "fmt"

// ScheduleDetailsList lists the levels at which the schedules of a resource are set.
type ScheduleDetailsList struct {
	Data []ScheduleDetails `json:"data,omitempty"`
}

// ScheduleDetails reports the levels at which a schedule is enabled or disabled.
type ScheduleDetails struct {
	RemoteName   string `json:"remote_name"`
	ScheduleName string `json:"schedule_name"`
	// Ctrl, RscGrp and RscDfn are nil if nothing is set at that level.
	Ctrl   *bool `json:"ctrl,omitempty"`
	RscGrp *bool `json:"rsc_grp,omitempty"`
	RscDfn *bool `json:"rsc_dfn,omitempty"`
}

// ScheduledRscsList lists the resources that have a schedule.
type ScheduledRscsList struct {
	Data []ScheduledRscs `json:"data,omitempty"`
}

// ScheduledRscs holds the times of a resource's last and next backups. Times are in Unix milliseconds, or -1
// if there is no such backup.
type ScheduledRscs struct {
	RscName         string `json:"rsc_name"`
	RemoteName      string `json:"remote_name,omitempty"`
	ScheduleName    string `json:"schedule_name,omitempty"`
	Reason          string `json:"reason,omitempty"`
	LastSnapTime    int64  `json:"last_snap_time"`
	LastSnapInc     bool   `json:"last_snap_inc"`
	NextExecTime    int64  `json:"next_exec_time"`
	NextExecInc     bool   `json:"next_exec_inc"`
	NextPlannedFull int64  `json:"next_planned_full"`
	NextPlannedInc  int64  `json:"next_planned_inc"`
}

// ScheduleList lists the schedules.
type ScheduleList struct {
	Data []Schedule `json:"data,omitempty"`
}

// Schedule specifies when to create backups and how many to retain.
type Schedule struct {
	ScheduleName string `json:"schedule_name"`
	FullCron     string `json:"full_cron"`
	IncCron      string `json:"inc_cron,omitempty"`
	KeepLocal    *int32 `json:"keep_local,omitempty"`
	KeepRemote   *int32 `json:"keep_remote,omitempty"`
	OnFailure    string `json:"on_failure,omitempty"`
	MaxRetries   *int32 `json:"max_retries,omitempty"`
	// RestoreTestCron specifies when the newest backup gets a restore test.
	RestoreTestCron string `json:"restore_test_cron,omitempty"`
	RetentionByAge
}

// ScheduleModify changes a schedule.
type ScheduleModify struct {
	FullCron        string `json:"full_cron,omitempty"`
	IncCron         string `json:"inc_cron,omitempty"`
	KeepLocal       *int32 `json:"keep_local,omitempty"`
	KeepRemote      *int32 `json:"keep_remote,omitempty"`
	OnFailure       string `json:"on_failure,omitempty"`
	MaxRetries      *int32 `json:"max_retries,omitempty"`
	RestoreTestCron string `json:"restore_test_cron,omitempty"`
	RetentionByAge
}

// RetentionByAge keeps the newest backup of each of the last hours, days, weeks and months in the controller's time
// zone, in addition to the backups that KeepRemote keeps. A nil field leaves its setting unchanged, and 0 removes it.
type RetentionByAge struct {
	KeepHourly  *int32 `json:"keep_hourly,omitempty"`
	KeepDaily   *int32 `json:"keep_daily,omitempty"`
	KeepWeekly  *int32 `json:"keep_weekly,omitempty"`
	KeepMonthly *int32 `json:"keep_monthly,omitempty"`
}

// Periods describes the settings, as in "7 daily".
func (r RetentionByAge) Periods() (out []string) {
	names := []string{" hourly", " daily", " weekly", " monthly"}
	for i, count := range []*int32{r.KeepHourly, r.KeepDaily, r.KeepWeekly, r.KeepMonthly} {
		if count != nil {
			out = append(out, fmt.Sprint(*count, names[i]))
		}
	}
	return out
}

// RetentionRequest asks which backups a schedule would keep. The optional fields override its settings.
type RetentionRequest struct {
	ScheduleName string `json:"schedule_name"`
	KeepRemote   *int32 `json:"keep_remote,omitempty"`
	RetentionByAge
}

// RetentionDecision says whether a schedule keeps a backup.
type RetentionDecision struct {
	Backup string `json:"backup"`
	// Timestamp is the Unix time of its data in milliseconds.
	Timestamp int64 `json:"timestamp"`
	// KeptFor lists the reasons to keep it. If there are none, the schedule's next backup deletes it.
	KeptFor []string `json:"kept_for,omitempty"`
}
