package drbdalloc

import (
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// leftoverMinors are the minor numbers of DRBD resources on any node that the cluster has no
// replica for. A volume has one number on all its nodes, and may come to each of them.
func leftoverMinors(w *model.World) name.Ranges {
	var out name.Ranges
	for st := range w.NodeStatus.All {
		if st.Host == nil {
			continue
		}
		for _, r := range st.Host.Leftovers {
			out = append(out, single(r.Minors)...)
		}
	}
	return out
}

// leftoverPorts are the TCP ports that such resources use on any node, for themselves or for a peer. The
// kernel also refuses a peer's address that another resource uses.
func leftoverPorts(w *model.World) name.Ranges {
	var out name.Ranges
	for st := range w.NodeStatus.All {
		if st.Host == nil {
			continue
		}
		for _, r := range st.Host.Leftovers {
			out = append(out, single(r.Ports)...)
		}
	}
	return out
}

func single(numbers []int) name.Ranges {
	var out name.Ranges
	for _, n := range numbers {
		out = append(out, name.Range{Min: n, Max: n})
	}
	return out
}
