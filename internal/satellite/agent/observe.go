package agent

import (
	"cmp"
	"context"
	"maps"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// userFinder is implemented by a Config.Disks that can search the host for the users of a device.
type userFinder interface {
	DeviceUse(path string) string
}

// Observe returns the state of a replica according to scans that start after this call. It changes nothing.
// Concurrent calls share their scans. The result is empty for a resource that the node does not have.
func (a *Agent) Observe(ctx context.Context, req link.ObserveRequest) (out link.Observation) {
	a.mu.Lock()
	it, known := a.items[req.Resource]
	if !known {
		a.mu.Unlock()
		return out
	}
	w := &planner{a: a, ctx: ctx, spec: it.spec, completed: maps.Clone(it.completed), preview: true,
		skipFinishers: true}
	pools := maps.Clone(a.pools)
	a.mu.Unlock()
	w.view = a.observeFor(ctx, w.spec, pools, a.requireFreshScans(w.spec, pools))
	p := w.planStack()
	for _, v := range p.volumes {
		out.StorageProblem = cmp.Or(out.StorageProblem, v.StorageFault)
	}
	out.StorageProblem = cmp.Or(out.StorageProblem, w.poolProblem())
	if p.inUse != nil && *p.inUse {
		out.Use = "its device is open"
	} else if req.FindUsers {
		out.Use = a.findUser(p)
	}
	return out
}

// poolProblem returns why a pool of the replica cannot be scanned or used, or "". A lack of space does not count.
func (w *planner) poolProblem() string {
	for _, v := range w.spec.Volumes {
		pool, _, obs, err := w.poolOf(poolDevice{volume: v.Number, pool: v.Pool})
		problem := toProblem(cmp.Or(err, obs.Pools[pool.Name].Err))
		if problem != nil && problem.RetCode.Number() != v1.FailNotEnoughFreeSpace.Number() {
			return problem.Message
		}
	}
	return ""
}

// findUser searches for the users that the tools of loop devices and ZFS do not show. DRBD knows its users, and the
// user of an NVMe target is the node itself.
func (a *Agent) findUser(p *resourcePlan) string {
	finder, canSearch := a.cfg.Disks.(userFinder)
	isTarget := p.spec.NVMe != nil && !p.spec.IsInitiator()
	if !canSearch || p.spec.DRBD != nil || isTarget {
		return ""
	}
	for _, v := range p.volumes {
		if use := finder.DeviceUse(v.DevicePath); use != "" {
			return use
		}
	}
	return ""
}
