package placement

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// occupied are the nodes on which the name of a resource is taken by something that the cluster
// has no replica for, with the reason: mostly by what a node had that was given up and came back.
func occupied(w *model.World, definition string) map[string]string {
	out := map[string]string{}
	for n := range w.NodeStatus.All {
		if n.Host == nil || !slices.ContainsFunc(n.Host.Leftovers, func(r link.DRBDRunning) bool { return model.Key(r.Name) == model.Key(definition) }) {
			continue
		}
		if _, own := w.Resources.Get(definition, n.Node); !own {
			out[n.Node] = fmt.Sprintf("DRBD runs another resource of that name there; if its data is not needed, stop it with 'drbdsetup down %s' and reconnect the node", definition)
		}
	}
	for st := range w.PoolStatus.All {
		if !slices.ContainsFunc(st.Leftovers, func(name string) bool { return model.Key(name) == model.Key(definition) }) {
			continue
		}
		p, known := w.Pools.Get(st.Node, st.Pool)
		if _, own := w.Resources.Get(definition, st.Node); own || !known || p.SharedSpace != "" {
			continue // Other nodes have volumes in shared space, too.
		}
		if out[st.Node] == "" {
			where := p.Props[model.KeyPoolBacking]
			if p.Kind == v1.ProviderKindLvmThin {
				where, _, _ = strings.Cut(where, "/") // the volume is in the group, beside its pool
			}
			out[st.Node] = fmt.Sprintf("storage pool '%s' has an old volume of that name there, %s/%s_00000; remove it if its data is not needed", st.Pool, where, definition)
		}
	}
	return out
}
