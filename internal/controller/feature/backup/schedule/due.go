package schedule

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/clockskew"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// bindingsOn returns, in sorted order, every binding that is enabled or disabled on any of the levels.
func bindingsOn(levels []prop.Level) []binding {
	var out []binding
	for _, l := range levels {
		var keys []string
		for k := range l.Props {
			if strings.HasPrefix(k, propNamespace) {
				keys = append(keys, k)
			}
		}
		slices.Sort(keys)
		for _, k := range keys {
			if b, rest, ok := parseKey(k); ok && rest == keyEnabled && !slices.ContainsFunc(out, b.equal) {
				out = append(out, b)
			}
		}
	}
	slices.SortFunc(out, func(a, b binding) int {
		return cmp.Or(cmp.Compare(a.remote, b.remote), cmp.Compare(a.schedule, b.schedule))
	})
	return out
}

// enabledIn returns the enabled setting of the binding in the properties of one level, or nil if it is not
// set.
func (b binding) enabledIn(props map[string]string) *bool {
	v, ok := props[b.key(keyEnabled)]
	if !ok {
		return nil
	}
	enabled := strings.EqualFold(v, "true")
	return &enabled
}

// resolve returns the properties and the enabled setting of the most specific level that sets the binding.
func (b binding) resolve(levels []prop.Level) (props map[string]string, enabled bool) {
	for _, l := range levels {
		if setting := b.enabledIn(l.Props); setting != nil {
			return l.Props, *setting
		}
	}
	return nil, false
}

// Run is a backup that a schedule has triggered.
type Run struct {
	Definition, Remote, Schedule string
	// Node is the preferred source node, or empty for any node.
	Node        string
	Incremental bool
	// To is the destination if the remote is another cluster.
	To model.Destination
	// Retries is the number of preceding failed attempts.
	Retries int
	// At is when the run is due. It may be in the past.
	At time.Time
	// Previous is the transfer of an earlier run that has not ended, or nil. The run waits for it.
	Previous *model.Transfer
}

// retryDelay is the delay before a failed backup is retried.
const retryDelay = time.Minute

// NextBackups returns the next run of each schedule of a resource. The parameter since is the time at which the
// controller started. A run that was due before that time is caught up only if the resource has been backed up
// by the schedule before.
func NextBackups(w *model.World, d *model.Definition, now, since time.Time) []Run {
	return nextRuns(w, d, func(r *Run, b binding, s *model.Schedule) {
		r.plan(w, s, lastRun(b.lastTime(d, keyLastBackupTime, since), now), now)
	})
}

// NextRestoreTests returns the next restore test of each schedule of a resource.
func NextRestoreTests(w *model.World, d *model.Definition, now, since time.Time) []Run {
	return nextRuns(w, d, func(r *Run, b binding, s *model.Schedule) {
		// Restore tests apply only to backups in a bucket.
		if rem, ok := w.Remotes.Get(b.remote); ok && rem.Kind == model.RemoteS3 {
			r.At = nextTick(s.RestoreTestCron, lastRun(b.lastTime(d, keyLastRestoreTest, since), now))
		}
	})
}

// nextRuns returns a run for each enabled binding for which plan sets a time.
func nextRuns(w *model.World, d *model.Definition, plan func(*Run, binding, *model.Schedule)) []Run {
	if w.Schedules.Len() == 0 || d.Deleting != nil || !hasDiskful(w, d) {
		return nil
	}
	if t, ok := w.TargetOf(d.Name); ok && t.Deleting != nil {
		return nil // the snapshot of a backup would block the deletion
	}
	var out []Run
	levels := w.Scope(d).DefinitionOptions()
	for _, b := range bindingsOn(levels) {
		props, enabled := b.resolve(levels)
		s, known := w.Schedules.Get(b.schedule)
		// A run whose remote does not exist fails, which raises an alert.
		if !enabled || !known {
			continue
		}
		run := Run{
			Definition: d.Name,
			Remote:     b.remote,
			Schedule:   s.Name,
			Node:       props[b.key(keyPreferredNode)],
			To:         b.destination(props, d),
		}
		if plan(&run, b, s); !run.At.IsZero() {
			out = append(out, run)
		}
	}
	return out
}

// destination returns where another cluster stores the snapshots of a resource definition.
func (b binding) destination(props map[string]string, d *model.Definition) model.Destination {
	to := model.Destination{
		Definition:   cmp.Or(props[b.key(keyTarget)], d.Name),
		Group:        props[b.key(keyTargetGroup)],
		DownloadOnly: true,
		Pools:        map[string]string{},
	}
	for k, v := range props {
		if from, renamed := strings.CutPrefix(k, b.key(keyPoolRenames)); renamed {
			to.Pools[from] = v
		}
	}
	return to
}

func hasDiskful(w *model.World, d *model.Definition) bool {
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful && r.Deleting == nil {
			return true
		}
	}
	return false
}

// lastTime returns the time that is stored in a property of the binding on a resource definition, or fallback
// if the property is not set.
func (b binding) lastTime(d *model.Definition, key string, fallback time.Time) time.Time {
	if ms, err := strconv.ParseInt(d.Props[b.key(key)], 10, 64); err == nil {
		return time.UnixMilli(ms).In(fallback.Location())
	}
	return fallback
}

// lastRun returns the time from which the next run is planned. If the clock was set back since the last run, it
// is unknown whether runs were missed, so one is due immediately.
func lastRun(stored, now time.Time) time.Time {
	if clockskew.IsFuture(stored, now) {
		return now.AddDate(-1, 0, 0)
	}
	return stored
}

// plan fills in the time and the remaining fields of a run. If several are due, a full backup takes precedence
// over an incremental, and both over a retry. The time stays zero if no run is planned.
func (r *Run) plan(w *model.World, s *model.Schedule, last, now time.Time) {
	newest := newestTransfer(w, r, now)
	if newest != nil && newest.Active() {
		r.Previous = newest
	}
	consider := func(at time.Time, incremental bool, retries int) {
		isSooner := r.At.IsZero() || (r.At.After(now) && at.Before(r.At))
		if !at.IsZero() && isSooner {
			r.At, r.Incremental, r.Retries = at, incremental, retries
		}
	}
	consider(nextTick(s.FullCron, last), false, 0)
	consider(nextTick(s.IncCron, last), true, 0)
	if shouldRetry(s, newest) && newest.Ended != nil {
		consider(newest.Ended.Add(retryDelay), newest.Incremental, newest.Retries+1)
	}
}

// newestTransfer returns the most recent transfer that the schedule of a run has started, or nil.
func newestTransfer(w *model.World, r *Run, now time.Time) *model.Transfer {
	var out *model.Transfer
	for t := range w.Transfers.Under(r.Definition) {
		sameBinding := model.Key(t.Schedule) == model.Key(r.Schedule) && model.Key(t.Remote) == model.Key(r.Remote)
		newer := out == nil || t.Requested.After(out.Requested)
		isMisdated := clockskew.IsFuture(t.Requested, now) && !t.Active()
		if isCandidate := sameBinding && !isMisdated; t.Kind == model.TransferBackup && isCandidate && newer {
			out = t
		}
	}
	return out
}

// RecordStart records in the resource definition that a run has started.
func RecordStart(tx *model.Tx, r Run) {
	setProps(tx, r, map[string]string{
		keyLastBackupTime:  formatMillis(tx.Now),
		keyLastIncremental: map[bool]string{true: "True", false: "False"}[r.Incremental],
	})
}

// RecordRestoreTest records that a restore test has started or failed to start.
func RecordRestoreTest(tx *model.Tx, r Run) {
	setProps(tx, r, map[string]string{keyLastRestoreTest: formatMillis(tx.Now)})
}

func formatMillis(at time.Time) string { return strconv.FormatInt(at.UnixMilli(), 10) }

func setProps(tx *model.Tx, r Run, set map[string]string) {
	d, ok := tx.Definitions.Get(r.Definition)
	if !ok {
		return
	}
	b, next := binding{r.Remote, r.Schedule}, *d
	next.Props = maps.Clone(d.Props)
	if next.Props == nil {
		next.Props = map[string]string{}
	}
	for k, v := range set {
		next.Props[b.key(k)] = v
	}
	tx.PutDefinition(&next)
}

// listByResource lists the last and the next backup times of resources. It uses the time in the request,
// because a Read function has no clock.
func listByResource(w *model.World, r *route.Request) (v1.ScheduledRscsList, error) {
	out := v1.ScheduledRscsList{Data: []v1.ScheduledRscs{}}
	names, remotes, schedules := route.NameFilter(r, "rsc"), route.NameFilter(r, "remote"),
		route.NameFilter(r, "schedule")
	for d := range w.Definitions.All {
		if !names.Has(d.Name) {
			continue
		}
		levels, found := w.Scope(d).DefinitionOptions(), false
		for _, b := range bindingsOn(levels) {
			_, enabled := b.resolve(levels)
			s, known := w.Schedules.Get(b.schedule)
			active := enabled && known
			matches := remotes.Has(b.remote) && schedules.Has(b.schedule)
			if !active || !matches || !hasDiskful(w, d) {
				continue
			}
			found = true
			out.Data = append(out.Data, renderPlanned(d, b, s, r.Now))
		}
		if !found && !r.Bool("active-only", false) && len(remotes)+len(schedules) == 0 {
			reason := "none"
			if !hasDiskful(w, d) {
				reason = "undeployed"
			}
			out.Data = append(out.Data, v1.ScheduledRscs{
				RscName:         d.Name,
				Reason:          reason,
				LastSnapTime:    -1,
				NextExecTime:    -1,
				NextPlannedFull: -1,
				NextPlannedInc:  -1,
			})
		}
	}
	return out, nil
}

func renderPlanned(d *model.Definition, b binding, s *model.Schedule, now time.Time) v1.ScheduledRscs {
	out := v1.ScheduledRscs{RscName: d.Name, RemoteName: b.remote, ScheduleName: s.Name, LastSnapTime: -1,
		NextPlannedFull: apiMillis(nextTick(s.FullCron, now)), NextPlannedInc: apiMillis(nextTick(s.IncCron, now))}
	if last := b.lastTime(d, keyLastBackupTime, time.Time{}); !last.IsZero() {
		out.LastSnapTime, out.LastSnapInc = last.UnixMilli(),
			strings.EqualFold(d.Props[b.key(keyLastIncremental)], "true")
	}
	out.NextExecTime = out.NextPlannedFull
	if out.NextPlannedInc >= 0 && out.NextPlannedInc < out.NextPlannedFull {
		out.NextExecTime, out.NextExecInc = out.NextPlannedInc, true
	}
	return out
}

func apiMillis(at time.Time) int64 {
	if at.IsZero() {
		return -1
	}
	return at.UnixMilli()
}

// scheduleDetails lists the levels on which schedules are enabled or disabled for a resource.
func scheduleDetails(w *model.World, r *route.Request) (v1.ScheduleDetailsList, error) {
	d, err := apicall.FindDefinition(w, r.Param("resource"))
	if err != nil {
		return v1.ScheduleDetailsList{}, err
	}
	out, scope := v1.ScheduleDetailsList{Data: []v1.ScheduleDetails{}}, w.Scope(d)
	for _, b := range bindingsOn(scope.DefinitionOptions()) {
		out.Data = append(out.Data, v1.ScheduleDetails{
			RemoteName:   b.remote,
			ScheduleName: b.schedule,
			RscDfn:       b.enabledIn(scope.ResourceDefinition.Props),
			RscGrp:       b.enabledIn(scope.ResourceGroup.Props),
			Ctrl:         b.enabledIn(scope.Controller.Props),
		})
	}
	return out, nil
}

// shouldRetry reports whether t is a failed backup that the schedule allows to be retried. t may be nil.
func shouldRetry(s *model.Schedule, t *model.Transfer) bool {
	failed := t != nil && t.Problem != "" && !t.Aborted
	if !failed || !s.RetryOnFail {
		return false
	}
	return s.MaxRetries == nil || t.Retries < *s.MaxRetries
}

// Missing returns the schedules that are enabled for a resource but do not exist, as after a recovery from the nodes.
func Missing(w *model.World, d *model.Definition) (names []string) {
	levels := w.Scope(d).DefinitionOptions()
	for _, b := range bindingsOn(levels) {
		_, enabled := b.resolve(levels)
		if _, known := w.Schedules.Get(b.schedule); enabled && !known {
			names = append(names, b.schedule)
		}
	}
	return names
}
