// Package schedule implements the endpoints for backup schedules, which determine which resources are backed
// up and when.
//
// Invariant: a schedule is enabled for a resource by properties of the resource definition, its resource
// group or the controller. The most specific level that sets the property takes precedence.
package schedule

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/adhocore/gronx"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

const mask = v1.MaskSchedule

// Routes returns the schedule endpoints.
func Routes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/schedules", list, route.Spec{
			Name: "Schedule.List", Access: authz.Readers,
			Summary: "List backup schedules.",
		}),
		route.Write("POST /v1/schedules", create, route.Spec{
			Name: "Schedule.Create", Access: authz.Administrators, Mask: mask | v1.MaskCreate, NoWait: true,
			Summary: "Create a backup schedule.",
		}),
		route.Write("PUT /v1/schedules/{schedule}", modify, route.Spec{
			Name: "Schedule.Modify", Access: authz.Administrators, Mask: mask | v1.MaskModify, NoWait: true,
			Summary: "Change a backup schedule.",
		}),
		route.Command("DELETE /v1/schedules/{schedule}", remove, route.Spec{
			Name: "Schedule.Delete", Access: authz.Administrators, Mask: mask | v1.MaskDelete, NoWait: true,
			Summary: "Delete a backup schedule.",
		}),
		route.Write("PUT /v1/remotes/{remote}/backups/schedule/{schedule}/enable", enable, route.Spec{
			Name: "Backup.EnableSchedule", Access: authz.Administrators, Mask: mask | v1.MaskModify,
			NoWait:  true,
			Summary: "Enable a schedule for a resource, a group or the cluster.",
		}),
		route.Write("PUT /v1/remotes/{remote}/backups/schedule/{schedule}/disable", disable, route.Spec{
			Name: "Backup.DisableSchedule", Access: authz.Administrators, Mask: mask | v1.MaskModify,
			NoWait:  true,
			Summary: "Disable a schedule for a resource, a group or the cluster.",
		}),
		route.Command("DELETE /v1/remotes/{remote}/backups/schedule/{schedule}/delete", unset, route.Spec{
			Access: authz.Administrators, Mask: mask | v1.MaskDelete, NoWait: true,
			Query:   "rsc_dfn_name rsc_grp_name",
			Summary: "Remove the setting that enables or disables a schedule.",
		}),
		route.Read("GET /v1/view/schedules-by-resource", listByResource, route.Spec{
			Access: authz.Readers, Query: "rsc remote schedule active-only",
			Summary: "List the scheduled backups of resources.",
		}),
		route.Read("GET /v1/view/schedules-by-resource/{resource}", scheduleDetails, route.Spec{
			Name: "Schedule.ByResourceDetails", Access: authz.Readers,
			Summary: "Get the levels at which schedules are set for a resource.",
		}),
	}
}

func displayName(n string) string { return "schedule '" + n + "'" }

func list(w *model.World, _ *route.Request) (v1.ScheduleList, error) {
	out := v1.ScheduleList{Data: []v1.Schedule{}}
	for s := range w.Schedules.All {
		row := v1.Schedule{
			ScheduleName:    s.Name,
			FullCron:        s.FullCron,
			IncCron:         s.IncCron,
			KeepLocal:       toInt32(s.KeepLocal),
			KeepRemote:      toInt32(s.KeepRemote),
			OnFailure:       "SKIP",
			RestoreTestCron: s.RestoreTestCron,
			RetentionByAge:  s.KeepByAge,
		}
		if s.RetryOnFail {
			row.OnFailure, row.MaxRetries = "RETRY", toInt32(s.MaxRetries)
		}
		out.Data = append(out.Data, row)
	}
	return out, nil
}

func toInt32(n *int) *int32 {
	if n == nil {
		return nil
	}
	v := int32(*n)
	return &v
}

func create(tx *model.Tx, _ *route.Request, in *v1.Schedule) ([]v1.ApiCallRc, error) {
	if f := name.CheckSchedule(in.ScheduleName); f != nil {
		return nil, f
	}
	if _, exists := tx.Schedules.Get(in.ScheduleName); exists {
		return nil, apicall.AlreadyExists(v1.FailExistsSchedule, displayName(in.ScheduleName)).
			Ref("Schedule", in.ScheduleName)
	}
	if in.FullCron == "" {
		return nil, apierror.New(v1.FailInvalidBackupConfig, "Cannot create the schedule.").
			Because("field 'full_cron' is missing or empty").
			Fix("Specify when to create full backups, for example '0 2 * * *'.")
	}
	s := &model.Schedule{Name: in.ScheduleName, UUID: tx.NewUUID()}
	if err := applyChanges(s, v1.ScheduleModify{
		FullCron:        in.FullCron,
		IncCron:         in.IncCron,
		KeepLocal:       in.KeepLocal,
		KeepRemote:      in.KeepRemote,
		OnFailure:       in.OnFailure,
		MaxRetries:      in.MaxRetries,
		RestoreTestCron: in.RestoreTestCron,
		RetentionByAge:  in.RetentionByAge,
	}); err != nil {
		return nil, err
	}
	tx.PutSchedule(s)
	return []v1.ApiCallRc{apicall.Created(displayName(s.Name), s.UUID, "Schedule", s.Name)}, nil
}

// applyChanges applies the fields that are set in a request and leaves the others unchanged.
func applyChanges(s *model.Schedule, in v1.ScheduleModify) error {
	for _, c := range []struct {
		field, value string
		to           *string
	}{{"full_cron", in.FullCron, &s.FullCron}, {"inc_cron", in.IncCron, &s.IncCron},
		{"restore_test_cron", in.RestoreTestCron, &s.RestoreTestCron}} {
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
	case "": // unchanged
	case "RETRY", "SKIP":
		s.RetryOnFail = strings.EqualFold(in.OnFailure, "RETRY")
	default:
		return apierror.New(v1.FailInvalidBackupConfig, "'%s' is not a valid failure action.", in.OnFailure).
			Because("field 'on_failure' has an unknown value").Fix("Use SKIP or RETRY.")
	}
	keep := &s.KeepByAge
	if in.KeepRemote != nil && *in.KeepRemote < 0 {
		*keep = (v1.RetentionByAge{})
		if in.RetentionByAge != *keep {
			return apierror.New(v1.FailInvalidBackupConfig, "The retention settings contradict each other.").
				Because("field 'keep_remote' keeps all backups").Fix("Omit it, or the retention by age.")
		}
	}
	return cmp.Or(setKeep("keep_hourly", in.KeepHourly, &keep.KeepHourly),
		setKeep("keep_daily", in.KeepDaily, &keep.KeepDaily), setKeep("keep_weekly", in.KeepWeekly, &keep.KeepWeekly),
		setKeep("keep_monthly", in.KeepMonthly, &keep.KeepMonthly))
}

func setKeep(field string, given *int32, to **int32) error {
	switch {
	case given == nil: // unchanged
	case *given < 0:
		return apierror.New(v1.FailInvalidBackupConfig, "%d is not a valid number of periods.", *given).
			Because("field '%s' is negative", field).Fix("Specify a positive number, or 0 to remove the setting.")
	case *given == 0:
		*to = nil
	default:
		*to = given
	}
	return nil
}

// Modified returns a copy of a schedule with the given changes.
func Modified(w *model.World, n string, in v1.ScheduleModify) (*model.Schedule, error) {
	old, err := find(w, n)
	if err != nil {
		return nil, err
	}
	next := *old
	next.Unconfirmed = old.Unconfirmed && in.KeepRemote == nil && in.RetentionByAge == v1.RetentionByAge{}
	return &next, applyChanges(&next, in)
}

func checkCron(field, expr string) error {
	invalid := apierror.New(v1.FailInvalidBackupConfig, "'%s' is not a valid cron expression.", expr)
	const fix = "Specify minute, hour, day of the month, month and day of the week, for example '30 2 * * 1-5'."
	if n := len(strings.Fields(expr)); n != 5 {
		return invalid.Because("field '%s' has %d parts, but five are required", field, n).Fix(fix)
	}
	if !gronx.IsValid(expr) {
		return invalid.Because("field '%s' has an invalid part", field).Fix(fix)
	}
	if _, err := gronx.NextTickAfter(expr, time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), false); err != nil {
		return invalid.Because("field '%s': that date never occurs", field).Fix(fix)
	}
	return nil
}

func find(w *model.World, n string) (*model.Schedule, error) {
	s, ok := w.Schedules.Get(n)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundSchedule, displayName(n), "Schedule", n)
	}
	return s, nil
}

func modify(tx *model.Tx, r *route.Request, in *v1.ScheduleModify) ([]v1.ApiCallRc, error) {
	next, err := Modified(tx.World, r.Param("schedule"), *in)
	if err != nil {
		return nil, err
	}
	tx.PutSchedule(next)
	return []v1.ApiCallRc{apicall.Modified(displayName(next.Name), next.UUID, "Schedule", next.Name)}, nil
}

func remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n := r.Param("schedule")
	s, ok := tx.Schedules.Get(n)
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(displayName(n), "Schedule", n)}, nil
	}
	removeBindings(tx, func(b binding) bool { return model.Key(b.schedule) == model.Key(n) })
	tx.DeleteSchedule(n)
	return []v1.ApiCallRc{apicall.Deleted(displayName(s.Name), s.UUID, "Schedule", s.Name)}, nil
}

// nextTick returns the first time after the given time that matches a cron expression, or the zero time if
// there is none.
func nextTick(expr string, after time.Time) time.Time {
	if expr == "" {
		return time.Time{}
	}
	at, err := gronx.NextTickAfter(expr, after, false)
	if err != nil {
		return time.Time{}
	}
	return at
}

func bindingMessage(state, schedule, levelName, remote string) string {
	return fmt.Sprintf("Backups with schedule '%s' to remote '%s' are %s for %s.", schedule, remote, state, levelName)
}
