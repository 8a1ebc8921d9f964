package nvme

import (
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// planInitiatorUp connects to the target.
func (p *planner) planInitiatorUp() error {
	c := p.scanned.connected[p.settings.Subsystem]
	path, found := p.findController(c)
	if !found {
		if !p.scanned.initiatorLoaded {
			p.addStep(0, provider.EffectAttach, "load the NVMe initiator kernel module", "", "modprobe",
				"nvme-"+p.settings.Transport)
		}
		hostNQN, hostID := provider.Export{NVMe: p.settings}.Host()
		p.addStep(0, provider.EffectAttach, "connect to the NVMe target", "", "nvme", "connect",
			"--transport="+p.settings.Transport,
			"--traddr="+p.settings.Address, "--trsvcid="+strconv.Itoa(p.settings.Port), "--nqn="+p.settings.Subsystem,
			"--hostnqn="+hostNQN, "--hostid="+hostID)
		for i := range p.in.Volumes {
			p.previewDevice(&p.in.Volumes[i])
		}
		return nil
	}
	if path.state != "live" {
		p.wait("The connection %s to the NVMe target %s is %s.", path.name, p.settings.Address, path.state)
	}
	for i := range p.in.Volumes {
		if err := p.reportRemoteVolume(&p.in.Volumes[i], c, path.hostNQN); err != nil {
			return err
		}
	}
	return nil
}

// findController returns the controller that is connected to the desired address.
func (p *planner) findController(c *connection) (controller, bool) {
	if c == nil {
		return controller{}, false
	}
	for _, v := range c.paths {
		if v.transport == p.settings.Transport && v.address == p.settings.Address &&
			v.service == strconv.Itoa(p.settings.Port) {
			return v, true
		}
	}
	return controller{}, false
}

func (p *planner) reportRemoteVolume(v *link.Volume, c *connection, hostNQN string) error {
	r, exists := c.namespaces[nsid(v.Number)]
	if !exists {
		p.wait("The NVMe target does not export volume %d yet.", v.Number)
		p.previewDevice(v)
		return nil
	}
	if r.uuid != p.namespaceUUID(v.Number) && !p.settings.TargetUnidentified {
		return apierror.New(v1.FailExistsVolume,
			"The namespace that the NVMe target exports is not volume %d of resource '%s'.",
			v.Number, p.in.Resource.Name).
			Because("its UUID is '%s' instead of '%s'", r.uuid, p.namespaceUUID(v.Number)).
			Fix("If '%s' is not needed on this node, disconnect it. The satellite reconnects automatically.",
				p.settings.Subsystem).Ref("RscDfn", p.in.Resource.Name)
	}
	if r.sizeKiB < v.SizeKiB && !v.Gross {
		p.wait("Volume %d has %d KiB on the NVMe target instead of %d KiB.", v.Number, r.sizeKiB, v.SizeKiB)
	}
	p.out.Created[v.Number] = true
	dev := "/dev/" + r.device
	d := layer.Device{Path: dev, SizeKiB: r.sizeKiB, Present: true, Parts: p.in.Lower[v.Number].Parts}
	if p.in.Preview && !v.Gross {
		// The target will have grown by then.
		d.SizeKiB = max(d.SizeKiB, v.SizeKiB)
	}
	p.out.Devices[v.Number] = d
	p.out.Volumes[v.Number] = link.LayerReport{
		Layer:      v1.LayerTypeNvme,
		DevicePath: dev,
		UsableKiB:  r.sizeKiB,
		DiskState:  "Attached",
		HostNQN:    hostNQN,
	}
	return nil
}

// previewDevice reports a device that does not exist yet to the layers above. It applies only to previews.
func (p *planner) previewDevice(v *link.Volume) {
	if !p.in.Preview {
		return
	}
	p.out.Devices[v.Number] = layer.Device{
		Path:    fmt.Sprintf("/dev/storage-of/%s/%d.nvme", p.in.Resource.Name, v.Number),
		SizeKiB: v.SizeKiB,
		Planned: true,
		Parts:   p.in.Lower[v.Number].Parts,
	}
}

// planInitiatorDown disconnects from the target when the entire resource is taken down. A single volume
// disappears when the target removes it.
func (p *planner) planInitiatorDown() error {
	c := p.scanned.connected[p.settings.Subsystem]
	if c != nil && !p.owns(c) && p.settings.TargetUnidentified {
		p.wait("The NVMe target has not been taken over from LINSTOR yet.")
		return nil
	}
	if (c != nil && p.owns(c)) || p.in.AssumeUp {
		for _, v := range p.in.Volumes {
			r, exists := p.namespace(c, v.Number)
			if reason := p.busyReason(r.device); exists && reason != "" && !p.in.Preview {
				return apierror.New(v1.FailInUse,
					"Cannot disconnect volume %d of resource '%s' because it is in use on this node.",
					v.Number, p.in.Resource.Name).
					Because("/dev/%s: %s", r.device, reason).
					Fix("Unmount it or stop the processes that use it. The operation then continues automatically.").
					Ref("RscDfn", p.in.Resource.Name)
			}
		}
		if p.in.EntireResource {
			p.addStep(0, provider.EffectDetach, "disconnect from the NVMe target", "", "nvme", "disconnect",
				"--nqn="+p.settings.Subsystem)
			return nil
		}
	}
	for _, v := range p.in.Volumes {
		p.out.Released[v.Number] = true
	}
	return nil
}

// namespace returns the namespace of a volume on a connection, which may be nil.
func (p *planner) namespace(c *connection, volume int) (remoteNamespace, bool) {
	if c == nil {
		return remoteNamespace{}, false
	}
	r, exists := c.namespaces[nsid(volume)]
	return r, exists
}

// owns reports whether a connection belongs to the resource, that is, whether none of its namespaces is
// foreign.
func (p *planner) owns(c *connection) bool {
	for n, r := range c.namespaces {
		if r.uuid != p.namespaceUUID(n-1) {
			return false
		}
	}
	return true
}

func (p *planner) busyReason(device string) string {
	if p.probed == nil {
		return "its users are unknown"
	}
	return p.probed.busyReasons[device]
}
