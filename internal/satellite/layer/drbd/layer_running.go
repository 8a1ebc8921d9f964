package drbd

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Running implements layer.Lister.
func (l *Layer) Running(ctx context.Context, h hostio.Host) []link.DRBDRunning {
	tree, err := readKernelState(ctx, h)
	if err != nil || len(tree.Unreadable) > 0 {
		return nil
	}
	return runningResources(tree.Resources)
}

// runningResources returns the minor numbers and TCP ports that the resources in the kernel occupy.
func runningResources(states map[string]State) []link.DRBDRunning {
	var out []link.DRBDRunning
	for _, name := range slices.Sorted(maps.Keys(states)) {
		r := link.DRBDRunning{Name: name}
		for _, d := range states[name].Devices {
			r.Minors = append(r.Minors, d.Minor)
		}
		for _, c := range states[name].Connections {
			for path := range c.Paths {
				for _, end := range []string{path.Local, path.Peer} {
					_, address, _ := strings.Cut(end, ":")
					if a, err := netip.ParseAddrPort(address); err == nil {
						r.Ports = append(r.Ports, int(a.Port()))
					}
				}
			}
		}
		slices.Sort(r.Minors)
		slices.Sort(r.Ports)
		r.Ports = slices.Compact(r.Ports)
		out = append(out, r)
	}
	return out
}
