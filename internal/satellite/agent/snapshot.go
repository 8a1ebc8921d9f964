package agent

import (
	"context"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// planSnapshots plans all snapshots of a resource and records their state.
func (w *planner) planSnapshots(resource string) *resourcePlan {
	w.plan = &resourcePlan{spec: w.spec}
	for _, s := range w.spec.Snapshots {
		rep := link.SnapshotReport{
			Name:    s.Name,
			UUID:    s.UUID,
			Created: !s.Delete && len(s.Volumes) > 0,
			Deleted: s.Delete,
		}
		var steps []plannedStep
		for _, v := range s.Volumes {
			got, err := w.planSnapshotDevice(resource, s, v, &rep)
			if takesData := s.Create && v.Suffix == "" && len(got) > 0; takesData && err == nil {
				var writeBack []plannedStep
				writeBack, err = w.planWriteBack(resource, v)
				got = append(writeBack, got...)
			}
			if err != nil {
				rep.Created, rep.Deleted, rep.Problem = false, false, toProblem(err)
				w.fail(err)
				break
			}
			if len(got) > 0 {
				rep.Created, rep.Deleted = false, false
			}
			steps = append(steps, got...)
		}
		// Either all devices of a snapshot are taken together, or none are.
		if rep.Problem == nil {
			w.add(steps)
		}
		if rep.Created && s.Create {
			rep.InUse, _ = w.a.usage(w.ctx, resource, w.view.pools, s.FindUsers)
		}
		w.plan.snapshots = append(w.plan.snapshots, rep)
	}
	return w.plan
}

// usage reports whether a resource is or may be in use, and returns its device paths.
func (a *Agent) usage(
	ctx context.Context, resource string, pools map[string]link.Pool, findUsers bool,
) (inUse bool, devices []string) {
	a.mu.Lock()
	it, ok := a.items[resource]
	if !ok || it.forgotten {
		a.mu.Unlock()
		return false, nil
	}
	spec, completed := it.spec, maps.Clone(it.completed)
	a.mu.Unlock()
	p := a.planResource(ctx, spec, false, a.observeFor(ctx, spec, pools, a.requireFreshScans(spec, pools)), completed)
	for _, v := range p.volumes {
		if v.DevicePath != "" {
			devices = append(devices, v.DevicePath)
		}
	}
	if findUsers && a.findUser(p) != "" {
		return true, devices
	}
	if p.inUse == nil {
		return p.err != nil, devices
	}
	return *p.inUse, devices
}

// planSnapshotDevice plans one device of a snapshot.
func (w *planner) planSnapshotDevice(
	resource string, s link.Snapshot, v link.SnapshotVolume, rep *link.SnapshotReport,
) ([]plannedStep, error) {
	pd := poolDevice{volume: v.Number, suffix: v.Suffix, pool: v.Pool, uuid: v.UUID, remove: s.Delete}
	pool, prov, obs, err := w.poolOf(pd)
	if err != nil {
		return nil, err
	}
	state, scanned := obs.Pools[pool.Name]
	if !scanned {
		return nil, notScannedError(pool)
	}
	snapshotter, ok := prov.(provider.Snapshotter)
	if !ok {
		return nil, snapshotsUnsupportedError(pool)
	}
	name := StorageName(resource, v.Suffix, v.Number)
	source := provider.Volume{UUID: v.Source, Name: name, SizeKiB: 1, Props: v.Props}
	snap := provider.Volume{
		UUID:     v.UUID,
		Name:     snapshotter.SnapshotName(source.Name, s.Name),
		SizeKiB:  1,
		TakeOver: s.TakeOver && !w.completed[v.UUID],
	}
	have := findDevice(obs, pool.Name, snap.Name)
	if have != nil && have.Err != nil {
		return nil, have.Err
	}
	if have != nil && have.UUID == snap.UUID {
		rep.Volumes = append(rep.Volumes, link.SnapshotVolumeReport{
			Number:       v.Number,
			Suffix:       v.Suffix,
			Device:       have.Name,
			AllocatedKiB: have.AllocatedKiB,
			SizeKiB:      have.SizeKiB,
		})
	}
	if s.Delete && !needsTakeOver(snap, have) {
		return w.planSnapshotDelete(pd, prov, snapshotter, pool, state, snap, have)
	}
	if have == nil && state.Err != nil {
		return nil, state.Err
	}
	// Only the snapshot's group may run its steps. An ordinary pass would run them later, on different data.
	isOwner := s.Group == "" || s.Group == w.group || w.preview
	if have == nil && !isOwner {
		rep.Created = false
		return nil, nil
	}
	if have == nil && (!s.Create || w.completed[snap.UUID]) {
		rep.Lost = true
		return nil, snapshotMissingError(resource, s.Name, snap.Name, pool)
	}
	steps, err := snapshotter.PlanSnapshot(pool, state, source, findDevice(obs, pool.Name, source.Name), snap, have)
	if !isOwner && (len(steps) > 0 || err != nil) {
		rep.Created = false // the group is still working on it
		return nil, nil
	}
	if len(steps) > 0 && !s.Create && !needsTakeOver(snap, have) {
		// The snapshot was reported as taken. It cannot be completed now, because its source has changed.
		steps, err = nil, snapshotIncompleteError(resource, s.Name, snap.Name, pool)
	}
	if apiErr, ok := apierror.As(err); ok && apiErr.Code == v1.FailNotFoundSnapshot {
		rep.Lost = true
	}
	if err == nil && len(steps) == 0 {
		w.plan.completed = append(w.plan.completed, snap.UUID)
	}
	return w.annotateSnapshotSteps(pd, prov, steps, snap.UUID), err
}

func snapshotsUnsupportedError(pool provider.Pool) error {
	return apierror.New(v1.FailSnapshotsNotSupported, "Storage pool '%s' does not support snapshots.", pool.Name).
		Because("the pool is of kind %s", pool.Kind).
		Fix("Use a pool of another kind for snapshots.").Ref("StorPool", pool.Name)
}

func snapshotMissingError(resource, snapshot, device string, pool provider.Pool) error {
	return apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' has vanished from storage pool '%s'.",
		snapshot, resource, pool.Name).
		Because("'%s' no longer exists in %s, and a new snapshot would contain different data", device, pool.Backing).
		Fix("Make the storage available again. If the snapshot is permanently lost, delete it.")
}

func snapshotIncompleteError(resource, snapshot, device string, pool provider.Pool) error {
	return apierror.New(v1.FailNotFoundSnapshot, "Snapshot '%s' of resource '%s' is incomplete.", snapshot, resource).
		Because("'%s' in %s does not contain all of its data, and the volume may have changed since",
			device, pool.Backing).
		Fix("Delete the snapshot on this node and take a new one.")
}

// planSnapshotDelete plans the removal of one device of a snapshot.
func (w *planner) planSnapshotDelete(
	pd poolDevice, prov provider.Provider, snapshotter provider.Snapshotter, pool provider.Pool,
	state provider.PoolState, snap provider.Volume, have *provider.ObservedDevice,
) ([]plannedStep, error) {
	if state.DeleteErr() != nil {
		return nil, state.Err
	}
	if w.a.snapshots.isBeingTaken(snap.UUID) {
		return nil, apierror.New(v1.FailResourceBusy, "Snapshot '%s' cannot be removed yet.", snap.Name).
			Because("it is still being taken").Fix("No action is required. It is removed afterwards.")
	}
	if have != nil && have.UUID != snap.UUID && !have.UUIDUnknown {
		// The device with this name belongs to something else. The snapshot is already deleted, so leave the
		// device alone.
		return nil, nil
	}
	steps, err := snapshotter.PlanSnapshotDelete(pool, snap, have)
	return w.annotateSnapshotSteps(pd, prov, steps, snap.UUID), err
}

func (w *planner) annotateSnapshotSteps(
	pd poolDevice, prov provider.Provider, steps []provider.Step, uuid string,
) []plannedStep {
	out := w.annotateStorageSteps(pd, prov, steps)
	for i := range out {
		out[i].snapshot = uuid
	}
	return out
}

// setSnapshotProblem attaches an error to the report of the snapshot that a failed step belongs to.
func (p *resourcePlan) setSnapshotProblem(st plannedStep, err error) {
	for i, r := range p.snapshots {
		owns := slices.ContainsFunc(p.spec.Snapshots, func(s link.Snapshot) bool {
			return s.UUID == r.UUID && slices.ContainsFunc(s.Volumes, func(v link.SnapshotVolume) bool {
				return v.UUID == st.snapshot
			})
		})
		if owns {
			p.snapshots[i].Problem = toProblem(err)
		}
	}
}
