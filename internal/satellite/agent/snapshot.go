package agent

import (
	"context"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// snapshots plans all snapshots of a resource, and takes down how they stand.
func (w *walk) snapshots(resource string) *resourcePlan {
	w.plan = &resourcePlan{spec: w.spec}
	for _, s := range w.spec.Snapshots {
		rep := link.SnapshotReport{Name: s.Name, UUID: s.UUID, Created: !s.Delete && len(s.Volumes) > 0, Deleted: s.Delete}
		var steps []plannedStep
		for _, v := range s.Volumes {
			got, err := w.snapshot(resource, s, v, &rep)
			if err != nil {
				rep.Created, rep.Deleted, rep.Problem = false, false, problem(err)
				w.fail(err)
				break
			}
			if len(got) > 0 {
				rep.Created, rep.Deleted = false, false
			}
			steps = append(steps, got...)
		}
		// All devices of a snapshot are taken in one go, or none.
		if rep.Problem == nil {
			w.add(steps)
		}
		if rep.Created && s.Create {
			rep.InUse, _ = w.a.inUse(w.ctx, resource, w.view.pools)
		}
		w.plan.snapshots = append(w.plan.snapshots, rep)
	}
	return w.plan
}

// inUse reports whether a resource is in use now, or may be, and returns the paths of its devices.
func (a *Agent) inUse(ctx context.Context, resource string, pools map[string]link.Pool) (inUse bool, devices []string) {
	a.mu.Lock()
	it, ok := a.items[resource]
	if !ok || it.forgotten {
		a.mu.Unlock()
		return false, nil
	}
	spec, made := it.spec, maps.Clone(it.made)
	a.mu.Unlock()
	p := a.planResource(ctx, spec, false, a.observeFor(ctx, spec, pools, a.freshNeed(spec, pools)), made)
	for _, v := range p.volumes {
		if v.DevicePath != "" {
			devices = append(devices, v.DevicePath)
		}
	}
	if p.inUse == nil {
		return p.err != nil, devices
	}
	return *p.inUse, devices
}

// snapshot plans one device of a snapshot.
func (w *walk) snapshot(resource string, s link.Snapshot, v link.SnapshotVolume, rep *link.SnapshotReport) ([]plannedStep, error) {
	pc := piece{volume: v.Number, suffix: v.Suffix, pool: v.Pool, uuid: v.UUID, remove: s.Delete}
	pool, prov, obs, err := w.poolOf(pc)
	if err != nil {
		return nil, err
	}
	state, looked := obs.Pools[pool.Name]
	keeper, able := prov.(provider.Snapshotter)
	switch {
	case !looked:
		return nil, apierror.New(v1.FailStoragePoolConfigurationError, "The storage pool '%s' has not been looked at yet.", pool.Name).
			Because("the satellite has just been told of it").Fix("Nothing needs to be done; the work goes on by itself.")
	case !able:
		return nil, apierror.New(v1.FailSnapshotsNotSupported, "Storage pool '%s' takes no snapshots.", pool.Name).
			Because("pools of kind %s have none", pool.Kind).Fix("Use a pool of another kind for snapshots.").Ref("StorPool", pool.Name)
	}
	source := provider.Volume{UUID: v.Source, Name: StorageName(resource, v.Suffix, v.Number), SizeKiB: 1, Props: v.Props}
	snap := provider.Volume{UUID: v.UUID, Name: keeper.SnapshotName(source.Name, s.Name), SizeKiB: 1, TakeOver: s.TakeOver && !w.made[v.UUID]}
	have := found(obs, pool.Name, snap.Name)
	if have != nil && have.Err != nil {
		return nil, have.Err
	}
	if have != nil && have.UUID == snap.UUID {
		rep.Volumes = append(rep.Volumes, link.SnapshotVolumeReport{Number: v.Number, Suffix: v.Suffix, Device: have.Name, AllocatedKiB: have.AllocatedKiB})
	}
	if s.Delete && !taken(snap, have) {
		return w.forgoSnapshot(pc, prov, keeper, pool, state, snap, have)
	}
	if have == nil && state.Err != nil {
		return nil, state.Err
	}
	// The group that takes a snapshot owns its steps: any other pass would repeat them later, on other data.
	owner := s.Group == "" || s.Group == w.group || w.foresee
	if have == nil && !owner {
		rep.Created = false
		return nil, nil
	}
	if have == nil && (!s.Create || w.made[snap.UUID]) {
		rep.Lost = true
		return nil, apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' has vanished from storage pool '%s'.", s.Name, resource, pool.Name).
			Because("'%s' was there before and is not found in %s any more; one of now would hold other data", snap.Name, pool.Backing).
			Fix("Bring the storage back; if the snapshot is really lost, delete it.")
	}
	steps, err := keeper.PlanSnapshot(pool, state, source, found(obs, pool.Name, source.Name), snap, have)
	if !owner && (len(steps) > 0 || err != nil) {
		rep.Created = false // the group is still working on it
		return nil, nil
	}
	if len(steps) > 0 && !s.Create && !taken(snap, have) {
		// The snapshot was reported as taken, and its source has changed since.
		steps, err = nil, apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' is incomplete.", s.Name, resource).
			Because("'%s' in %s does not hold all its data, and the volume may have changed since", snap.Name, pool.Backing).
			Fix("Delete the snapshot on this node and take a new one.")
	}
	if f, known := apierror.As(err); known && f.Code == v1.FailNotFoundSnapshot {
		rep.Lost = true
	}
	if err == nil && len(steps) == 0 {
		w.plan.made = append(w.plan.made, snap.UUID)
	}
	return w.tagSnapshot(pc, prov, steps, snap.UUID), err
}

// forgoSnapshot plans the removal of one device of a snapshot.
func (w *walk) forgoSnapshot(pc piece, prov provider.Provider, keeper provider.Snapshotter, pool provider.Pool, state provider.PoolState, snap provider.Volume, have *provider.Observed) ([]plannedStep, error) {
	if state.DeleteErr() != nil {
		return nil, state.Err
	}
	if w.a.beingTaken(snap.UUID) {
		return nil, apierror.New(v1.FailResourceBusy, "Snapshot '%s' cannot be removed yet.", snap.Name).
			Because("it is still being taken").Fix("Nothing needs to be done; it is removed then.")
	}
	if have != nil && have.UUID != snap.UUID && !have.UUIDUnknown {
		// What bears the name is not ours: our snapshot is gone, and this stays.
		return nil, nil
	}
	steps, err := keeper.PlanSnapshotDelete(pool, snap, have)
	return w.tagSnapshot(pc, prov, steps, snap.UUID), err
}

func (w *walk) tagSnapshot(pc piece, prov provider.Provider, steps []provider.Step, uuid string) []plannedStep {
	out := w.tag(pc, prov, steps)
	for i := range out {
		out[i].snapshot = uuid
	}
	return out
}

// blame says of the snapshot that a step belongs to why it is not there.
func (p *resourcePlan) blame(st plannedStep, err error) {
	for i, r := range p.snapshots {
		owns := slices.ContainsFunc(p.spec.Snapshots, func(s link.Snapshot) bool {
			return s.UUID == r.UUID && slices.ContainsFunc(s.Volumes, func(v link.SnapshotVolume) bool { return v.UUID == st.snapshot })
		})
		if owns {
			p.snapshots[i].Problem = problem(err)
		}
	}
}
