package nvme

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// planAccess selects the hosts that may connect. The kernel accepts either a list or "any host", and checks them only
// when a host connects.
func (p *planner) planAccess(sub *subsystem) {
	anyHost := p.subsystemPath() + "/attr_allow_any_host"
	// LINSTOR can take a subsystem back as long as it is the one that LINSTOR has set up.
	isLinstors := sub.anyHost && p.in.Resource.LayerIDs[serialKey] != ""
	if !p.settings.Restrict || isLinstors {
		p.removeHosts(sub, nil)
		if !sub.anyHost {
			p.writeAttribute(0, provider.EffectAttach, "export the resource over NVMe", anyHost, "1")
		}
		return
	}
	const why = "admit only the initiators of the resource"
	if sub.anyHost {
		p.writeAttribute(0, provider.EffectAttach, why, anyHost, "0")
	}
	want := provider.Export{NVMe: p.settings}.AdmittedHosts()
	for _, name := range want {
		if !slices.Contains(p.scanned.hosts, name) {
			// Another resource may create the directory at the same time.
			p.addStep(0, provider.EffectAttach, why, "", "mkdir", "-p", hostPath(name))
		}
		if !slices.Contains(sub.hosts, name) {
			p.addStep(0, provider.EffectAttach, why, "", "ln", "-s", hostPath(name), p.hostLink(name))
		}
	}
	p.removeHosts(sub, want)
}

// removeHosts stops admitting the hosts other than keep. Only the resource's own name is not shared with others.
func (p *planner) removeHosts(sub *subsystem, keep []string) {
	const why = "stop admitting an NVMe initiator"
	for _, name := range sub.hosts {
		if !slices.Contains(keep, name) {
			p.addStep(0, provider.EffectDetach, why, "", "rm", p.hostLink(name))
		}
	}
	if own := p.ownHost(); !slices.Contains(keep, own) && slices.Contains(p.scanned.hosts, own) {
		p.addStep(0, provider.EffectDetach, why, "", "rmdir", hostPath(own))
	}
}

func (p *planner) ownHost() string {
	nqn, _ := provider.Export{NVMe: p.settings}.Host()
	return nqn
}

func hostPath(name string) string { return configDir + "/hosts/" + name }

func (p *planner) hostLink(name string) string { return p.subsystemPath() + "/allowed_hosts/" + name }
