package model

// Schedule says when backups are made and how many are kept.
type Schedule struct {
	Name string
	UUID string
	// FullCron and IncCron are in the format of cron, with five fields.
	FullCron string
	IncCron  string `json:",omitempty"`
	// DrillCron is when the newest backup is restored on trial.
	DrillCron string `json:",omitempty"`
	// KeepLocal and KeepRemote count full backups with what rests on them; nil keeps all.
	KeepLocal  *int `json:",omitempty"`
	KeepRemote *int `json:",omitempty"`
	// RetryOnFail repeats a backup that has failed, MaxRetries times or, with nil, until it
	// succeeds.
	RetryOnFail bool `json:",omitempty"`
	MaxRetries  *int `json:",omitempty"`
}

func (w *World) putSchedule(s *Schedule) { w.Schedules.m.Set(Key(s.Name), s) }

// PutSchedule stores a schedule.
func (tx *Tx) PutSchedule(s *Schedule) {
	tx.putSchedule(s)
	tx.record(kindSchedule, Key(s.Name), s)
}

// DeleteSchedule removes a schedule.
func (tx *Tx) DeleteSchedule(name string) {
	tx.Schedules.m.Delete(Key(name))
	tx.record(kindSchedule, Key(name), nil)
}
