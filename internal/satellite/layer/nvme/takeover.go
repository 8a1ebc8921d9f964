package nvme

import (
	"maps"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// serialKey is the key of a subsystem's serial number in link.Resource.LayerIDs.
const serialKey = "nvme/serial"

// namespaceKey returns the key of a namespace's UUID in link.Resource.LayerIDs.
func namespaceKey(volume int) string { return "nvme/" + strconv.Itoa(volume) }

// Adopts implements layer.Adopter. A subsystem created by LINSTOR is recognized by the devices that it exports.
func (*Layer) Adopts() {}

// identify has the controller record the identifiers of a subsystem that LINSTOR created. They must outlast a
// reboot of the target, because an initiator removes a device whose UUID differs when it reconnects.
func (p *planner) identify(sub *subsystem) error {
	if sub == nil || !slices.ContainsFunc(p.in.Volumes, func(v link.Volume) bool { return v.TakeOver }) {
		return nil
	}
	refusal := apierror.New(v1.FailExistsResource, "The NVMe subsystem '%s' cannot be taken over from LINSTOR.",
		p.settings.Subsystem).Ref("RscDfn", p.in.Resource.Name)
	for _, port := range p.scanned.ports {
		if slices.Contains(port.linkedSubsystems, p.settings.Subsystem) && !port.sameEndpoint(p.wantedPort()) {
			return refusal.Because("it listens on %s port %s (%s), and moving it would disconnect its initiators",
				port.address, port.service, port.transport).
				Fix("Set the properties NVMe/PrefNic, NVMe/Port and NVMe/TRType to match.")
		}
	}
	for _, n := range slices.Sorted(maps.Keys(sub.namespaces)) {
		have := sub.namespaces[n]
		lower, known := p.in.Lower[n-1]
		switch {
		case sub.serial == p.serial() && (!have.enabled || have.uuid == p.namespaceUUID(n-1)): // verified as ours
		case known && !lower.Present:
			p.wait("The device below the NVME layer of volume %d has not been taken over yet.", n-1)
			p.out.LayerIDs = nil // the serial number would claim namespaces that have not been verified
			return nil
		case !known || have.path != lower.Path:
			return refusal.Because("namespace %d exports '%s', which is not the device of volume %d",
				n, have.path, n-1).Fix("The subsystem was left unchanged. Find out what created the namespace.")
		default:
			p.out.RequestID(n-1, serialKey, sub.serial)
			p.out.RequestID(n-1, namespaceKey(n-1), have.uuid)
		}
	}
	return nil
}
