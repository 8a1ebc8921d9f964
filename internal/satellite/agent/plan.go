package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/satellite/transfer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// plannedStep is a step together with the volume and layer that it belongs to.
type plannedStep struct {
	provider.Step
	volume int
	layer  v1.LayerType
	// pool is the storage pool of a step of the storage layer.
	pool string
	// snapshot is the UUID of the snapshot device that the step operates on.
	snapshot string
	// writesBack marks a step that writes back a cache for that snapshot device.
	writesBack bool
	// explain translates a tool's error output into an error for the user. It may be nil.
	explain func(hostio.Cmd, hostio.Result) error
}

// resourcePlan holds the remaining steps for one resource and its observed state.
type resourcePlan struct {
	// rescanAfter is that of layer.Output.
	rescanAfter time.Duration
	spec        link.Resource
	steps       []plannedStep
	volumes     []link.VolumeReport
	// copies lists the volumes that can receive their data once no steps remain.
	copies []transfer.CopyTask
	// completed lists the keys of the devices and layers that were observed as complete. Their create grants
	// no longer apply.
	completed []string
	inUse     *bool
	// waiting describes what must happen on other nodes first.
	waiting []string
	drbd    *link.DRBDReport
	// snapshots holds the state of the instruction's snapshots.
	snapshots []link.SnapshotReport
	// rollback returns the steps that restore a layer after one of its steps has failed.
	rollback map[v1.LayerType]func() []plannedStep
	// err is the error of the first volume that failed. The other volumes are still planned.
	err error
}

// restrictToAttach discards the steps unless all of them only bring up existing devices.
func (p *resourcePlan) restrictToAttach() {
	var keep []plannedStep
	for _, s := range p.steps {
		// Above the storage layer, EffectModify changes only configuration and not data, so it is allowed as
		// well.
		if s.Effect == provider.EffectAttach || (s.Effect == provider.EffectModify && s.layer != v1.LayerTypeStorage) {
			keep = append(keep, s)
		}
	}
	if len(keep) != len(p.steps) {
		keep = nil
	}
	p.steps = keep
}

// isDestructive reports whether any step removes something. Detaching counts as destructive, because the
// device name may have been reused by another volume.
func (p *resourcePlan) isDestructive() bool {
	for _, s := range p.steps {
		if s.Destructive || s.Effect == provider.EffectDestroy || s.Effect == provider.EffectDetach {
			return true
		}
	}
	return false
}

// progress returns the progress of a resource that has no steps left on this node.
func (p *resourcePlan) progress() string {
	switch {
	case len(p.waiting) > 0:
		return progressWorking
	case p.spec.Delete:
		return progressDeleted
	}
	return progressReady
}

func (p *resourcePlan) report(progress string, err error) link.ResourceReport {
	if err == nil {
		err = p.err
	}
	if err != nil && progress != progressWorking {
		progress = progressFailed
	}
	rep := link.ResourceReport{Name: p.spec.Name, Fingerprint: p.spec.Fingerprint, Progress: progress,
		Problem: toProblem(err), InUse: p.inUse, Volumes: p.volumes, DRBD: p.drbd, Snapshots: slices.Clone(p.snapshots)}
	if rep.InUse == nil {
		no := false
		rep.InUse = &no
	}
	switch {
	case progress == progressWorking && len(p.steps) > 0:
		rep.Activity = p.steps[0].Why
		rep.Problem = nil
	case progress == progressWorking && len(p.waiting) > 0:
		rep.Activity, rep.Waiting = p.waiting[0], true
	}
	return rep
}

// Plan returns the steps that the agent would run for a set. It changes nothing.
func (a *Agent) Plan(ctx context.Context, set link.Set) []link.PlanStep {
	a.mu.Lock()
	pools := map[string]link.Pool{}
	maps.Copy(pools, a.pools)
	a.mu.Unlock()
	for _, p := range set.Pools {
		pools[p.Name] = p
	}
	observed := a.scanOnce(ctx, set.Resources, pools)
	var out []link.PlanStep
	for _, spec := range set.Resources {
		a.mu.Lock()
		err := a.checkReplay(spec)
		a.mu.Unlock()
		if err != nil {
			out = append(out, link.PlanStep{Resource: spec.Name, Problem: toProblem(err)})
			continue
		}
		out = append(out, a.planResource(ctx, spec, true, observed, nil).toAPI()...)
	}
	if set.Full {
		out = append(out, a.planForgotten(set)...)
	}
	return out
}

// planForgotten lists the resources that the node has but a full set omits.
func (a *Agent) planForgotten(set link.Set) []link.PlanStep {
	var out []link.PlanStep
	for _, current := range a.CurrentSet().Resources {
		resource, isSnapshots := link.ParseInstructionName(current.Name)
		if isSnapshots || slices.ContainsFunc(set.Resources, func(r link.Resource) bool {
			return r.Name == current.Name
		}) {
			continue
		}
		out = append(out, link.PlanStep{
			Resource: resource,
			Volume:   -1,
			Reason:   "the node has this resource, but the controller's database does not",
			Effect:   "it is left unchanged and is no longer managed",
		})
	}
	return out
}

// scanOnce scans each provider and layer that the resources use, once. The pools may be unknown to the agent,
// because a new controller requests a plan before it sends instructions.
func (a *Agent) scanOnce(ctx context.Context, resources []link.Resource, pools map[string]link.Pool) view {
	out := view{pools: pools, storage: map[*scanner]*scan{}, layers: map[v1.LayerType]*scan{}}
	byScanner := map[*scanner][]provider.Pool{}
	for _, p := range providerPools(pools) {
		byScanner[a.scannerByKind[p.Kind]] = append(byScanner[a.scannerByKind[p.Kind]], p)
	}
	for _, spec := range resources {
		for _, s := range a.scannersOf(spec, pools) {
			if out.storage[s] != nil {
				continue
			}
			sc := &scan{}
			s.scanInto(ctx, sc, byScanner[s])
			sc.obs = s.trashOf(sc).AsFree()
			out.storage[s] = sc
			for kind, l := range a.layers {
				if l.scanner == s {
					out.layers[kind] = sc
				}
			}
		}
	}
	return out
}

// toAPI returns the steps, and the error that blocks them, in the format that users see.
func (p *resourcePlan) toAPI() []link.PlanStep {
	var out []link.PlanStep
	resource, _ := link.ParseInstructionName(p.spec.Name)
	for _, s := range p.steps {
		out = append(out, link.PlanStep{Resource: resource, Volume: s.volume, Layer: s.layer,
			Command: s.String(), Reason: s.Why, Effect: string(s.Effect), Destructive: s.Destructive})
	}
	for _, c := range p.copies {
		in := c.Volume.Copy
		out = append(out, link.PlanStep{Resource: resource, Volume: c.Volume.Number, Layer: in.Layer,
			Command: fmt.Sprintf("write %s (%d KiB)", c.Target.Path, in.SizeKiB), Reason: describeCopy(in),
			Effect: string(provider.EffectModify), Destructive: !c.Target.Planned})
	}
	if p.err != nil {
		out = append(out, link.PlanStep{Resource: resource, Problem: toProblem(p.err)})
	}
	return out
}
