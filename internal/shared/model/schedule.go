package model

import v1 "github.com/holdfast-storage/holdfast/api/v1"

// Schedule defines when backups are created and how many are kept.
type Schedule struct {
	Name string
	UUID string
	// FullCron and IncCron are five-field cron expressions for full and incremental backups.
	FullCron string
	IncCron  string `json:",omitempty"`
	// RestoreTestCron is the cron expression for restore tests of the newest backup; empty disables them.
	RestoreTestCron string `json:",omitempty"`
	// KeepLocal and KeepRemote are the numbers of full backups to keep, each with its incrementals; nil keeps
	// all.
	KeepLocal  *int `json:",omitempty"`
	KeepRemote *int `json:",omitempty"`
	// KeepByAge retains further backups on the remote.
	KeepByAge v1.RetentionByAge `json:",omitzero"`
	// RetryOnFail retries a failed backup up to MaxRetries times, or until it succeeds if MaxRetries is nil.
	RetryOnFail bool `json:",omitempty"`
	MaxRetries  *int `json:",omitempty"`
	// Unconfirmed is set from a database restore until the next change. The retention may have been extended since the
	// database was backed up, so no backup expires meanwhile.
	Unconfirmed bool `json:",omitempty"`
}

func (w *World) putSchedule(s *Schedule) { w.Schedules.m.set(Key(s.Name), s) }

// PutSchedule stores a schedule.
func (tx *Tx) PutSchedule(s *Schedule) {
	tx.putSchedule(s)
	tx.record(kindSchedule, Key(s.Name), s)
	tx.touched.Schedules = true
}

// DeleteSchedule removes a schedule.
func (tx *Tx) DeleteSchedule(name string) {
	tx.Schedules.m.delete(Key(name))
	tx.record(kindSchedule, Key(name), nil)
}
