package targetfile

import (
	"context"
	"net/netip"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/ipaddr"
	"github.com/holdfast-storage/holdfast/internal/satellite/promoter/ocf/portblock"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/snippet"
)

// check finds anything that would prevent a target from running on this node.
func (p Installer) check(ctx context.Context, c link.ServiceCheck) (out link.ServiceFindings) {
	var entries []reactor.Entry
	for _, line := range c.Entries {
		e, err := snippet.ParseEntry(line)
		if err != nil {
			return link.ServiceFindings{Missing: err.Error()}
		}
		entries = append(entries, e)
		out.Clients = append(out.Clients, portblock.Clients(ctx, p.host, e.Agent)...)
	}
	if err := promoter.CheckRequirements(ctx, p.host, entries); err != nil {
		out.Missing = err.Error()
	}
	for _, text := range c.ProbeAddresses {
		if ip, err := netip.ParseAddr(text); err == nil && ipaddr.IsInUse(ctx, p.host, ip) {
			out.InUse = append(out.InUse, text)
		}
	}
	return out
}
