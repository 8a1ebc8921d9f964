package replica

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// HasDRBDReplica reports whether a node has any replica with DRBD.
func HasDRBDReplica(w *model.World, node string) bool {
	for r := range w.ResourcesOn(node) {
		if r.DRBD != nil {
			return true
		}
	}
	return false
}

// HostNameOwner returns another node that uses DRBD under the given host name, or nil. DRBD tells its peers apart by
// that name, and any two nodes can become peers. The name must therefore be free whenever a node with DRBD reports a
// new one, and when a node gets its first DRBD replica. Satellites without DRBD may share a host.
func HostNameOwner(w *model.World, n *model.Node, hostName string) *model.Node {
	for other := range w.Nodes.All {
		if other.Name != n.Name && other.HasHostName(hostName) && usesDRBD(w, other.Name) {
			return other
		}
	}
	return nil
}

// usesDRBD reports whether a node has a DRBD replica or could be given one.
func usesDRBD(w *model.World, node string) bool {
	st, ok := w.NodeStatus.Get(node)
	return (ok && st.Host != nil && st.Host.LayerSet[v1.LayerTypeDrbd]) || HasDRBDReplica(w, node)
}

// checkHostName covers a node that reported its name without DRBD, and whose layers are now unknown.
func checkHostName(w *model.World, n *model.Node, stack []v1.LayerType) error {
	if !model.HasLayer(stack, v1.LayerTypeDrbd) || HasDRBDReplica(w, n.Name) {
		return nil
	}
	owner := HostNameOwner(w, n, n.HostName())
	if owner == nil {
		return nil
	}
	return apierror.New(v1.FailInvalidNodeName, "Node '%s' cannot have a DRBD replica.", n.Name).
		Because("it has the host name '%s' of node '%s', and DRBD could not tell them apart", n.HostName(), owner.Name).
		Fix("Give it a unique host name and restart its satellite, or choose another node.").Ref("Node", n.Name)
}
