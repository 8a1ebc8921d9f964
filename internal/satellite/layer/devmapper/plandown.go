package devmapper

import (
	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// planDown plans the steps that take one volume down. A foreign device with the same name is left untouched.
func (p *planner) planDown(v *link.Volume) error {
	d, running := p.devices[p.DeviceName(p.in.Resource.Name, v.Number)]
	if !running || d.UUID != p.uuid(v) {
		return p.releaseStopped(v)
	}
	if d.OpenCount > 0 && !p.in.Preview {
		return apierror.New(v1.FailInUse,
			"Cannot take down volume %d of resource '%s' because it is in use on this node.",
			v.Number, p.in.Resource.Name).
			Because("%s%s is open", Dir, d.Name).
			Fix("Unmount it or stop the processes that use it. The operation then continues automatically.").
			Ref("RscDfn", p.in.Resource.Name)
	}
	if d.Sectors == 0 {
		p.add(v, removeStep(d.Name))
		return nil
	}
	if d.Suspended {
		p.add(v, resumeStep("resume "+d.Name, d.Name))
		return nil
	}
	drained, err := p.drain(v, d)
	if err != nil {
		return p.stateError(v, "%v", err).
			Fix("See the kernel log (dmesg). Nothing is removed while data loss cannot be ruled out.")
	}
	if drained.Clean || p.in.Preview {
		return p.removeAfterDrain(v, d.Name, drained.Steps)
	}
	p.add(v, drained.Steps...)
	if drained.Waiting != "" {
		p.wait("%s", drained.Waiting)
	}
	return nil
}

// removeAfterDrain removes a device after the given steps have written back its cache.
func (p *planner) removeAfterDrain(v *link.Volume, name string, drainSteps []provider.Step) error {
	if !v.DataElsewhere {
		p.add(v, append(drainSteps, removeStep(name))...)
		return nil
	}
	part := p.in.Lower[v.Number].Parts[p.Suffixes[0]]
	if !part.Present {
		return p.stateError(v, "its cache device %s was not found", p.Suffixes[0]).
			Fix("Nothing was changed. Check that the storage pool of the cache is available. " +
				"The satellite retries automatically.")
	}
	sector, err := p.SuperblockSector(v)
	if err != nil {
		return err
	}
	p.add(v, append(drainSteps, removeStep(name), wipeSuperblock(part.Path, sector))...)
	return nil
}

// releaseStopped releases a volume whose device is not running. If the data outlives the replica and the
// cache may hold some of it, the cache is started first.
func (p *planner) releaseStopped(v *link.Volume) error {
	part, scanned := p.in.Lower[v.Number].Parts[p.Suffixes[0]]
	header, probed := p.headers[v.Number]
	mayHoldData := !part.Present || !probed || header == headerUsed
	switch {
	case !v.DataElsewhere, p.in.Released[v.Number]: // the cache holds nothing that is needed
	case !scanned:
		return p.stateError(v, "it is unknown whether its cache holds data that was not written back, "+
			"because its storage pool cannot be scanned").
			Fix("Nothing is removed. Make the storage pool available again; " +
				"the satellite then continues automatically.")
	case part.SizeKiB > 0 && mayHoldData:
		p.out.Goals[v.Number] = layer.GoalDrain
		if p.in.Preview && part.Present {
			return p.removeAfterDrain(v, p.DeviceName(p.in.Resource.Name, v.Number), nil)
		}
		return nil
	}
	p.out.Released[v.Number] = true
	return nil
}

// drain writes the cache back, unless the cache has failed and the data is being destroyed anyway.
func (p *planner) drain(v *link.Volume, d Device) (DrainState, error) {
	if p.FailureReason(d) != "" && layer.GoalOf(p.in.Resource, v).RemovesStorage() && !v.DataElsewhere {
		return DrainState{Clean: true}, nil
	}
	isInitiator := p.in.Resource.NVMe != nil && p.in.Resource.NVMe.Initiator
	if isInitiator && v.Delete && !p.in.Resource.Delete {
		// The volume is being deleted on all nodes, and the target may no longer accept writes.
		return DrainState{Clean: true}, nil
	}
	return p.Drain(d)
}
