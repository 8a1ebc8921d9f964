package schedule

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// uses are all that any level says something of, in order.
func uses(ls []prop.Level) []use {
	var out []use
	for _, l := range ls {
		for _, k := range slices.Sorted(maps.Keys(l.Props)) {
			if u, rest, ok := parse(k); ok && rest == keyEnabled && !slices.ContainsFunc(out, u.same) {
				out = append(out, u)
			}
		}
	}
	slices.SortFunc(out, func(a, b use) int {
		return cmp.Or(cmp.Compare(a.remote, b.remote), cmp.Compare(a.schedule, b.schedule))
	})
	return out
}

// said is what a level says of a use; nil for nothing.
func (u use) said(props map[string]string) *bool {
	v, ok := props[u.key(keyEnabled)]
	if !ok {
		return nil
	}
	on := strings.EqualFold(v, "true")
	return &on
}

// decides is the closest level that says anything of a use.
func (u use) decides(ls []prop.Level) (props map[string]string, on bool) {
	for _, l := range ls {
		if said := u.said(l.Props); said != nil {
			return l.Props, *said
		}
	}
	return nil, false
}

// Run is a backup that a schedule wants.
type Run struct {
	Definition, Remote, Schedule string
	// Node is where it is preferred; empty is anywhere.
	Node        string
	Incremental bool
	// To is what another cluster makes of it, if the remote is one.
	To model.Destination
	// Try counts the failures before it.
	Try int
}

// retryAfter is how long a backup rests that has failed.
const retryAfter = time.Minute

// Due lists the backups to be begun now. since is when the controller began to look: what was
// due before that is made up for only where there was a backup already.
func Due(w *model.World, now, since time.Time) []Run {
	return runs(w, func(r *Run, u use, s *model.Schedule, d *model.Definition) bool {
		return r.due(w, s, u.last(d, keyLast, since), now)
	})
}

// Drills lists the resources whose newest backup is to be restored on trial now.
func Drills(w *model.World, now, since time.Time) []Run {
	return runs(w, func(_ *Run, u use, s *model.Schedule, d *model.Definition) bool {
		if rem, _ := w.Remotes.Get(u.remote); rem.Kind != model.RemoteS3 {
			return false // another cluster has put the snapshot together already
		}
		at := next(s.RestoreTestCron, u.last(d, keyDrill, since))
		return !at.IsZero() && !at.After(now)
	})
}

// runs walks over all schedules that are in effect.
func runs(w *model.World, due func(*Run, use, *model.Schedule, *model.Definition) bool) []Run {
	var out []Run
	for d := range w.Definitions.All {
		if d.Deleting != nil || !deployed(w, d) {
			continue
		}
		ls := w.Scope(d).DefinitionOptions()
		for _, u := range uses(ls) {
			props, on := u.decides(ls)
			s, known := w.Schedules.Get(u.schedule)
			if _, reachable := w.Remotes.Get(u.remote); !on || !known || !reachable {
				continue
			}
			run := Run{Definition: d.Name, Remote: u.remote, Schedule: s.Name, Node: props[u.key(keyNode)], To: u.destination(props, d)}
			if due(&run, u, s, d) {
				out = append(out, run)
			}
		}
	}
	return out
}

// destination is where another cluster keeps the snapshots of a definition.
func (u use) destination(props map[string]string, d *model.Definition) model.Destination {
	to := model.Destination{Definition: cmp.Or(props[u.key(keyTarget)], d.Name), Group: props[u.key(keyTargetGroup)], DownloadOnly: true, Pools: map[string]string{}}
	for k, v := range props {
		if from, renamed := strings.CutPrefix(k, u.key(keyPools)); renamed {
			to.Pools[from] = v
		}
	}
	return to
}

func deployed(w *model.World, d *model.Definition) bool {
	for r := range w.Resources.Under(d.Name) {
		if r.Diskless == model.Diskful && r.Deleting == nil {
			return true
		}
	}
	return false
}

// last is when a schedule has last done something with a definition, by the property that says so.
func (u use) last(d *model.Definition, what string, otherwise time.Time) time.Time {
	if ms, err := strconv.ParseInt(d.Props[u.key(what)], 10, 64); err == nil {
		return time.UnixMilli(ms).In(otherwise.Location())
	}
	return otherwise
}

// due tells whether a run is to begin, and completes it. A full backup counts for both.
func (r *Run) due(w *model.World, s *model.Schedule, last, now time.Time) bool {
	reached := func(expr string) bool { at := next(expr, last); return !at.IsZero() && !at.After(now) }
	newest := newestOf(w, r)
	switch {
	case newest != nil && newest.Active():
		return false // it is made up for afterwards
	case reached(s.FullCron):
		return true
	case reached(s.IncCron):
		r.Incremental = true
		return true
	case newest == nil || newest.Problem == "" || newest.Aborted || !s.RetryOnFail || s.MaxRetries != nil && newest.Retries >= *s.MaxRetries:
		return false
	}
	r.Incremental, r.Try = newest.Incremental, newest.Retries+1
	return newest.Ended != nil && !newest.Ended.Add(retryAfter).After(now)
}

// newestOf is the last transfer that the schedule of a run has begun; nil for none.
func newestOf(w *model.World, r *Run) *model.Transfer {
	var out *model.Transfer
	for t := range w.Transfers.Under(r.Definition) {
		if t.Kind == model.TransferBackup && model.Key(t.Schedule) == model.Key(r.Schedule) && model.Key(t.Remote) == model.Key(r.Remote) && (out == nil || t.Requested.After(out.Requested)) {
			out = t
		}
	}
	return out
}

// Began notes at the definition that a run has begun.
func Began(tx *model.Tx, r Run) {
	note(tx, r, map[string]string{keyLast: millis(tx.Now), keyLastInc: map[bool]string{true: "True", false: "False"}[r.Incremental]})
}

// Drilled notes that a trial has begun, or could not.
func Drilled(tx *model.Tx, r Run) { note(tx, r, map[string]string{keyDrill: millis(tx.Now)}) }

func millis(at time.Time) string { return strconv.FormatInt(at.UnixMilli(), 10) }

func note(tx *model.Tx, r Run, set map[string]string) {
	d, ok := tx.Definitions.Get(r.Definition)
	if !ok {
		return
	}
	u, next := use{r.Remote, r.Schedule}, *d
	next.Props = maps.Clone(d.Props)
	if next.Props == nil {
		next.Props = map[string]string{}
	}
	for k, v := range set {
		next.Props[u.key(k)] = v
	}
	tx.PutDefinition(&next)
}

// byResource shows when resources were and will be backed up. The time is that of the newest
// change, as a reading call has no clock.
func byResource(w *model.World, r *routes.Request) (any, error) {
	out := v1.ScheduledRscsList{Data: []v1.ScheduledRscs{}}
	names, remotes, schedules := routes.NameFilter(r, "rsc"), routes.NameFilter(r, "remote"), routes.NameFilter(r, "schedule")
	for d := range w.Definitions.All {
		if !names.Has(d.Name) {
			continue
		}
		ls, any := w.Scope(d).DefinitionOptions(), false
		for _, u := range uses(ls) {
			_, on := u.decides(ls)
			s, known := w.Schedules.Get(u.schedule)
			if !on || !known || !remotes.Has(u.remote) || !schedules.Has(u.schedule) || !deployed(w, d) {
				continue
			}
			any = true
			out.Data = append(out.Data, planned(d, u, s, r.Now))
		}
		if !any && !r.Bool("active-only", false) && len(remotes)+len(schedules) == 0 {
			reason := "none"
			if !deployed(w, d) {
				reason = "undeployed"
			}
			out.Data = append(out.Data, v1.ScheduledRscs{RscName: d.Name, Reason: reason, LastSnapTime: -1, NextExecTime: -1, NextPlannedFull: -1, NextPlannedInc: -1})
		}
	}
	return out, nil
}

func planned(d *model.Definition, u use, s *model.Schedule, now time.Time) v1.ScheduledRscs {
	out := v1.ScheduledRscs{RscName: d.Name, RemoteName: u.remote, ScheduleName: s.Name, LastSnapTime: -1,
		NextPlannedFull: milli(next(s.FullCron, now)), NextPlannedInc: milli(next(s.IncCron, now))}
	if last := u.last(d, keyLast, time.Time{}); !last.IsZero() {
		out.LastSnapTime, out.LastSnapInc = last.UnixMilli(), strings.EqualFold(d.Props[u.key(keyLastInc)], "true")
	}
	out.NextExecTime = out.NextPlannedFull
	if out.NextPlannedInc >= 0 && out.NextPlannedInc < out.NextPlannedFull {
		out.NextExecTime, out.NextExecInc = out.NextPlannedInc, true
	}
	return out
}

func milli(at time.Time) int64 {
	if at.IsZero() {
		return -1
	}
	return at.UnixMilli()
}

// levelsOf shows on which levels schedules are switched for a resource.
func levelsOf(w *model.World, r *routes.Request) (any, error) {
	d, err := resourcedefinition.Find(w, r.Param("resource"))
	if err != nil {
		return nil, err
	}
	out, in := v1.ScheduleDetailsList{Data: []v1.ScheduleDetails{}}, w.Scope(d)
	for _, u := range uses(in.DefinitionOptions()) {
		out.Data = append(out.Data, v1.ScheduleDetails{RemoteName: u.remote, ScheduleName: u.schedule, RscDfn: u.said(in.ResourceDefinition.Props), RscGrp: u.said(in.ResourceGroup.Props), Ctrl: u.said(in.Controller.Props)})
	}
	return out, nil
}
