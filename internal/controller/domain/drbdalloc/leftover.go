package drbdalloc

import (
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// leftoverMinors returns the minor numbers of DRBD resources, on any node, for which the cluster has no
// replica. All nodes count, because a volume has the same minor number everywhere and may be placed on any of
// them.
func leftoverMinors(w *model.World) name.Ranges {
	var out name.Ranges
	for st := range w.NodeStatus.All {
		if st.Host == nil {
			continue
		}
		for _, r := range st.Host.Leftovers {
			out = append(out, toRanges(r.Minors)...)
		}
	}
	return out
}

// leftoverPorts returns the TCP ports of DRBD resources, on any node, for which the cluster has no replica.
// It includes the ports of their peers, because the kernel also rejects a peer address that another resource
// uses.
func leftoverPorts(w *model.World) name.Ranges {
	var out name.Ranges
	for st := range w.NodeStatus.All {
		if st.Host == nil {
			continue
		}
		for _, r := range st.Host.Leftovers {
			out = append(out, toRanges(r.Ports)...)
		}
	}
	return out
}

func toRanges(numbers []int) name.Ranges {
	var out name.Ranges
	for _, n := range numbers {
		out = append(out, name.Range{Min: n, Max: n})
	}
	return out
}
