// Package schedule is the API of backup schedules: when resources are backed up, and which.
//
// Invariant: a schedule is in effect for a resource by properties of the resource definition,
// its group or the controller; the closest one that says anything decides.
package schedule

import (
	"fmt"
	"strings"
	"time"

	"github.com/adhocore/gronx"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

const mask = v1.MaskSchedule

// Routes lists the calls of the object.
func Routes() []routes.Route {
	const use = "/remotes/{remote}/backups/schedule/{schedule}"
	return []routes.Route{
		{Method: "GET", Path: "/schedules", Read: list},
		{Method: "POST", Path: "/schedules", Mask: mask | v1.MaskCreate, Body: routes.New[v1.Schedule], Write: create, NoWait: true},
		{Method: "PUT", Path: "/schedules/{schedule}", Mask: mask | v1.MaskModify, Body: routes.New[v1.ScheduleModify], Write: modify, NoWait: true},
		{Method: "DELETE", Path: "/schedules/{schedule}", Mask: mask | v1.MaskDelete, Write: remove, NoWait: true},
		{Method: "PUT", Path: use + "/enable", Mask: mask | v1.MaskModify, Body: routes.New[v1.BackupSchedule], Write: enable, NoWait: true},
		{Method: "PUT", Path: use + "/disable", Mask: mask | v1.MaskModify, Body: routes.New[v1.BackupSchedule], Write: disable, NoWait: true},
		{Method: "DELETE", Path: use + "/delete", Mask: mask | v1.MaskDelete, Write: drop, NoWait: true},
		{Method: "GET", Path: "/view/schedules-by-resource", Read: byResource},
		{Method: "GET", Path: "/view/schedules-by-resource/{resource}", Read: levelsOf},
	}
}

func inline(n string) string { return "schedule '" + n + "'" }

func list(w *model.World, _ *routes.Request) (any, error) {
	out := v1.ScheduleList{Data: []v1.Schedule{}}
	for s := range w.Schedules.All {
		one := v1.Schedule{ScheduleName: s.Name, FullCron: s.FullCron, IncCron: s.IncCron, KeepLocal: small(s.KeepLocal), KeepRemote: small(s.KeepRemote), OnFailure: "SKIP", RestoreTestCron: s.RestoreTestCron}
		if s.RetryOnFail {
			one.OnFailure, one.MaxRetries = "RETRY", small(s.MaxRetries)
		}
		out.Data = append(out.Data, one)
	}
	return out, nil
}

func small(n *int) *int32 {
	if n == nil {
		return nil
	}
	v := int32(*n)
	return &v
}

func create(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.Schedule)
	if f := name.CheckSchedule(in.ScheduleName); f != nil {
		return nil, f
	}
	if _, taken := tx.Schedules.Get(in.ScheduleName); taken {
		return nil, apicall.Exists(v1.FailExistsSchedule, inline(in.ScheduleName)).Ref("Schedule", in.ScheduleName)
	}
	if in.FullCron == "" {
		return nil, apierror.New(v1.FailInvalidBackupConfig, "The schedule cannot be created.").Because("field 'full_cron' is missing or empty").Fix("Say when full backups are made, such as '0 2 * * *'.")
	}
	s := &model.Schedule{Name: in.ScheduleName, UUID: tx.NewUUID()}
	if err := change(s, v1.ScheduleModify{FullCron: in.FullCron, IncCron: in.IncCron, KeepLocal: in.KeepLocal, KeepRemote: in.KeepRemote, OnFailure: in.OnFailure, MaxRetries: in.MaxRetries, RestoreTestCron: in.RestoreTestCron}); err != nil {
		return nil, err
	}
	tx.PutSchedule(s)
	return []v1.ApiCallRc{apicall.Created(inline(s.Name), s.UUID, "Schedule", s.Name)}, nil
}

// change takes over what is given; the rest stays.
func change(s *model.Schedule, in v1.ScheduleModify) error {
	for _, c := range []struct {
		field, value string
		to           *string
	}{{"full_cron", in.FullCron, &s.FullCron}, {"inc_cron", in.IncCron, &s.IncCron}, {"restore_test_cron", in.RestoreTestCron, &s.RestoreTestCron}} {
		if c.value == "" {
			continue
		}
		if err := checkCron(c.field, c.value); err != nil {
			return err
		}
		*c.to = c.value
	}
	for _, k := range []struct {
		given *int32
		to    **int
	}{{in.KeepLocal, &s.KeepLocal}, {in.KeepRemote, &s.KeepRemote}, {in.MaxRetries, &s.MaxRetries}} {
		if k.given != nil {
			n := int(*k.given)
			*k.to = &n
			if n < 0 {
				*k.to = nil
			}
		}
	}
	switch strings.ToUpper(in.OnFailure) {
	case "":
	case "RETRY", "SKIP":
		s.RetryOnFail = strings.EqualFold(in.OnFailure, "RETRY")
	default:
		return apierror.New(v1.FailInvalidBackupConfig, "'%s' is nothing that can be done on a failure.", in.OnFailure).Because("field 'on_failure' has an unknown value").Fix("Use SKIP or RETRY.")
	}
	return nil
}

func checkCron(field, expr string) error {
	bad := apierror.New(v1.FailInvalidBackupConfig, "'%s' is no time for backups.", expr)
	const fix = "Write minute, hour, day of the month, month and day of the week, such as '30 2 * * 1-5'."
	if n := len(strings.Fields(expr)); n != 5 {
		return bad.Because("field '%s' has %d parts, and five are needed", field, n).Fix(fix)
	}
	if !gronx.IsValid(expr) {
		return bad.Because("field '%s' has a part that cannot be read", field).Fix(fix)
	}
	if _, err := gronx.NextTickAfter(expr, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), false); err != nil {
		return bad.Because("field '%s': that day never comes", field).Fix(fix)
	}
	return nil
}

func find(w *model.World, n string) (*model.Schedule, error) {
	s, ok := w.Schedules.Get(n)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundSchedule, inline(n), "Schedule", n)
	}
	return s, nil
}

func modify(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	old, err := find(tx.World, r.Param("schedule"))
	if err != nil {
		return nil, err
	}
	next := *old
	if err := change(&next, *r.Body.(*v1.ScheduleModify)); err != nil {
		return nil, err
	}
	tx.PutSchedule(&next)
	return []v1.ApiCallRc{apicall.Modified(inline(next.Name), next.UUID, "Schedule", next.Name)}, nil
}

func remove(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n := r.Param("schedule")
	s, ok := tx.Schedules.Get(n)
	if !ok {
		return []v1.ApiCallRc{apicall.Missing(inline(n), "Schedule", n)}, nil
	}
	forget(tx, func(u use) bool { return model.Key(u.schedule) == model.Key(n) })
	tx.DeleteSchedule(n)
	return []v1.ApiCallRc{apicall.Deleted(inline(s.Name), s.UUID, "Schedule", s.Name)}, nil
}

// next is the first time after a moment at which a cron expression is due; zero for none.
func next(expr string, after time.Time) time.Time {
	if expr == "" {
		return time.Time{}
	}
	at, err := gronx.NextTickAfter(expr, after, false)
	if err != nil {
		return time.Time{}
	}
	return at
}

func messageFor(what, schedule, where, remote string) string {
	return fmt.Sprintf("Backups by schedule '%s' to remote '%s' are %s for %s.", schedule, remote, what, where)
}
