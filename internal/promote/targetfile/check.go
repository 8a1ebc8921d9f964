package targetfile

import (
	"context"
	"net/netip"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/promote"
	"github.com/holdfast-storage/holdfast/internal/promote/address"
	"github.com/holdfast-storage/holdfast/internal/promote/port"
	"github.com/holdfast-storage/holdfast/internal/promote/snippet"
	"github.com/holdfast-storage/holdfast/internal/promote/tend"
)

// check finds out what is in the way of a target on this node.
func (p Placer) check(ctx context.Context, c link.ServiceCheck) (out link.ServiceFindings) {
	var entries []promote.Entry
	for _, line := range c.Entries {
		e, err := snippet.Entry(line)
		if err != nil {
			return link.ServiceFindings{Lacks: err.Error()}
		}
		entries = append(entries, e)
		out.Clients = append(out.Clients, port.Clients(ctx, p.host, e.Agent)...)
	}
	if err := tend.Equipped(ctx, p.host, entries); err != nil {
		out.Lacks = err.Error()
	}
	for _, text := range c.Probe {
		if ip, err := netip.ParseAddr(text); err == nil && address.Answers(ctx, p.host, ip) {
			out.InUse = append(out.InUse, text)
		}
	}
	return out
}
