package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// snapshotter takes the snapshots of a group at one instant: it runs hooks, freezes file systems and suspends I/O.
// The agent's mutex guards its state, which changes together with that of the resources.
type snapshotter struct {
	agent *Agent
	// groups holds the snapshot groups that are in progress, by group ID.
	groups map[string]*snapshotGroup
	// snapshotSteps counts the running steps that create each snapshot device, by UUID.
	snapshotSteps map[string]int
	// abandoned holds the files of an earlier satellite's releases that have not finished.
	abandoned sync.Map
}

// snapshotGroup is this node's state for a set of snapshots that are taken at the same point in time.
type snapshotGroup struct {
	// steps holds the steps that take the snapshots, by resource. They are planned before I/O is suspended.
	steps map[string][]plannedStep
	// volumes holds the numbers of the volumes in this node's snapshots, by resource.
	volumes map[string][]int
	// copySources lists the devices of which the prepare phase has made full copies.
	copySources []copySource
	// fullCopies holds the steps that have made them, by resource.
	fullCopies map[string][]plannedStep
	// openDevices holds the device paths of the resources that are in use, by resource.
	openDevices map[string][]string
	hooks       snapshotHooks
	// releaseFiles holds the paths of the stored releases.
	releaseFiles []string
	// thaws release the frozen file systems.
	thaws []func(context.Context) error
	// resume holds the commands that resume I/O. stopWatchdog stops the watchdog that runs them if the
	// satellite is killed.
	resume       []hostio.Cmd
	stopWatchdog func()
	blockedAt    time.Time
	// limitTimer and heartbeatTimer resume I/O automatically. They are nil until they are needed.
	limitTimer, heartbeatTimer *time.Timer
	heartbeatTimeout           time.Duration
	// expired is true if the node resumed I/O without a request from the controller. resumedAt is when I/O
	// was resumed.
	expired   bool
	resumedAt time.Time
}

// expiredGroupTTL is how long the result of an expired group is kept for a controller that is unreachable.
const expiredGroupTTL = 10 * time.Minute

// quiescePollInterval is the interval at which in-flight writes are polled.
const quiescePollInterval = 2 * time.Millisecond

// Snapshot runs one phase of a snapshot group on this node.
func (a *Agent) Snapshot(ctx context.Context, c link.SnapshotRequest) (link.SnapshotResponse, error) {
	switch c.Phase {
	case link.SnapshotPrepare:
		return a.snapshots.prepareGroup(ctx, c)
	case link.SnapshotHooks:
		return a.snapshots.runPreHooks(ctx, c)
	case link.SnapshotFreeze:
		return a.snapshots.freezeGroup(ctx, c)
	case link.SnapshotSuspend:
		return a.snapshots.suspendGroup(ctx, c)
	case link.SnapshotKeepSuspended:
		a.snapshots.heartbeat(c.Group)
		return link.SnapshotResponse{}, nil
	case link.SnapshotTake:
		return link.SnapshotResponse{}, a.snapshots.takeGroup(ctx, c.Group)
	case link.SnapshotResume:
		return a.snapshots.resumeGroup(ctx, c.Group)
	}
	return link.SnapshotResponse{}, apierror.New(v1.FailInvalidRequest, "Unknown snapshot phase '%s'.", c.Phase).
		Because("this satellite is older than the controller").Fix("Update the satellite.")
}

// findInUse determines which resources are in use on this node, from a fresh scan rather than the last
// report.
func (sn *snapshotter) findInUse(ctx context.Context, g *snapshotGroup, resources []string) link.SnapshotResponse {
	var out link.SnapshotResponse
	for _, resource := range resources {
		sn.agent.mu.Lock()
		it, ok := sn.agent.items[resource]
		canSuspend := ok && len(sn.suspendTargets(it.spec)) > 0
		snapshots, ok := sn.agent.items[link.SnapshotsOf(resource)]
		findUsers := ok && slices.ContainsFunc(snapshots.spec.Snapshots,
			func(s link.Snapshot) bool { return s.FindUsers })
		pools := maps.Clone(sn.agent.pools)
		sn.agent.mu.Unlock()
		inUse, devices := sn.agent.usage(ctx, resource, pools, findUsers)
		if !inUse {
			continue
		}
		g.openDevices[resource] = devices
		out.InUse = append(out.InUse, resource)
		if !canSuspend {
			out.Unsuspendable = append(out.Unsuspendable, resource)
		}
	}
	return out
}

// prepareGroup plans the steps in advance, so that no scan is needed while I/O is suspended.
func (sn *snapshotter) prepareGroup(ctx context.Context, c link.SnapshotRequest) (link.SnapshotResponse, error) {
	g := &snapshotGroup{
		steps:       map[string][]plannedStep{},
		volumes:     map[string][]int{},
		openDevices: map[string][]string{},
		fullCopies:  map[string][]plannedStep{},
	}
	for _, resource := range c.Resources {
		sn.agent.mu.Lock()
		it, ok := sn.agent.items[link.SnapshotsOf(resource)]
		var spec link.Resource
		if ok {
			spec = it.spec
		}
		pools := maps.Clone(sn.agent.pools)
		sn.agent.mu.Unlock()
		if !ok {
			continue // this node only suspends I/O and takes no snapshot
		}
		// Problems with other snapshots must not prevent this snapshot.
		spec.Snapshots = slices.DeleteFunc(slices.Clone(spec.Snapshots), func(s link.Snapshot) bool {
			return s.Group != c.Group
		})
		g.volumes[resource] = volumeNumbers(spec.Snapshots)
		var w *planner
		if err := sn.agent.withRoom(ctx, resource, func() error {
			v := sn.agent.observeFor(ctx, spec, pools, sn.agent.requireFreshScans(spec, pools))
			w = &planner{a: sn.agent, ctx: ctx, spec: spec, view: v, group: c.Group}
			return w.planSnapshots(resource).err
		}); err != nil {
			return link.SnapshotResponse{}, err
		}
		sn.agent.makeRoomForSnapshots(ctx, resource, spec, w.view)
		fullCopies, rest := splitFullCopies(groupSteps(w.plan.steps, spec, c.Group))
		g.steps[resource], g.fullCopies[resource] = rest, fullCopies
		// This leaves little to write back while I/O is suspended.
		if err := sn.writeBack(ctx, resource, rest); err != nil {
			return link.SnapshotResponse{}, err
		}
		if len(fullCopies) == 0 {
			continue
		}
		err := sn.runAsOwner(c.Group, resource, fullCopies, func() error {
			return sn.runFullCopies(ctx, g, resource, fullCopies)
		})
		sn.rescanSnapshots(resource)
		if err != nil {
			return link.SnapshotResponse{}, err
		}
	}
	used := sn.findInUse(ctx, g, c.Resources)
	if err := sn.findHooks(ctx, g); err != nil {
		return used, fmt.Errorf("cannot use the snapshot hooks: %w", err)
	}
	used.HasHooks = len(g.hooks.paths) > 0
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	// No controller will ask about groups that expired long ago.
	maps.DeleteFunc(sn.groups, func(_ string, old *snapshotGroup) bool {
		return old.expired && time.Since(old.resumedAt) > expiredGroupTTL
	})
	sn.groups[c.Group] = g
	return used, nil
}

func volumeNumbers(snapshots []link.Snapshot) (out []int) {
	for _, s := range snapshots {
		for _, v := range s.Volumes {
			out = append(out, v.Number)
		}
	}
	return out
}

// groupSteps returns the steps that take the snapshots of a group.
func groupSteps(steps []plannedStep, spec link.Resource, group string) []plannedStep {
	return slices.DeleteFunc(slices.Clone(steps), func(st plannedStep) bool {
		return !slices.ContainsFunc(spec.Snapshots, func(s link.Snapshot) bool {
			return s.Group == group && slices.ContainsFunc(s.Volumes, func(v link.SnapshotVolume) bool {
				return v.UUID == st.snapshot
			})
		})
	})
}

// suspendGroup suspends I/O on all local devices of the resources and waits for in-flight writes to complete.
func (sn *snapshotter) suspendGroup(ctx context.Context, c link.SnapshotRequest) (link.SnapshotResponse, error) {
	var empty link.SnapshotResponse
	limit := time.Duration(c.LimitMS) * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	sn.agent.mu.Lock()
	g, ok := sn.groups[c.Group]
	if !ok {
		sn.agent.mu.Unlock()
		return empty, unknownGroupError()
	}
	if g.expired {
		sn.agent.mu.Unlock()
		return empty, groupExpiredError()
	}
	var targets []suspendTarget
	for _, resource := range c.Resources {
		if it, ok := sn.agent.items[resource]; ok && !it.forgotten {
			targets = append(targets, sn.suspendTargets(it.spec)...)
			it.resumeBy = time.Now().Add(limit)
		}
	}
	for _, target := range targets {
		g.resume = append(g.resume, target.resume)
	}
	sn.agent.mu.Unlock()
	if len(targets) > 0 {
		if err := sn.guardSuspension(ctx, g, targets, limit); err != nil {
			return empty, apierror.New(v1.FailUnknownError, "Cannot suspend I/O for the snapshot.").Because("%v", err).
				Fix("Fix the cause on the node and run the command again.")
		}
		sn.startTimers(g, c, time.Now())
	}
	eg, ctx := errgroup.WithContext(ctx)
	var mu sync.Mutex
	out := link.SnapshotResponse{InSync: map[string][]string{}}
	for _, target := range targets {
		eg.Go(func() error {
			volumes := g.volumes[target.spec.Name]
			inSync, err := sn.suspendIO(ctx, target, volumes)
			mu.Lock()
			defer mu.Unlock()
			if len(volumes) > 0 {
				out.InSync[target.spec.Name] = inSync
			}
			return err
		})
	}
	err := eg.Wait()
	if sn.isExpired(g) {
		// Devices that were suspended after the group expired must be resumed too.
		return empty, errors.Join(groupExpiredError(), sn.resumeIO(ctx, g))
	}
	if err != nil {
		return empty, apierror.New(v1.FailUnknownError, "Failed to suspend I/O for the snapshot.").Because("%v", err).
			Fix("Fix the cause on the node and run the command again. I/O is resumed.")
	}
	return out, nil
}

// startTimers starts the timers that limit how long writes are blocked, unless an earlier phase has started
// them.
//
// A node must not resume I/O just because its own snapshots are done. New writes would reach replicas and
// volumes whose snapshots other nodes have not taken yet.
func (sn *snapshotter) startTimers(g *snapshotGroup, c link.SnapshotRequest, since time.Time) {
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	if g.limitTimer != nil {
		return
	}
	g.blockedAt = since
	limit := time.Duration(c.LimitMS) * time.Millisecond
	g.limitTimer = time.AfterFunc(limit-time.Since(since), func() { sn.expire(c.Group, "time limit exceeded") })
	sn.expectHeartbeats(g, c)
}

// expectHeartbeats makes the group expire if the controller is lost. The caller must hold mu.
func (sn *snapshotter) expectHeartbeats(g *snapshotGroup, c link.SnapshotRequest) {
	if g.heartbeatTimer != nil {
		return
	}
	g.heartbeatTimeout = time.Duration(cmp.Or(c.SilenceMS, c.LimitMS)) * time.Millisecond
	g.heartbeatTimer = time.AfterFunc(g.heartbeatTimeout, func() {
		sn.expire(c.Group, "no heartbeat from the controller")
	})
}

// heartbeat records that the controller is still alive.
func (sn *snapshotter) heartbeat(group string) {
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	if g, ok := sn.groups[group]; ok && g.heartbeatTimer != nil && !g.expired {
		g.heartbeatTimer.Reset(g.heartbeatTimeout)
	}
}

func (sn *snapshotter) isExpired(g *snapshotGroup) bool {
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	return g.expired
}

func groupExpiredError() error {
	return apierror.New(v1.FailUnknownError, "I/O was resumed before all parts of the snapshot were taken.").
		Because("the node resumes I/O automatically if the snapshot takes too long or the controller is unreachable").
		Fix("Run the command again. I/O is no longer suspended.")
}

// suspendTarget is a resource together with the layer that can suspend its I/O.
type suspendTarget struct {
	kind            v1.LayerType
	layer           layer.Suspender
	spec            link.Resource
	suspend, resume hostio.Cmd
}

func (sn *snapshotter) suspendTargets(spec link.Resource) []suspendTarget {
	var out []suspendTarget
	for _, kind := range spec.Stack {
		s, canSuspend := sn.agent.layers[kind].layer.(layer.Suspender)
		if !canSuspend {
			continue
		}
		if suspend, resume, ok := s.Suspend(&spec); ok {
			out = append(out, suspendTarget{kind, s, spec, suspend, resume})
		}
	}
	return out
}

// suspendIO suspends I/O on a resource, waits for in-flight writes, and returns the nodes that then have the
// same data in the given volumes.
func (sn *snapshotter) suspendIO(ctx context.Context, target suspendTarget, volumes []int) ([]string, error) {
	if _, err := hostio.RunChecked(ctx, sn.agent.cfg.Host, target.suspend); err != nil {
		return nil, err
	}
	for {
		quiesced, inSync, err := target.layer.CheckQuiesced(ctx, sn.agent.cfg.Host, &target.spec, volumes)
		if err != nil || quiesced {
			return inSync, err
		}
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(quiescePollInterval):
		}
	}
}

// takeGroup takes the snapshots. Different resources are handled concurrently.
func (sn *snapshotter) takeGroup(ctx context.Context, group string) error {
	sn.agent.mu.Lock()
	g, ok := sn.groups[group]
	sn.agent.mu.Unlock()
	if !ok {
		return unknownGroupError()
	}
	if sn.isExpired(g) {
		return groupExpiredError()
	}
	sn.heartbeat(group)
	for resource, steps := range g.fullCopies {
		// A write since the copy is noticed only once it has left the cache.
		if err := sn.writeBack(ctx, resource, steps); err != nil {
			return err
		}
	}
	if err := sn.checkSourcesUnchanged(ctx, g); err != nil {
		return err
	}
	eg, ctx := errgroup.WithContext(ctx)
	for resource, steps := range g.steps {
		eg.Go(func() error {
			return sn.runAsOwner(group, resource, steps, func() error { return sn.takeDevices(ctx, resource, steps) })
		})
	}
	err := eg.Wait()
	if sn.isExpired(g) {
		sn.rescanGroup(g)
	}
	return err
}

// takeDevices snapshots the devices of a resource concurrently, because writes are suspended until the last is
// done. The steps of one device run in order.
func (sn *snapshotter) takeDevices(ctx context.Context, resource string, steps []plannedStep) error {
	byDevice := map[string][]plannedStep{}
	for _, st := range steps {
		byDevice[st.snapshot] = append(byDevice[st.snapshot], st)
	}
	var eg errgroup.Group
	for _, steps := range byDevice {
		eg.Go(func() error {
			for _, st := range steps {
				if err := provider.Execute(ctx, sn.agent.cfg.Host, st.Step); err != nil {
					return stepError(resource, st, err)
				}
			}
			return nil
		})
	}
	return eg.Wait()
}

// runAsOwner runs execute as the only owner of the snapshots that the steps create. Meanwhile, the reconciler
// does not remove these snapshots or report them as deleted, because a running tool may still create them.
// runAsOwner fails if the controller has aborted the group, since nothing would remove the snapshots
// afterwards.
func (sn *snapshotter) runAsOwner(group, resource string, steps []plannedStep, execute func() error) error {
	if len(steps) == 0 {
		return nil
	}
	sn.agent.mu.Lock()
	it, ok := sn.agent.items[link.SnapshotsOf(resource)]
	if !ok || len(groupSteps(steps, it.spec, group)) != len(steps) {
		sn.agent.mu.Unlock()
		return apierror.New(v1.FailUnknownError, "The snapshot was not taken.").
			Because("the controller aborted it").Fix("Run the command again.")
	}
	sn.countSnapshotSteps(steps, 1)
	sn.agent.mu.Unlock()

	err := execute()

	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	sn.countSnapshotSteps(steps, -1)
	// A pass that started earlier has an outdated scan. No new pass is queued here, because I/O may still be
	// suspended.
	it.generation++
	it.freshness = sn.agent.requireAllFreshScans()
	return err
}

// countSnapshotSteps adjusts the number of running steps of each snapshot. The caller must hold mu.
func (sn *snapshotter) countSnapshotSteps(steps []plannedStep, n int) {
	for _, st := range steps {
		sn.snapshotSteps[st.snapshot] += n
		if sn.snapshotSteps[st.snapshot] == 0 {
			delete(sn.snapshotSteps, st.snapshot)
		}
	}
}

// isBeingTaken reports whether a snapshot device is currently being created.
func (sn *snapshotter) isBeingTaken(uuid string) bool {
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	return sn.snapshotSteps[uuid] > 0
}

// rescanGroup queues a new scan of the group's snapshots.
func (sn *snapshotter) rescanGroup(g *snapshotGroup) {
	for resource, steps := range g.steps {
		if len(steps) > 0 {
			sn.rescanSnapshots(resource)
		}
	}
}

// resumeGroup resumes I/O and reports how long writes were blocked.
func (sn *snapshotter) resumeGroup(ctx context.Context, group string) (link.SnapshotResponse, error) {
	sn.agent.mu.Lock()
	g, ok := sn.groups[group]
	delete(sn.groups, group)
	sn.agent.mu.Unlock()
	if !ok {
		return link.SnapshotResponse{}, unknownGroupError()
	}
	if err := sn.resumeIO(ctx, g); err != nil {
		return link.SnapshotResponse{}, err
	}
	out := link.SnapshotResponse{TimedOut: g.expired}
	if !g.blockedAt.IsZero() {
		out.WaitedUS = g.resumedAt.Sub(g.blockedAt).Microseconds()
	}
	sn.rescanGroup(g)
	return out, nil
}

// rescanSnapshots queues a new scan of a resource's snapshots after steps that ran outside the reconciler.
func (sn *snapshotter) rescanSnapshots(resource string) {
	sn.agent.mu.Lock()
	defer sn.agent.mu.Unlock()
	if it, ok := sn.agent.items[link.SnapshotsOf(resource)]; ok {
		it.freshness = sn.agent.requireAllFreshScans()
		sn.agent.enqueue(link.SnapshotsOf(resource), it)
	}
}

// expire resumes I/O without a request from the controller. The group is kept, so that the controller can
// still ask for its result.
func (sn *snapshotter) expire(group, reason string) {
	sn.agent.mu.Lock()
	g, ok := sn.groups[group]
	first := ok && !g.expired
	if first {
		g.expired = true
	}
	sn.agent.mu.Unlock()
	if !first {
		return
	}
	sn.agent.cfg.Log.Warn("snapshot group expired; resuming I/O", "group", group, "reason", reason)
	if err := sn.resumeIO(sn.agent.lifecycle.ctx, g); err != nil {
		sn.agent.cfg.Log.Error("failed to resume I/O after a snapshot group expired", "group", group, "err", err)
	}
	sn.rescanGroup(g)
}

// resumeIO runs all resume commands and retries each failed command once. If a command still fails, the
// watchdog is left running, and the attempts continue. It then thaws the file systems, and runs the post hooks.
func (sn *snapshotter) resumeIO(ctx context.Context, g *snapshotGroup) error {
	sn.agent.mu.Lock()
	for _, timer := range []*time.Timer{g.limitTimer, g.heartbeatTimer} {
		if timer != nil {
			timer.Stop()
		}
	}
	resume, stopGuard := g.resume, g.stopWatchdog
	sn.agent.mu.Unlock()
	ctx = context.WithoutCancel(ctx)
	var resumeErr error
	for _, c := range resume {
		_, err := hostio.RunChecked(ctx, sn.agent.cfg.Host, c)
		if err != nil {
			_, err = hostio.RunChecked(ctx, sn.agent.cfg.Host, c)
		}
		if err != nil {
			resumeErr = err
		}
	}
	thawErr := sn.thaw(ctx, g)
	sn.agent.mu.Lock()
	if g.resumedAt.IsZero() {
		g.resumedAt = time.Now()
	}
	sn.agent.mu.Unlock()
	if stopGuard != nil && resumeErr == nil {
		stopGuard()
	}
	hookErr := sn.runPostHooks(ctx, &g.hooks)
	if resumeErr != nil {
		sn.retryReleases(g)
		return apierror.New(v1.FailUnknownError, "I/O is still suspended on this node.").Because("%v", resumeErr).
			Fix("The satellite keeps trying. Remove the cause, or run 'drbdadm resume-io RESOURCE' on the node.")
	}
	sn.forgetReleases(ctx, g)
	if thawErr != nil {
		return apierror.New(v1.FailUnknownError, "A file system may still be frozen on this node.").
			Because("%v", thawErr).
			Fix("The satellite thaws it when its device accepts writes. " +
				"Otherwise run 'fsfreeze --unfreeze' on its mount point.")
	}
	return hookErr
}

// expireAll resumes I/O before the satellite exits. In a container, the watchdog and the freeze helpers are
// killed together with the satellite.
func (sn *snapshotter) expireAll() {
	sn.agent.mu.Lock()
	var blockingGroups []string
	for name, g := range sn.groups {
		if g.stopWatchdog != nil || len(g.thaws) > 0 || len(g.hooks.paths) > 0 {
			blockingGroups = append(blockingGroups, name)
		}
	}
	sn.agent.mu.Unlock()
	for _, name := range blockingGroups {
		sn.expire(name, "the satellite is stopping")
	}
}

func unknownGroupError() error {
	return apierror.New(v1.FailUnknownError, "The satellite no longer knows about this snapshot.").
		Because("the satellite was restarted during the operation").
		Fix("Run the command again. I/O is no longer suspended.")
}
