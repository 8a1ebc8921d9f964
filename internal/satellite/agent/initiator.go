package agent

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
)

// isInitiator reports whether the replica uses the storage of another node over NVMe-oF. Its only local
// storage is the parts that belong to layers above the network layer.
func (w *planner) isInitiator() bool { return w.spec.IsInitiator() }

// observedStorage returns the pool devices of the volumes as they were observed, without planning any change.
func (w *planner) observedStorage(vols []link.Volume) map[int]layer.Device {
	out := map[int]layer.Device{}
	for _, v := range vols {
		var d layer.Device
		if !w.isInitiator() {
			var known bool
			if d, known = w.observedDevice(poolDevice{
				volume: v.Number,
				pool:   v.Pool,
				uuid:   v.UUID,
				remove: true,
			}); !known {
				continue
			}
		}
		d.Parts = map[string]layer.Device{}
		for _, p := range v.Parts {
			pd := poolDevice{volume: v.Number, suffix: p.Suffix, pool: p.Pool, uuid: v.UUID + p.Suffix, remove: true}
			if part, known := w.observedDevice(pd); known {
				d.Parts[p.Suffix] = part
			}
		}
		out[v.Number] = d
	}
	return out
}

// observedDevice returns a pool device as it was observed, and reports whether its state is known.
func (w *planner) observedDevice(pd poolDevice) (layer.Device, bool) {
	pool, _, obs, err := w.poolOf(pd)
	if err != nil {
		return layer.Device{}, false
	}
	have := findDevice(obs, pool.Name, StorageName(w.spec.Name, pd.suffix, pd.volume))
	state, scanned := obs.Pools[pool.Name]
	unknown := !scanned || state.DeleteErr() != nil
	if w.isInitiator() && have == nil && unknown {
		return layer.Device{}, false
	}
	return w.layerDevice(pd, pool, have, false), true
}

// releasedVolumes returns the volumes that a layer has already released under this instruction; see
// recordReleased. The agent must remember this, because a layer may detect the release by inspecting the
// volume's parts. The parts are then deleted one by one, so the layer could not detect it again.
func (w *planner) releasedVolumes(l scannedLayer, vols []link.Volume) map[int]bool {
	out := map[int]bool{}
	for _, v := range vols {
		out[v.Number] = v.DataElsewhere && w.completed[w.releasedKey(l, v)]
	}
	return out
}

// recordReleased records that a layer has released the volumes whose data is on another node.
func (w *planner) recordReleased(l scannedLayer, vols []link.Volume) {
	for _, v := range vols {
		if v.DataElsewhere {
			w.plan.completed = append(w.plan.completed, w.releasedKey(l, v))
		}
	}
}

// releasedKey returns a key that, like a finisher's key, is valid for one instruction only.
func (w *planner) releasedKey(l scannedLayer, v link.Volume) string {
	return v.UUID + "/released-" + string(l.layer.Kind()) + "/" + w.spec.Fingerprint
}

// drain brings up the stack of volumes that are being deleted, up to the layer that requested the drain. A
// cache may hold dirty data that must be written to the NVMe target first. No devices are created.
func (w *planner) drain(volumes layer.Goals) *resourcePlan {
	spec := w.spec
	spec.Delete, spec.Inactive, spec.Volumes = false, false, nil
	spec.Stack = spec.Stack[slices.Index(spec.Stack, w.drainLayer):]
	for _, v := range w.spec.Volumes {
		if volumes[v.Number] == "" {
			continue
		}
		v.Delete, v.DataElsewhere, v.Create, v.Format = false, false, false, false
		parts, err := w.partsOf(&spec, &v)
		if err != nil {
			w.fail(err)
			return w.plan
		}
		v.Parts = parts
		spec.Volumes = append(spec.Volumes, v)
	}
	drainer := &planner{
		a:             w.a,
		ctx:           w.ctx,
		spec:          spec,
		view:          w.view,
		completed:     w.completed,
		preview:       w.preview,
		skipFinishers: true,
	}
	p := drainer.planStack()
	p.spec, p.completed, p.steps = w.spec, nil, append(p.steps, w.plan.steps...)
	p.waiting = append(p.waiting, "The cache must be flushed to the NVMe target before it is removed.")
	for i, rep := range w.plan.volumes {
		if volumes[rep.Number] != "" {
			continue
		}
		p.volumes = slices.Insert(p.volumes, min(i, len(p.volumes)), rep)
	}
	return p
}

// partsOf returns the parts of a volume that the layers of the stack use.
func (w *planner) partsOf(spec *link.Resource, v *link.Volume) ([]link.Part, error) {
	var out []link.Part
	for _, kind := range spec.Stack {
		l, known := w.a.layers[kind]
		if !known {
			continue
		}
		used, err := l.layer.Parts(spec, v, v.SizeKiB)
		if err != nil {
			return nil, err
		}
		for _, p := range v.Parts {
			if slices.ContainsFunc(used, func(u link.Part) bool { return u.Suffix == p.Suffix }) {
				out = append(out, p)
			}
		}
	}
	return out, nil
}
