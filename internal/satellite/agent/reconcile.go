package agent

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// maxRounds limits how often a resource is planned in one pass. If steps remain after that many rounds, the
// resource is not converging.
const maxRounds = 12

// reconcile brings one resource to its desired state and returns a report of the resulting state.
func (a *Agent) reconcile(
	ctx context.Context, it *workItem, spec link.Resource, generation uint64,
) link.ResourceReport {
	// A failed cleanup leaves only a small file, or is repeated before the copy is.
	if err := a.copies.discardCopies(ctx, it, spec, func(v link.Volume) bool { return !isCopying(v) }); err != nil {
		a.cfg.Log.Warn("cannot clean up after a copy", "res", spec.Name, "err", err)
	}
	a.copies.withdrawOffers(it, spec)
	a.digests.stopDigest(it, spec)
	a.digests.closeDecryptedSnapshots(ctx, spec)
	a.mu.Lock()
	forgetFinisherResults(it.completed, spec.Fingerprint)
	pools, attachOnly := maps.Clone(a.pools), a.attachOnly
	required, completed := maps.Clone(it.freshness), maps.Clone(it.completed)
	a.mu.Unlock()
	required, fresh := a.initialFreshness(required, spec, pools)
	var p *resourcePlan
	for range maxRounds {
		p = a.planResource(ctx, spec, false, a.observeFor(ctx, spec, pools, required), completed)
		if attachOnly {
			p.restrictToAttach()
		}
		a.snapshots.explainSuspension(it, p)
		it.rescanAfter = p.rescanAfter
		a.copies.offerSnapshots(it, p)
		a.digests.runDigest(it, p)
		if p.err != nil && len(p.steps) == 0 {
			it.noteShortage(p.err)
			return p.report(progressFailed, p.err)
		}
		completed = a.recordCompleted(it, p)
		if len(p.steps) == 0 {
			if err := a.copies.runCopies(it, p); err != nil {
				return p.report(progressFailed, err)
			}
			return p.report(p.progress(), nil)
		}
		if err := a.copies.discardCopies(ctx, it, spec, p.rebuilds); err != nil {
			return p.report(progressFailed, err)
		}
		if p.isDestructive() && (len(fresh) == 0 || !isAtLeastAsFresh(required, fresh)) {
			// Never destroy anything based on an older scan.
			fresh = a.requireFreshScans(spec, pools)
			required = fresh
			continue
		}
		progressTimer := a.reportIfSlow(it, generation, p.report(progressWorking, nil))
		err := a.execute(ctx, spec.Name, p, func() bool { return a.isOutdated(it, generation) })
		progressTimer.Stop()
		required, fresh = a.freshnessAfter(p, required, spec, pools)
		a.raiseFreshness(it, required)
		if err != nil {
			it.noteShortage(err)
			return p.report(progressFailed, err)
		}
	}
	// The report must include the observed state. Otherwise the controller would assume that the replica has
	// no devices and change its decisions.
	return p.report(progressFailed, apierror.New(v1.FailUnknownError, "Resource '%s' does not reach its desired state.",
		spec.Name).
		Because("the same steps are required repeatedly").
		Fix("Inspect the devices manually. The satellite keeps retrying."))
}

// initialFreshness is like freshnessAfter, for the first round of a pass.
func (a *Agent) initialFreshness(
	required freshness, spec link.Resource, pools map[string]link.Pool,
) (freshness, freshness) {
	isDue := func(s *scanner) bool { return s.needsScan() || s.latest().generation < required[s] }
	switch {
	case isStopping(spec), spec.Delete && slices.ContainsFunc(a.scannersOf(spec, pools), isDue):
		// The scan that is due anyway also serves as the fresh scan before destruction.
		all := a.requireFreshScans(spec, pools)
		return all, all
	case usesSharedPool(spec, pools):
		return a.requireFreshScans(spec, pools), nil
	case required == nil:
		return freshness{}, nil
	}
	return required, nil
}

// usesSharedPool reports whether other nodes can create and grow volumes in one of the resource's pools.
// Earlier scans of such a pool are not reliable.
func usesSharedPool(spec link.Resource, pools map[string]link.Pool) bool {
	return slices.ContainsFunc(spec.Volumes, func(v link.Volume) bool {
		return pools[v.Pool].Remote != nil || pools[v.Pool].Props[link.KeyExternalLocking] != ""
	})
}

// freshnessAfter returns the scans that are required after a plan has run. Normally, only the layers that the
// plan touched are scanned again. After a destructive step or a storage step, everything is scanned again,
// because such a step may have changed anything. Only then is the second result set, which allows destruction.
func (a *Agent) freshnessAfter(
	p *resourcePlan, required freshness, spec link.Resource, pools map[string]link.Pool,
) (freshness, freshness) {
	touched := map[v1.LayerType]bool{}
	for _, s := range p.steps {
		touched[s.layer] = true
	}
	if p.isDestructive() || touched[v1.LayerTypeStorage] {
		all := a.requireFreshScans(spec, pools)
		return all, all
	}
	required = maps.Clone(required)
	for kind := range touched {
		if l, ok := a.layers[kind]; ok {
			required[l.scanner] = l.invalidate()
		}
	}
	return required, nil
}

// progressDelay is how long steps may run before they are reported as in progress. Most finish sooner and
// need only one report.
const progressDelay = 150 * time.Millisecond

// reportIfSlow sends a progress report unless the returned timer is stopped in time.
func (a *Agent) reportIfSlow(it *workItem, generation uint64, rep link.ResourceReport) *time.Timer {
	return time.AfterFunc(progressDelay, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		if it.running && it.generation == generation && !it.forgotten {
			a.outbox.putResource(rep)
		}
	})
}

// forgetCompleted clears the completed state of volumes that are being deleted. If the deletion is canceled,
// those volumes may legitimately be missing.
func (it *workItem) forgetCompleted(spec link.Resource) {
	for _, v := range spec.Volumes {
		if layer.GoalOf(&spec, &v).RemovesStorage() {
			maps.DeleteFunc(it.completed, func(key string, _ bool) bool { return strings.HasPrefix(key, v.UUID) })
		}
	}
}

// forgetFinisherResults clears the finisher results of other instructions. If the controller sends an earlier
// instruction again, a different state was desired in between, so the finishers must run again.
func forgetFinisherResults(completed map[string]bool, fingerprint string) {
	maps.DeleteFunc(completed, func(key string, _ bool) bool {
		return strings.Count(key, "/") == 2 && !strings.HasSuffix(key, "/"+fingerprint)
	})
}

// recordCompleted adds the plan's completed keys to the item and returns all of the item's keys.
func (a *Agent) recordCompleted(it *workItem, p *resourcePlan) map[string]bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, key := range p.completed {
		if it.completed == nil {
			it.completed = map[string]bool{}
		}
		it.completed[key] = true
	}
	return maps.Clone(it.completed)
}

func isAtLeastAsFresh(have, want freshness) bool {
	for s, v := range want {
		if have[s] < v {
			return false
		}
	}
	return true
}

// raiseFreshness raises the scan freshness that an item requires. It never lowers it, because other
// goroutines may have raised it while the steps ran.
func (a *Agent) raiseFreshness(it *workItem, required freshness) {
	a.mu.Lock()
	defer a.mu.Unlock()
	merged := maps.Clone(required)
	for s, generation := range it.freshness {
		merged[s] = max(merged[s], generation)
	}
	it.freshness = merged
}

// scannersOf returns the scanners of the providers and layers that a resource uses.
func (a *Agent) scannersOf(spec link.Resource, pools map[string]link.Pool) []*scanner {
	var out []*scanner
	add := func(s *scanner) {
		if s != nil && !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	for _, v := range spec.Volumes {
		add(a.scannerByKind[pools[v.Pool].Kind])
		for _, p := range v.Parts {
			add(a.scannerByKind[pools[p.Pool].Kind])
		}
	}
	for _, s := range spec.Snapshots {
		for _, v := range s.Volumes {
			add(a.scannerByKind[pools[v.Pool].Kind])
		}
	}
	for _, kind := range spec.Stack {
		add(a.layers[kind].scanner)
	}
	return out
}

// requireFreshScans returns a requirement for scans that start after this call.
func (a *Agent) requireFreshScans(spec link.Resource, pools map[string]link.Pool) freshness {
	required := freshness{}
	for _, s := range a.scannersOf(spec, pools) {
		if s.provider == nil || !isStopping(spec) || len(spec.Stack) == 1 { // stopping a layer involves no storage
			required[s] = s.invalidate()
		}
	}
	return required
}

// observeFor returns sufficiently fresh scans of the providers and layers that a resource uses.
func (a *Agent) observeFor(
	ctx context.Context, spec link.Resource, pools map[string]link.Pool, required freshness,
) view {
	out := view{pools: pools, storage: map[*scanner]*scan{}, layers: map[v1.LayerType]*scan{}}
	for _, s := range a.scannersOf(spec, pools) {
		sc := s.observe(ctx, required[s])
		if s.provider != nil {
			out.storage[s] = sc
		}
		for kind, l := range a.layers {
			if l.scanner == s {
				out.layers[kind] = sc
			}
		}
	}
	return out
}

// isOutdated reports whether the instruction that is being processed has been replaced or forgotten.
func (a *Agent) isOutdated(it *workItem, generation uint64) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return it.forgotten || it.generation != generation
}

// execute runs the steps of a plan. It stops as soon as the instruction is outdated, because a deletion may
// have been canceled.
func (a *Agent) execute(ctx context.Context, name string, p *resourcePlan, outdated func() bool) error {
	for _, st := range p.steps {
		if outdated() {
			return errOutdated
		}
		err := a.runStep(ctx, name, st)
		if st.ContinuesAfterTimeout && ctx.Err() == nil && errors.Is(err, context.DeadlineExceeded) {
			a.cfg.Log.Warn("step timed out; scanning to check its progress", "res", name, "vol", st.volume, "layer",
				st.layer, "reason", st.Why, "err", err)
			return nil
		}
		if err != nil {
			a.rollBack(ctx, name, p, st.layer)
			err = stepError(name, st, err)
			p.setSnapshotProblem(st, err)
			return err
		}
	}
	return nil
}

func (a *Agent) runStep(ctx context.Context, name string, st plannedStep) error {
	a.cfg.Log.Info("step", "res", name, "vol", st.volume, "layer", st.layer, "reason", st.Why, "op", st.String())
	if st.Lengthy {
		shift, end := context.WithCancel(ctx)
		defer end()
		if err := a.lifecycle.start(func() { a.runWorker(ctx, shift); a.signal() }); err != nil {
			return err
		}
	}
	return provider.Execute(ctx, a.cfg.Host, st.Step)
}

// rollBack restores the last working state of a layer after one of its steps has failed.
func (a *Agent) rollBack(ctx context.Context, name string, p *resourcePlan, kind v1.LayerType) {
	rollback := p.rollback[kind]
	if rollback == nil {
		return
	}
	for _, st := range rollback() {
		if err := a.runStep(ctx, name, st); err != nil {
			a.cfg.Log.Warn("rollback after a failed step also failed", "res", name, "layer", kind, "err", err)
			return
		}
	}
}

var errOutdated = errors.New("superseded by a newer instruction")

func stepError(name string, st plannedStep, err error) error {
	return withShortage(explainStep(name, st, err), st.pool)
}

func explainStep(name string, st plannedStep, err error) error {
	if apiErr, ok := apierror.As(err); ok {
		return apiErr
	}
	var exit *hostio.ExitError
	if errors.As(err, &exit) && st.explain != nil {
		if known := st.explain(exit.Cmd, exit.Result); known != nil {
			return known
		}
	}
	name, _ = link.ParseInstructionName(name)
	subject := fmt.Sprintf("volume %d of resource '%s'", st.volume, name)
	if st.volume < 0 {
		subject = fmt.Sprintf("resource '%s'", name)
	}
	apiErr := apierror.New(v1.FailUnknownError, "A step for %s failed: %s.", subject, st.Why).
		Because("%v", err).Detail("%s", st.String()).Wrap(err)
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
		return apiErr.Fix("The outcome is unknown. The satellite scans the node again and continues.")
	}
	return apiErr.Fix("Fix the cause on the node. The satellite retries automatically.")
}

func toProblem(err error) *v1.ApiCallRc {
	if err == nil {
		return nil
	}
	apiErr, ok := apierror.As(err)
	if !ok {
		apiErr = apierror.New(v1.FailUnknownError, "%v", err)
	}
	rc := apiErr.RC()
	return &rc
}
