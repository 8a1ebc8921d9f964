package node

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkMachine refuses a second node for one satellite: its replicas would be the same
// device. Where the first node is known and away, the address may have passed on; the
// machine's key tells then.
func checkMachine(w *model.World, n *model.Node) error {
	at, ok := n.SatelliteAddress()
	if !ok || !n.Type.HasSatellite() {
		return nil
	}
	for other := range w.Nodes.All {
		has, ok := other.SatelliteAddress()
		if !ok || !other.Type.HasSatellite() || has.Address != at.Address || has.Port != at.Port {
			continue
		}
		if other.Identity != "" && !w.Online(other.Name) {
			continue
		}
		return apierror.New(v1.FailExistsNode, "The satellite at %s, port %d, is the node '%s' already.", at.Address, at.Port, other.Name).
			Because("one machine is one node; two would keep both replicas on the same disk").
			Fix("Give the address of '%s' itself, or use the node '%s'.", n.Name, other.Name).Ref("Node", other.Name)
	}
	return nil
}

// adopt lets the machine that answers next take the node's place.
func adopt(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n, err := Find(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	in, _ := r.Body.(*v1.NodeAdopt)
	if tx.Online(n.Name) {
		return nil, apierror.New(v1.FailInUse, "No other machine takes the place of node '%s'.", n.Name).
			Because("its own machine is online").Fix("Stop the satellite there first, or delete the node.").Ref("Node", n.Name)
	}
	held := 0
	for range tx.ResourcesOn(n.Name) {
		held++
	}
	if held > 0 && (in == nil || !in.Force) {
		return nil, apierror.New(v1.FailInUse, "No other machine takes the place of node '%s'.", n.Name).
			Because("the node has %d resources, and whoever takes its place is told all about them, passphrases included", held).
			Fix("If the host at the node's address is the right one, replaced or installed anew, use 'node adopt --force %s'.", n.Name).Ref("Node", n.Name)
	}
	next := *n
	now := tx.Now
	next.Identity, next.Adopted = "", &now
	tx.PutNode(&next)
	if st, ok := tx.NodeStatus.Get(n.Name); ok {
		// What was refused before is tried again.
		again := *st
		again.State, again.Reason, again.Since = model.ConnConnected, "the controller connects to the machine at the node's address", tx.Now
		tx.SetNodeStatus(&again)
	}
	r.AwaitNodes = append(r.AwaitNodes, n.Name)
	return []v1.ApiCallRc{apicall.Modified(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}, nil
}
