package v1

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
}
