package drbdalloc

import (
	"iter"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// maxLeftoverNumbers is the number of minor numbers, and of ports, that are avoided for one node. It limits the
// time that an allocation takes.
const maxLeftoverNumbers = 2048

// leftoverMinors returns the minor numbers of DRBD resources, on any node, for which the cluster has no
// replica. All nodes count, because a volume has the same minor number everywhere and may be placed on any of
// them. The numbers are avoided only while others are free, so that no node can exhaust them.
func leftoverMinors(w *model.World) name.Ranges {
	return leftoverNumbers(w.NodeStatus.All, func(r link.DRBDRunning) []int { return r.Minors })
}

// leftoverPorts returns the TCP ports of the DRBD resources on the given nodes for which the cluster has no
// replica. It includes the ports of their peers, because the kernel also rejects a peer address that another
// resource uses.
func leftoverPorts(nodes iter.Seq[*model.NodeStatus]) name.Ranges {
	return leftoverNumbers(nodes, func(r link.DRBDRunning) []int { return r.Ports })
}

func leftoverNumbers(nodes iter.Seq[*model.NodeStatus], numbers func(link.DRBDRunning) []int) name.Ranges {
	var out name.Ranges
	for st := range nodes {
		if st.Host == nil {
			continue
		}
		limit := len(out) + maxLeftoverNumbers
		for _, r := range st.Host.Leftovers {
			list := numbers(r)
			for _, n := range list[:min(len(list), limit-len(out))] {
				out = append(out, name.Range{Min: n, Max: n})
			}
		}
	}
	return out
}
