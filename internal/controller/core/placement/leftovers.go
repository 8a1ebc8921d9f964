package placement

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// nodesWithLeftovers returns the nodes on which the resource name is taken by an object for which the cluster
// has no replica, together with the reason. Such leftovers usually come from a node that was declared lost
// and then returned.
func nodesWithLeftovers(w *model.World, definition string) map[string]string {
	out := map[string]string{}
	for n := range w.NodeStatus.All {
		if n.Host == nil || !slices.ContainsFunc(n.Host.Leftovers, func(r link.DRBDRunning) bool {
			return model.Key(r.Name) == model.Key(definition)
		}) {
			continue
		}
		if _, hasReplica := w.Resources.Get(definition, n.Node); !hasReplica {
			out[n.Node] = fmt.Sprintf("DRBD is running another resource with that name on the node; "+
				"if its data is not needed, stop it with 'drbdsetup down %s' and reconnect the node", definition)
		}
	}
	for st := range w.PoolStatus.All {
		if !slices.ContainsFunc(st.Leftovers, func(name string) bool {
			return model.Key(name) == model.Key(definition)
		}) {
			continue
		}
		p, known := w.Pools.Get(st.Node, st.Pool)
		if _, hasReplica := w.Resources.Get(definition, st.Node); hasReplica || !known || p.SharedSpace != "" {
			continue // the volume may belong to another node that shares the space
		}
		if out[st.Node] == "" {
			location := p.Props[model.KeyPoolBacking]
			if p.Kind == v1.ProviderKindLvmThin {
				location, _, _ = strings.Cut(location, "/") // the volume is in the volume group, next to its thin pool
			}
			out[st.Node] = fmt.Sprintf("storage pool '%s' on the node has an old volume with that name, %s/%s_00000; "+
				"remove it if its data is not needed", st.Pool, location, definition)
		}
	}
	return out
}
