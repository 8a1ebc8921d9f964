package agent

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// view holds the scans on which one round of planning is based.
type view struct {
	pools   map[string]link.Pool
	storage map[*scanner]*scan
	layers  map[v1.LayerType]*scan
}

// scannedLayer is a layer together with its scanner.
type scannedLayer struct {
	layer layer.Layer
	*scanner
}

// planner plans the layer stack of one resource. It works bottom-up for volumes that are kept and top-down
// for volumes that are removed. Its only I/O is a layer's Probe, and the search for users.
type planner struct {
	a    *Agent
	ctx  context.Context
	spec link.Resource
	view view
	// completed holds the keys of the devices and layers that have been observed as complete. Their create
	// grants no longer apply.
	completed map[string]bool
	// thinSpace collects the value of layer.Input.ThinSpace. It may be nil.
	thinSpace map[int]layer.ThinSpace
	// preview requests all steps to the desired state instead of only the next round.
	preview bool
	// layers holds the layers above the storage, bottom first. A diskless replica uses them starting with the
	// layer that accesses the data over the network.
	layers []scannedLayer
	// initiatorLayers holds the layers above an NVMe target, which exist only on its initiators.
	initiatorLayers []scannedLayer
	// firstLayer is the index in layers of the lowest layer that the replica uses. It is 0 unless the replica
	// is diskless.
	firstLayer int
	plan       *resourcePlan
	reports    map[int]*link.VolumeReport
	// released holds the volumes whose storage has been released by layers[firstLayer].
	released map[int]bool
	// goals holds the goals that layers requested in the previous round, which override the instruction.
	// requestedGoals holds those requested in this round. drainLayer is the layer that requested a drain.
	goals, requestedGoals layer.Goals
	drainLayer            v1.LayerType
	// group is the snapshot group whose snapshots this planner may take.
	group string
	// skipFinishers omits the steps that prepare the device for its users.
	skipFinishers bool
	// lowerFailed is true if a layer below the network layer refuses to bring up a volume that must be kept.
	lowerFailed bool
}

// planResource plans all volumes of a resource.
func (a *Agent) planResource(
	ctx context.Context, spec link.Resource, preview bool, v view, completed map[string]bool,
) *resourcePlan {
	w := &planner{a: a, ctx: ctx, spec: spec, view: v, completed: completed, preview: preview}
	if resource, isSnapshots := link.ParseInstructionName(spec.Name); isSnapshots {
		return w.planSnapshots(resource)
	}
	p := w.planStack()
	if kept := w.requestedGoals.Filter(layer.GoalKeepDisk); len(kept) > 0 && !preview {
		// Bring up the disk and use it normally until other nodes have the data.
		keepPlanner := &planner{a: a, ctx: ctx, spec: spec, view: v, completed: completed, goals: kept}
		p = keepPlanner.planStack()
		// The disk will be removed eventually, so its current existence must not invalidate a later create
		// grant.
		p.completed = nil
	}
	if drained := w.requestedGoals.Filter(layer.GoalDrain); len(drained) > 0 && (len(p.steps) == 0 || preview) {
		p = w.drain(drained)
	}
	return p
}

// planStack plans the entire stack once.
func (w *planner) planStack() *resourcePlan {
	p, spec, preview := &resourcePlan{spec: w.spec}, w.spec, w.preview
	w.plan, w.reports, w.released = p, map[int]*link.VolumeReport{}, map[int]bool{}
	for _, vol := range spec.Volumes {
		w.reports[vol.Number] = &link.VolumeReport{Number: vol.Number}
	}
	if err := w.resolveLayers(); err != nil {
		p.err = err
	} else if ready, err := w.identify(); err != nil || !ready {
		p.err = err
	} else {
		w.planUp()
		if len(p.steps) == 0 || preview {
			w.planDown()
		}
	}
	for _, vol := range spec.Volumes {
		p.volumes = append(p.volumes, w.volumeReport(vol.Number))
	}
	return p
}

// volumeReport returns the report of a volume, with a device path only if the top layer provides it.
// A client that used a lower device instead would bypass replication or encryption.
func (w *planner) volumeReport(number int) link.VolumeReport {
	rep := *w.reports[number]
	if len(w.layers) == 0 || len(rep.Layers) == 0 {
		return rep
	}
	if top := w.layers[len(w.layers)-1].layer.Kind(); rep.Layers[0].Layer != top {
		rep.DevicePath = ""
	}
	return rep
}

// resolveLayers looks up the layers of the stack.
func (w *planner) resolveLayers() error {
	if slices.ContainsFunc(w.spec.Volumes, func(v link.Volume) bool {
		return capability.Of(w.view.pools[v.Pool].Kind).Stack != nil
	}) {
		// The volumes are not block devices on this node. Their provider does all the work.
		w.skipFinishers = true
		return nil
	}
	for _, kind := range slices.Backward(w.spec.Stack) {
		if kind == v1.LayerTypeStorage {
			continue
		}
		l, ok := w.a.layers[kind]
		if !ok {
			return apierror.New(v1.FailSatelliteDoesNotSupportLayer,
				"This satellite does not support the %s layer of resource '%s'.", kind, w.spec.Name).
				Fix("Use layers that 'node info' shows as supported.")
		}
		w.layers = append(w.layers, l)
	}
	if i := slices.IndexFunc(w.layers, func(l scannedLayer) bool {
		n, ok := l.layer.(layer.Network)
		return ok && n.Exports(&w.spec)
	}); i >= 0 {
		// The layers above run on the node that uses the device.
		w.layers, w.initiatorLayers = w.layers[:i+1], w.layers[i+1:]
	}
	if w.spec.Diskless && len(w.goals) == 0 {
		w.firstLayer = w.networkLayerIndex()
	}
	return nil
}

// networkLayerIndex returns the index of the layer that accesses the data over the network.
func (w *planner) networkLayerIndex() int {
	return max(0, slices.IndexFunc(w.layers, w.accessesRemotely))
}

// accessesRemotely reports whether a layer provides a device without a local device below it.
func (w *planner) accessesRemotely(l scannedLayer) bool {
	n, ok := l.layer.(layer.Network)
	return ok && n.AccessesRemotely(&w.spec)
}

// goal returns the goal of a volume in this round.
func (w *planner) goal(v *link.Volume) layer.Goal {
	if g, overridden := w.goals[v.Number]; overridden {
		return g
	}
	return layer.GoalOf(&w.spec, v)
}

// requestGoals records the volumes for which a layer needs a different goal first.
func (w *planner) requestGoals(goals layer.Goals) {
	if w.requestedGoals == nil {
		w.requestedGoals = layer.Goals{}
	}
	maps.Copy(w.requestedGoals, goals)
}

// volumesWithGoal returns the volumes that have one of the given goals.
func (w *planner) volumesWithGoal(goals ...layer.Goal) []link.Volume {
	return slices.DeleteFunc(slices.Clone(w.spec.Volumes), func(v link.Volume) bool {
		return !slices.Contains(goals, w.goal(&v))
	})
}

func (w *planner) fail(err error) {
	if err != nil && w.plan.err == nil {
		w.plan.err = err
	}
}

func (w *planner) add(steps []plannedStep) { w.plan.steps = append(w.plan.steps, steps...) }

// planUp plans the steps that bring up the volumes that are kept.
func (w *planner) planUp() {
	kept := w.volumesWithGoal(layer.GoalUp, layer.GoalIgnoreDisk, layer.GoalKeepDisk, layer.GoalDropDisk)
	if len(kept) == 0 {
		return
	}
	lower := w.planStorageUp(kept)
	if slices.ContainsFunc(kept, isCopying) {
		w.planCopies(kept, lower)
		return
	}
	if w.spec.Inactive {
		return
	}
	data := lower
	for i, l := range w.layers[w.firstLayer:] {
		volumes := kept
		if len(w.goals) > 0 && w.firstLayer+i < w.networkLayerIndex() {
			// Below the network layer, only volumes with GoalKeepDisk have devices.
			volumes = w.volumesWithGoal(layer.GoalKeepDisk)
		}
		lower = w.planLayerUp(l, volumes, lower)
		if slices.ContainsFunc(volumes, func(v link.Volume) bool { return w.reports[v.Number].LayerIDs != nil }) {
			return
		}
	}
	if (len(w.plan.steps) == 0 || w.preview) && !w.skipFinishers {
		w.planFinishers(kept, lower, data)
	}
}

// planFinishers plans the finishers of the volumes whose stack is up.
func (w *planner) planFinishers(kept []link.Volume, top, data map[int]layer.Device) {
	for i, v := range kept {
		d := top[v.Number]
		if !d.Present && !d.Planned {
			continue
		}
		f := layer.FinishInput{
			Resource: &w.spec,
			Volume:   &kept[i],
			Top:      d,
			Data:     data[v.Number],
			Ready:    !d.NotReady,
			Preview:  w.preview,
		}
		if f.Data.Path == "" {
			f.Data = d
		}
		rep := w.reports[v.Number]
		for _, fin := range w.a.cfg.Finishers {
			w.planFinisher(fin, f, rep)
		}
	}
}

func (w *planner) planFinisher(fin layer.Finisher, f layer.FinishInput, rep *link.VolumeReport) {
	key := f.Volume.UUID + "/" + fin.Name() + "/" + w.spec.Fingerprint
	if w.completed[key] {
		return
	}
	done, err := fin.Finish(w.ctx, w.a.cfg.Host, f)
	w.fail(err)
	for _, st := range done.Steps {
		w.plan.steps = append(w.plan.steps, plannedStep{Step: st.Step, volume: st.Volume})
	}
	if done.FileSystem != "" {
		rep.FileSystem = done.FileSystem
	}
	if done.Done {
		w.plan.completed = append(w.plan.completed, key)
	}
}

// planStorageUp plans the pool devices and returns them by volume number.
func (w *planner) planStorageUp(kept []link.Volume) map[int]layer.Device {
	out := map[int]layer.Device{}
	for _, v := range kept {
		if (w.spec.Diskless && w.goal(&v) == layer.GoalUp) || w.isDiskless(v.Pool) {
			rep := w.reports[v.Number]
			rep.UsableKiB, rep.DiskState = v.SizeKiB, "Diskless"
			if !w.isInitiator() || len(v.Parts) == 0 {
				continue
			}
		}
		if d, ok := w.planVolumeUp(v); ok {
			out[v.Number] = d
		}
	}
	return out
}

// isAbsent reports whether a pool device is known not to exist. A device in a pool that cannot be scanned may
// exist.
func (w *planner) isAbsent(pd poolDevice, have *provider.ObservedDevice) bool {
	pool, _, obs, err := w.poolOf(pd)
	state, scanned := obs.Pools[pool.Name]
	if err != nil || !scanned || state.DeleteErr() != nil {
		return false
	}
	if have == nil || have.Remnant {
		return true
	}
	return have.UUID != pd.uuid && !have.UUIDUnknown
}

func (w *planner) isDiskless(pool string) bool {
	return capability.Of(w.view.pools[pool].Kind).Has(capability.Diskless)
}

func (w *planner) planVolumeUp(v link.Volume) (layer.Device, bool) {
	devices, err := w.poolDevices(v)
	if err != nil {
		w.fail(err)
		return layer.Device{}, false
	}
	var data layer.Device
	for _, pd := range devices {
		// Storage that is about to be removed is only observed here.
		observeOnly := pd
		observeOnly.remove, observeOnly.create = false, pd.create && !pd.remove
		d, have, steps, err := w.planDevice(observeOnly)
		w.recordStorage(v.Number, pd, have, false)
		untagged := err == nil && have != nil && have.UUID == ""
		if pd.remove && observeOnly.takeOver && untagged {
			w.add(steps)
		}
		if pd.remove {
			// The device is passed up only so that the layer above can release it.
			data.Parts, data.Path, data.SizeKiB, data.Present = nil, d.Path, d.SizeKiB, d.Present
			return data, !w.isAbsent(pd, have)
		}
		if fault := w.storageFault(pd, have, err); fault != "" {
			w.reports[v.Number].StorageFault = fault
		}
		w.fail(err)
		w.add(steps)
		if pd.suffix == "" {
			data = d
			continue
		}
		if data.Parts == nil {
			data.Parts = map[string]layer.Device{}
		}
		data.Parts[pd.suffix] = d
	}
	return data, true
}

// recordStorage adds the observed state of a pool device to the volume's report.
func (w *planner) recordStorage(volume int, pd poolDevice, have *provider.ObservedDevice, deleted bool) {
	rep := w.reports[volume]
	lr, ok := storageReport(pd, have)
	if !ok || deleted {
		return
	}
	rep.Layers = append(rep.Layers, lr)
	rep.AllocatedKiB += lr.AllocatedKiB
	if pd.suffix == "" {
		rep.DevicePath, rep.UsableKiB, rep.DiskState = lr.DevicePath, lr.UsableKiB, lr.DiskState
		if have.Open && len(w.layers) == 0 {
			w.setInUse(true)
		}
	}
	if lr.DevicePath != "" && lr.UsableKiB > 0 && !pd.remove {
		w.plan.completed = append(w.plan.completed, pd.uuid)
	}
}

func (w *planner) setInUse(inUse bool) {
	if w.plan.inUse == nil || inUse {
		w.plan.inUse = &inUse
	}
}

// planLayerUp plans one layer and returns the devices that it provides.
func (w *planner) planLayerUp(l scannedLayer, kept []link.Volume, lower map[int]layer.Device) map[int]layer.Device {
	kind := l.layer.Kind()
	in := layer.Input{
		Resource:    &w.spec,
		Volumes:     kept,
		Lower:       lower,
		ThinSpace:   w.thinSpace,
		MayCreate:   map[int]bool{},
		Goals:       w.goals,
		LowerFailed: w.lowerFailed,
		Preview:     w.preview,
	}
	for _, v := range kept {
		// A diskless replica has nothing to create, except for the parts of an initiator.
		hasStorage := !w.spec.Diskless || (w.isInitiator() && len(v.Parts) > 0)
		in.MayCreate[v.Number] = v.Create && hasStorage && !w.completed[layerKey(v.UUID, kind)]
	}
	out, err := w.planLayer(l, in)
	apiErr, ok := apierror.As(err)
	uuidMismatch := ok && apiErr.Code == v1.FailUUIDVolume
	if uuidMismatch && len(w.goals) > 0 && !w.accessesRemotely(l) {
		// The disk is being removed, but the replica must still connect to its peers.
		w.lowerFailed = true
		w.plan.waiting = append(w.plan.waiting, apiErr.Error())
		return nil
	}
	if err != nil {
		w.fail(err)
		return nil
	}
	if len(w.plan.steps) == 0 || w.preview {
		w.addLayerSteps(l, out.Steps)
		w.plan.waiting = append(w.plan.waiting, out.Waiting...)
	}
	w.recordLayer(kind, kept, out)
	w.plan.rescanAfter = cmp.Or(w.plan.rescanAfter, out.RescanAfter)
	maps.Copy(w.released, out.Released)
	w.requestGoals(out.Goals)
	return out.Devices
}

// recordLayer adds a layer's state to the reports, on top of the layers below it.
func (w *planner) recordLayer(kind v1.LayerType, kept []link.Volume, out layer.Output) {
	for _, v := range kept {
		rep := w.reports[v.Number]
		lr, known := out.Volumes[v.Number]
		lr.Layer = kind
		rep.LayerIDs = out.LayerIDs[v.Number]
		rep.Layers = slices.Insert(rep.Layers, 0, lr)
		rep.DevicePath, rep.UsableKiB, rep.DiskState = "", 0, ""
		if known {
			rep.DevicePath, rep.UsableKiB, rep.DiskState = lr.DevicePath, lr.UsableKiB, lr.DiskState
		}
		if d := out.DRBDVolumes[v.Number]; d != nil {
			rep.DRBD = d
		}
		if out.Created[v.Number] {
			w.plan.completed = append(w.plan.completed, layerKey(v.UUID, kind))
		}
	}
	if out.DRBD != nil {
		w.plan.drbd = out.DRBD
	}
	if out.InUse != nil {
		w.plan.inUse = nil
		w.setInUse(*out.InUse)
	}
}

func layerKey(uuid string, kind v1.LayerType) string { return uuid + "/" + string(kind) }

// planLayer probes a layer and plans it.
func (w *planner) planLayer(l scannedLayer, in layer.Input) (layer.Output, error) {
	kind := l.layer.Kind()
	layerScan := w.view.layers[kind]
	if layerScan == nil || layerScan.err != nil {
		apiErr := apierror.New(v1.FailUnknownError, "Cannot scan the %s layer of resource '%s'.", kind, w.spec.Name).
			Fix("Fix the cause on the node. Nothing is changed while the state is unknown.")
		if layerScan != nil {
			apiErr.Because("%v", layerScan.err).Wrap(layerScan.err)
		}
		return layer.Output{}, apiErr
	}
	in.Observed = layerScan.layerState
	probed, err := l.layer.Probe(w.ctx, w.a.cfg.Host, in)
	if err != nil {
		return layer.Output{}, err
	}
	in.Probed = probed
	if r, ok := l.layer.(layer.Recoverer); ok {
		if w.plan.rollback == nil {
			w.plan.rollback = map[v1.LayerType]func() []plannedStep{}
		}
		w.plan.rollback[kind] = func() []plannedStep { return annotateLayerSteps(l, r.Recover(in)) }
	}
	return l.layer.Plan(in)
}

func (w *planner) addLayerSteps(l scannedLayer, steps []layer.Step) {
	w.add(annotateLayerSteps(l, steps))
}

// annotateLayerSteps annotates steps with the layer that they belong to.
func annotateLayerSteps(l scannedLayer, steps []layer.Step) []plannedStep {
	var out []plannedStep
	var explain func(hostio.Cmd, hostio.Result) error
	if e, ok := l.layer.(layer.Explainer); ok {
		explain = e.Explain
	}
	for _, st := range steps {
		out = append(out, plannedStep{Step: st.Step, volume: st.Volume, layer: l.layer.Kind(), explain: explain})
	}
	return out
}
