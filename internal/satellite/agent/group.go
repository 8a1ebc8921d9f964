package agent

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// snapshotGroup is this node's part of snapshots that are taken at one moment.
type snapshotGroup struct {
	// steps take the snapshots, by resource; they were worked out while writes went on.
	steps map[string][]plannedStep
	// copied are the devices of which a copy was made ahead.
	copied []copied
	// openDevices are the paths of the volumes of the resources that are in use, by resource.
	openDevices map[string][]string
	// thaws release the file systems that are frozen.
	thaws []func(context.Context) error
	// resume lets the writes go again, and guard stands in for a satellite that was killed.
	resume []hostio.Cmd
	guard  func()
	since  time.Time
	// limit and silence end the wait by themselves; both are nil where no writes are held back.
	limit, silence *time.Timer
	patience       time.Duration
	// late tells that the node has let writes go by itself, at ended.
	late  bool
	ended time.Time
}

// forgetGroup is how long what became of a group is kept for a controller that has gone.
const forgetGroup = 10 * time.Minute

// quietPause is the time between two looks at writes that are still under way.
const quietPause = 2 * time.Millisecond

// Snapshot does this node's part of a phase of snapshots that are taken at one moment.
func (a *Agent) Snapshot(ctx context.Context, c link.SnapshotRequest) (link.SnapshotResponse, error) {
	switch c.Phase {
	case link.SnapshotPrepare:
		return a.prepareGroup(ctx, c)
	case link.SnapshotFreeze:
		return link.SnapshotResponse{}, a.freezeGroup(ctx, c)
	case link.SnapshotSuspend:
		return a.suspendGroup(ctx, c)
	case link.SnapshotHold:
		a.heard(c.Group)
		return link.SnapshotResponse{}, nil
	case link.SnapshotTake:
		return link.SnapshotResponse{}, a.takeGroup(ctx, c.Group)
	case link.SnapshotResume:
		return a.resumeGroup(ctx, c.Group)
	}
	return link.SnapshotResponse{}, apierror.New(v1.FailInvalidRequest, "'%s' is no phase of a snapshot.", c.Phase).
		Because("this satellite is older than the controller").Fix("Update the satellite.")
}

// usedNow looks which resources are in use on this node, whatever was reported last.
func (a *Agent) usedNow(ctx context.Context, g *snapshotGroup, resources []string) link.SnapshotResponse {
	var out link.SnapshotResponse
	for _, resource := range resources {
		a.mu.Lock()
		it, ok := a.items[resource]
		holds := ok && len(a.holdsOf(it.spec)) > 0
		pools := maps.Clone(a.pools)
		a.mu.Unlock()
		inUse, devices := a.inUse(ctx, resource, pools)
		if !inUse {
			continue
		}
		g.openDevices[resource] = devices
		if out.InUse = append(out.InUse, resource); !holds {
			out.Unsuspendable = append(out.Unsuspendable, resource)
		}
	}
	return out
}

// prepareGroup works out the steps, so that nothing has to be looked at while writes wait.
func (a *Agent) prepareGroup(ctx context.Context, c link.SnapshotRequest) (link.SnapshotResponse, error) {
	g := &snapshotGroup{steps: map[string][]plannedStep{}, openDevices: map[string][]string{}}
	for _, resource := range c.Resources {
		a.mu.Lock()
		it, ok := a.items[link.SnapshotsOf(resource)]
		var spec link.Resource
		if ok {
			spec = it.spec
		}
		pools := maps.Clone(a.pools)
		a.mu.Unlock()
		if !ok {
			continue // this node only holds the writes back
		}
		// What has become of other snapshots is no reason to take none.
		spec.Snapshots = slices.DeleteFunc(slices.Clone(spec.Snapshots), func(s link.Snapshot) bool { return s.Group != c.Group })
		v := a.observeFor(ctx, spec, pools, a.freshNeed(spec, pools))
		w := &walk{a: a, ctx: ctx, spec: spec, view: v, group: c.Group}
		if p := w.snapshots(resource); p.err != nil {
			return link.SnapshotResponse{}, p.err
		}
		ahead, rest := apart(takes(w.plan.steps, spec, c.Group))
		g.steps[resource] = rest
		if len(ahead) == 0 {
			continue
		}
		err := a.owning(c.Group, resource, ahead, func() error { return a.copyAhead(ctx, g, resource, ahead) })
		a.snapshotsChanged(resource)
		if err != nil {
			return link.SnapshotResponse{}, err
		}
	}
	used := a.usedNow(ctx, g, c.Resources)
	a.mu.Lock()
	defer a.mu.Unlock()
	// Of groups that have ended by themselves long ago no controller asks any more.
	maps.DeleteFunc(a.groups, func(_ string, old *snapshotGroup) bool { return old.late && time.Since(old.ended) > forgetGroup })
	a.groups[c.Group] = g
	return used, nil
}

// takes are the steps that take the snapshots of a group.
func takes(steps []plannedStep, spec link.Resource, group string) []plannedStep {
	return slices.DeleteFunc(slices.Clone(steps), func(st plannedStep) bool {
		return !slices.ContainsFunc(spec.Snapshots, func(s link.Snapshot) bool {
			return s.Group == group && slices.ContainsFunc(s.Volumes, func(v link.SnapshotVolume) bool { return v.UUID == st.snapshot })
		})
	})
}

// suspendGroup holds back the writes to all devices that this node has of the resources,
// and waits until those that were under way have come to their end.
func (a *Agent) suspendGroup(ctx context.Context, c link.SnapshotRequest) (link.SnapshotResponse, error) {
	var none link.SnapshotResponse
	limit := time.Duration(c.LimitMS) * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	a.mu.Lock()
	g, ok := a.groups[c.Group]
	if !ok {
		a.mu.Unlock()
		return none, notPrepared()
	}
	var holds []held
	for _, resource := range c.Resources {
		if it, ok := a.items[resource]; ok && !it.forgotten {
			holds = append(holds, a.holdsOf(it.spec)...)
		}
	}
	for _, h := range holds {
		g.resume = append(g.resume, h.resume)
	}
	a.mu.Unlock()
	if len(holds) > 0 && a.cfg.Guard != nil {
		stop, err := a.cfg.Guard(limit, g.resume)
		if err != nil {
			return none, apierror.New(v1.FailUnknownError, "Writes are not held back for a snapshot.").
				Because("nothing could be set up that lets them go if this satellite is killed: %v", err).Fix("Mend the cause on the node and repeat the command.")
		}
		a.mu.Lock()
		g.guard = sync.OnceFunc(stop)
		a.mu.Unlock()
	}
	if len(holds) > 0 {
		a.arm(g, c, time.Now())
	}
	work, ctx := errgroup.WithContext(ctx)
	var mu sync.Mutex
	out := link.SnapshotResponse{InSync: map[string][]string{}}
	for _, h := range holds {
		work.Go(func() error {
			same, err := a.hold(ctx, h)
			mu.Lock()
			defer mu.Unlock()
			out.InSync[h.spec.Name] = same
			return err
		})
	}
	err := work.Wait()
	if a.isLate(g) {
		// What was suspended after the others had been let go is still held.
		return none, errors.Join(tooLate(), a.letGo(ctx, g))
	}
	if err != nil {
		return none, apierror.New(v1.FailUnknownError, "Writes could not be held back for a snapshot.").Because("%v", err).
			Fix("Mend the cause on the node and repeat the command; writes go on.")
	}
	return out, nil
}

// arm starts the timers that limit how long writes wait, unless an earlier phase has started them.
//
// A node that is done must not let them go for itself: what is written then reaches the copies
// and volumes of which others have yet to take their part.
func (a *Agent) arm(g *snapshotGroup, c link.SnapshotRequest, since time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if g.limit != nil {
		return
	}
	g.since = since
	limit := time.Duration(c.LimitMS) * time.Millisecond
	g.patience = time.Duration(c.SilenceMS) * time.Millisecond
	if g.patience == 0 {
		g.patience = limit
	}
	g.limit = time.AfterFunc(limit-time.Since(since), func() { a.expire(c.Group, "the time is up") })
	g.silence = time.AfterFunc(g.patience, func() { a.expire(c.Group, "nothing was heard from the controller") })
}

// heard notes that the controller is still there.
func (a *Agent) heard(group string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if g, ok := a.groups[group]; ok && g.silence != nil && !g.late {
		g.silence.Reset(g.patience)
	}
}

func (a *Agent) isLate(g *snapshotGroup) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return g.late
}

func tooLate() error {
	return apierror.New(v1.FailUnknownError, "Writes were not held back until all parts of the snapshot were taken.").
		Because("the node lets them go by itself when it takes too long, or nothing is heard from the controller").
		Fix("Repeat the command; writes go on.")
}

// held is a resource whose writes a layer holds back.
type held struct {
	layer           layer.Suspender
	spec            link.Resource
	suspend, resume hostio.Cmd
}

func (a *Agent) holdsOf(spec link.Resource) []held {
	var out []held
	for _, kind := range spec.Stack {
		s, able := a.layers[kind].layer.(layer.Suspender)
		if !able {
			continue
		}
		if suspend, resume, ok := s.Suspend(&spec); ok {
			out = append(out, held{s, spec, suspend, resume})
		}
	}
	return out
}

// hold holds the writes of a resource back, and answers which nodes then have the same data.
func (a *Agent) hold(ctx context.Context, h held) ([]string, error) {
	if _, err := hostio.Must(ctx, a.cfg.Host, h.suspend); err != nil {
		return nil, err
	}
	for {
		quiet, same, err := h.layer.Quiesced(ctx, a.cfg.Host, &h.spec)
		if err != nil || quiet {
			return same, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(quietPause):
		}
	}
}

// takeGroup takes the snapshots. Those of several resources are taken side by side.
func (a *Agent) takeGroup(ctx context.Context, group string) error {
	a.mu.Lock()
	g, ok := a.groups[group]
	a.mu.Unlock()
	if !ok {
		return notPrepared()
	}
	if a.isLate(g) {
		return tooLate()
	}
	a.heard(group)
	if err := a.untouched(ctx, g); err != nil {
		return err
	}
	work, ctx := errgroup.WithContext(ctx)
	for resource, steps := range g.steps {
		work.Go(func() error {
			return a.owning(group, resource, steps, func() error {
				for _, st := range steps {
					if err := provider.Execute(ctx, a.cfg.Host, st.Step); err != nil {
						return stepFault(resource, st, err)
					}
				}
				return nil
			})
		})
	}
	err := work.Wait()
	if a.isLate(g) {
		a.groupChanged(g)
	}
	return err
}

// owning runs execute as the only owner of the snapshots that the steps create. The reconciler
// does not remove them or report them as deleted meanwhile, because a running tool may still create
// them. It fails if the controller has aborted the group, since nothing would remove them afterwards.
func (a *Agent) owning(group, resource string, steps []plannedStep, execute func() error) error {
	if len(steps) == 0 {
		return nil
	}
	a.mu.Lock()
	it, ok := a.items[link.SnapshotsOf(resource)]
	if !ok || len(takes(steps, it.spec, group)) != len(steps) {
		a.mu.Unlock()
		return apierror.New(v1.FailUnknownError, "The snapshot was not taken.").
			Because("the controller has aborted it").Fix("Repeat the command.")
	}
	a.countTaken(steps, 1)
	a.mu.Unlock()

	err := execute()

	a.mu.Lock()
	defer a.mu.Unlock()
	a.countTaken(steps, -1)
	// A pass that began before now has an outdated observation. No new pass is queued here,
	// because writes may still be suspended.
	it.seen++
	it.need = a.bumpAll()
	return err
}

// countTaken adjusts the number of running steps of each snapshot; the caller holds mu.
func (a *Agent) countTaken(steps []plannedStep, n int) {
	for _, st := range steps {
		if a.taken[st.snapshot] += n; a.taken[st.snapshot] == 0 {
			delete(a.taken, st.snapshot)
		}
	}
}

// beingTaken tells whether a snapshot's device is being made at this moment.
func (a *Agent) beingTaken(uuid string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.taken[uuid] > 0
}

// groupChanged has the snapshots of a group looked at anew.
func (a *Agent) groupChanged(g *snapshotGroup) {
	for resource, steps := range g.steps {
		if len(steps) > 0 {
			a.snapshotsChanged(resource)
		}
	}
}

// resumeGroup lets the writes go, and says how long they have waited.
func (a *Agent) resumeGroup(ctx context.Context, group string) (link.SnapshotResponse, error) {
	a.mu.Lock()
	g, ok := a.groups[group]
	delete(a.groups, group)
	a.mu.Unlock()
	if !ok {
		return link.SnapshotResponse{}, notPrepared()
	}
	if err := a.letGo(ctx, g); err != nil {
		return link.SnapshotResponse{}, err
	}
	out := link.SnapshotResponse{TimedOut: g.late}
	if !g.since.IsZero() {
		out.WaitedUS = g.ended.Sub(g.since).Microseconds()
	}
	a.groupChanged(g)
	return out, nil
}

// snapshotsChanged has the snapshots of a resource looked at anew, after steps that no
// instruction has led to.
func (a *Agent) snapshotsChanged(resource string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if it, ok := a.items[link.SnapshotsOf(resource)]; ok {
		it.need = a.bumpAll()
		a.enqueue(link.SnapshotsOf(resource), it)
	}
}

// expire lets the writes go without being told to. The group is kept for the controller's
// question what has become of it.
func (a *Agent) expire(group, why string) {
	a.mu.Lock()
	g, ok := a.groups[group]
	first := ok && !g.late
	if first {
		g.late = true
	}
	a.mu.Unlock()
	if !first {
		return
	}
	a.cfg.Log.Warn("writes that were held back for a snapshot go on", "group", group, "why", why)
	if err := a.letGo(a.life.ctx, g); err != nil {
		a.cfg.Log.Error("let writes go on that were held back for a snapshot", "group", group, "err", err)
	}
	a.groupChanged(g)
}

// letGo runs all resume commands, and those that fail once more; where that does not help,
// the guard goes on. It then thaws the file systems.
func (a *Agent) letGo(ctx context.Context, g *snapshotGroup) error {
	a.mu.Lock()
	if g.limit != nil {
		g.limit.Stop()
		g.silence.Stop()
	}
	resume, stopGuard := g.resume, g.guard
	a.mu.Unlock()
	ctx = context.WithoutCancel(ctx)
	var failed error
	for _, c := range resume {
		_, err := hostio.Must(ctx, a.cfg.Host, c)
		if err != nil {
			_, err = hostio.Must(ctx, a.cfg.Host, c)
		}
		if err != nil {
			failed = err
		}
	}
	stillFrozen := a.thaw(ctx, g)
	a.mu.Lock()
	if g.ended.IsZero() {
		g.ended = time.Now()
	}
	a.mu.Unlock()
	if failed != nil {
		return apierror.New(v1.FailUnknownError, "Writes are still held back on this node.").Because("%v", failed).
			Fix("Run 'drbdsetup resume-io' for the minors of the resource on the node.")
	}
	if stopGuard != nil {
		stopGuard()
	}
	if stillFrozen != nil {
		return apierror.New(v1.FailUnknownError, "A file system may still be frozen on this node.").Because("%v", stillFrozen).
			Fix("The satellite thaws it when its device accepts writes. Otherwise run 'fsfreeze --unfreeze' on its mount point.")
	}
	return nil
}

// expireAll resumes writes before the satellite exits. In a container, the guard and the freeze helpers
// are killed when it does.
func (a *Agent) expireAll() {
	a.mu.Lock()
	var armed []string
	for name, g := range a.groups {
		if g.guard != nil || len(g.thaws) > 0 {
			armed = append(armed, name)
		}
	}
	a.mu.Unlock()
	for _, name := range armed {
		a.expire(name, "the satellite is stopping")
	}
}

func notPrepared() error {
	return apierror.New(v1.FailUnknownError, "The satellite knows nothing of this snapshot any more.").
		Because("it was restarted in between").Fix("Repeat the command; writes go on.")
}
