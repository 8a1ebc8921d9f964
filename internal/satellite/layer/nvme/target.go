package nvme

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// firstPort and lastPort delimit the configfs port numbers that the layer creates.
const (
	firstPort = 18500
	lastPort  = 18999
)

func (p *planner) subsystemPath() string { return configDir + "/subsystems/" + p.settings.Subsystem }

// writeAttribute adds a step that writes a configfs attribute. It uses tee because the file must be written
// in place, whereas a durable write would replace it.
func (p *planner) writeAttribute(volume int, e provider.Effect, why, file, value string) {
	p.addStep(volume, e, why, value+"\n", "tee", file)
}

func (p *planner) mkdir(volume int, why, dir string) {
	p.addStep(volume, provider.EffectAttach, why, "", "mkdir", dir)
}

// planTargetUp exports the volumes. It creates missing objects in the order that the kernel requires, and
// completes a partial setup that a crash has left.
func (p *planner) planTargetUp() error {
	// The kernel does not report whether an initiator is using a volume.
	inUse := false
	p.out.InUse = &inUse
	if !p.scanned.targetLoaded {
		p.addStep(0, provider.EffectAttach, "load the NVMe target kernel module", "", "modprobe", "nvmet")
		if !p.in.Preview {
			return nil
		}
	}
	sub := p.scanned.subsystems[p.settings.Subsystem]
	if err := p.identify(sub); err != nil || len(p.out.Waiting) > 0 {
		return err
	}
	if err := p.checkOwnership(sub); err != nil {
		return err
	}
	const why = "export the resource over NVMe"
	if sub == nil {
		p.mkdir(0, why, p.subsystemPath())
		sub = &subsystem{}
	}
	if sub.serial != p.serial() {
		p.writeAttribute(0, provider.EffectAttach, why, p.subsystemPath()+"/attr_serial", p.serial())
	}
	p.planAccess(sub)
	for i := range p.in.Volumes {
		p.planNamespaceUp(&p.in.Volumes[i], sub.namespaces[nsid(p.in.Volumes[i].Number)])
	}
	return p.planPortUp()
}

// checkOwnership rejects a foreign subsystem of the same name. An empty subsystem is accepted, because a
// crash may have left it.
func (p *planner) checkOwnership(sub *subsystem) error {
	if sub == nil || sub.serial == p.serial() {
		return nil
	}
	if len(sub.namespaces) == 0 && !p.isLinkedToPort() {
		return nil
	}
	return apierror.New(v1.FailExistsResource, "The NVMe subsystem '%s' on this node does not belong to resource '%s'.",
		p.settings.Subsystem, p.in.Resource.Name).
		Because("its serial number is '%s' instead of '%s'", sub.serial, p.serial()).
		Fix("If it is not needed, remove it. Otherwise, use another name for the resource.").
		Ref("RscDfn", p.in.Resource.Name)
}

func (p *planner) isLinkedToPort() bool {
	for _, port := range p.scanned.ports {
		if slices.Contains(port.linkedSubsystems, p.settings.Subsystem) {
			return true
		}
	}
	return false
}

func (p *planner) planNamespaceUp(v *link.Volume, have *namespace) {
	lower := p.in.Lower[v.Number]
	if !lower.Present && !lower.Planned {
		p.wait("The device below the NVME layer of volume %d does not exist yet.", v.Number)
		return
	}
	dir := p.subsystemPath() + "/namespaces/" + strconv.Itoa(nsid(v.Number))
	why := fmt.Sprintf("export volume %d over NVMe", v.Number)
	if have == nil {
		p.mkdir(v.Number, why, dir)
		have = &namespace{}
	}
	want := namespace{path: lower.Path, uuid: p.namespaceUUID(v.Number), enabled: true}
	if have.enabled && *have != want {
		p.writeAttribute(v.Number, provider.EffectModify, why, dir+"/enable", "0")
		have = &namespace{path: have.path, uuid: have.uuid}
	}
	if have.path != want.path {
		p.writeAttribute(v.Number, provider.EffectAttach, why, dir+"/device_path", want.path)
	}
	if have.uuid != want.uuid {
		p.writeAttribute(v.Number, provider.EffectAttach, why, dir+"/device_uuid", want.uuid)
	}
	if !have.enabled {
		p.writeAttribute(v.Number, provider.EffectAttach, why, dir+"/enable", "1")
	}
	if *have != want {
		return
	}
	p.out.Created[v.Number] = true
	p.out.Volumes[v.Number] = link.LayerReport{Layer: v1.LayerTypeNvme, DevicePath: lower.Path, BackingPath: lower.Path,
		AllocatedKiB: lower.AllocatedKiB, UsableKiB: lower.SizeKiB, DiskState: "Created"}
	p.out.Devices[v.Number] = layer.Device{Path: lower.Path, SizeKiB: lower.SizeKiB, Present: true, Parts: lower.Parts,
		Thin: lower.Thin, ZeroFilled: lower.ZeroFilled, AllocatedKiB: lower.AllocatedKiB}
}

func (p *planner) wantedPort() port {
	out := port{
		transport: p.settings.Transport,
		address:   p.settings.Address,
		family:    "ipv4",
		service:   strconv.Itoa(p.settings.Port),
	}
	if strings.Contains(p.settings.Address, ":") {
		out.family = "ipv6"
	}
	return out
}

func (p *port) sameEndpoint(other port) bool {
	return p.transport == other.transport && p.address == other.address && p.service == other.service
}

// planPortUp makes the subsystem reachable. Only one port can use a given address, so an existing port is
// shared regardless of who created it.
func (p *planner) planPortUp() error {
	want := p.wantedPort()
	const why = "make the resource reachable for NVMe initiators"
	number, have := p.findPort(want)
	if number < 0 {
		return apierror.New(v1.FailPoolExhaustedTCPPort, "No free port number is left in the kernel's NVMe target.").
			Because("the numbers %d to %d are all in use", firstPort, lastPort).
			Fix("Remove unused ports from %s/ports.", configDir)
	}
	dir := configDir + "/ports/" + strconv.Itoa(number)
	if have == nil {
		p.mkdir(0, why, dir)
		have = &port{}
	}
	for _, a := range []struct{ file, have, want string }{
		{"addr_trtype", have.transport, want.transport}, {"addr_adrfam", have.family, want.family},
		{"addr_traddr", have.address, want.address}, {"addr_trsvcid", have.service, want.service},
	} {
		if a.have != a.want {
			p.writeAttribute(0, provider.EffectAttach, why, dir+"/"+a.file, a.want)
		}
	}
	if !slices.Contains(have.linkedSubsystems, p.settings.Subsystem) {
		p.addStep(0, provider.EffectAttach, why, "", "ln", "-s", p.subsystemPath(),
			dir+"/subsystems/"+p.settings.Subsystem)
	}
	p.unlinkFromPorts(number)
	return nil
}

// findPort returns the port that has the desired address. If there is none, it returns an unused port of this
// layer that a crash has left incomplete, or else a free number. It returns -1 if no number is free.
func (p *planner) findPort(want port) (int, *port) {
	free := -1
	for _, n := range slices.Sorted(maps.Keys(p.scanned.ports)) {
		have := p.scanned.ports[n]
		if have.sameEndpoint(want) {
			return n, have
		}
	}
	for n := firstPort; n <= lastPort; n++ {
		have := p.scanned.ports[n]
		if have == nil && free < 0 {
			free = n
		}
		if have != nil && len(have.linkedSubsystems) == 0 {
			return n, have
		}
	}
	return free, nil
}

// unlinkFromPorts removes the subsystem from all ports except keep, which is -1 to keep none. It also removes
// the layer's own ports that become unused.
func (p *planner) unlinkFromPorts(keep int) {
	for _, n := range slices.Sorted(maps.Keys(p.scanned.ports)) {
		have := p.scanned.ports[n]
		if n == keep || !slices.Contains(have.linkedSubsystems, p.settings.Subsystem) {
			continue
		}
		dir := configDir + "/ports/" + strconv.Itoa(n)
		const why = "stop exporting the resource over NVMe"
		p.addStep(0, provider.EffectDetach, why, "", "rm", dir+"/subsystems/"+p.settings.Subsystem)
		if n >= firstPort && n <= lastPort && len(have.linkedSubsystems) == 1 {
			p.addStep(0, provider.EffectDetach, why, "", "rmdir", dir)
		}
	}
}

// planTargetDown stops exporting volumes. A foreign subsystem is left untouched.
func (p *planner) planTargetDown() {
	sub := p.scanned.subsystems[p.settings.Subsystem]
	if sub != nil && p.checkOwnership(sub) == nil {
		if p.in.EntireResource {
			p.unlinkFromPorts(-1)
		}
		for _, v := range p.in.Volumes {
			p.planNamespaceDown(v.Number, sub.namespaces[nsid(v.Number)])
		}
		if p.in.EntireResource && (len(p.out.Steps) == 0 || p.in.Preview) {
			p.planSubsystemDown(sub)
		}
		if len(p.out.Steps) > 0 {
			return
		}
	}
	for _, v := range p.in.Volumes {
		p.out.Released[v.Number] = true
	}
}

func (p *planner) planNamespaceDown(volume int, have *namespace) {
	if have == nil {
		return
	}
	dir := p.subsystemPath() + "/namespaces/" + strconv.Itoa(nsid(volume))
	why := fmt.Sprintf("stop exporting volume %d over NVMe", volume)
	if have.enabled {
		p.writeAttribute(volume, provider.EffectDetach, why, dir+"/enable", "0")
	}
	p.addStep(volume, provider.EffectDetach, why, "", "rmdir", dir)
}

// planSubsystemDown removes the subsystem and its remaining namespaces.
func (p *planner) planSubsystemDown(sub *subsystem) {
	for _, n := range slices.Sorted(maps.Keys(sub.namespaces)) {
		known := slices.ContainsFunc(p.in.Volumes, func(v link.Volume) bool { return nsid(v.Number) == n })
		if !known {
			p.planNamespaceDown(n-1, sub.namespaces[n])
		}
	}
	p.removeHosts(sub, nil)
	p.addStep(0, provider.EffectDetach, "stop exporting the resource over NVMe", "", "rmdir", p.subsystemPath())
}
