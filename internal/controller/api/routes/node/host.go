package node

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkDuplicateSatellite rejects a second node for the same satellite, because the replicas of both nodes
// would be the same device. The exception is an existing node that is offline and has a known identity. Its
// address may have been reassigned, and the satellite's key distinguishes the two hosts.
func checkDuplicateSatellite(w *model.World, n *model.Node) error {
	addr, ok := n.SatelliteAddress()
	if !ok || !n.Type.HasSatellite() {
		return nil
	}
	for other := range w.Nodes.All {
		otherAddr, ok := other.SatelliteAddress()
		sameAddress := ok && otherAddr.Address == addr.Address && otherAddr.Port == addr.Port
		if !sameAddress || !other.Type.HasSatellite() {
			continue
		}
		if other.Identity != "" && !w.Online(other.Name) {
			continue
		}
		return apierror.New(v1.FailExistsNode, "The satellite at %s, port %d, is already registered as node '%s'.",
			addr.Address, addr.Port, other.Name).
			Because("a host can be registered only once; otherwise two replicas of a resource could be stored on "+
				"the same disk").
			Fix("Specify the correct address for '%s', or use the existing node '%s'.",
				n.Name, other.Name).Ref("Node", other.Name)
	}
	return nil
}

// adopt allows the next host that responds at the node's address to take over the node.
func adopt(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n, err := Find(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	in, _ := r.Body.(*v1.NodeAdopt)
	if tx.Online(n.Name) {
		return nil, apierror.New(v1.FailInUse, "Cannot replace the host of node '%s'.", n.Name).
			Because("its current host is online").
			Fix("Stop the satellite on that host first, or delete the node.").Ref("Node", n.Name)
	}
	replicas := 0
	for range tx.ResourcesOn(n.Name) {
		replicas++
	}
	if replicas > 0 && (in == nil || !in.Force) {
		return nil, apierror.New(v1.FailInUse, "Cannot replace the host of node '%s'.", n.Name).
			Because("the node has %d resources, and the new host receives their entire configuration, "+
				"including passphrases", replicas).
			Fix("If the host at the node's address is the intended replacement or reinstallation, "+
				"use 'node adopt --force %s'.", n.Name).Ref("Node", n.Name)
	}
	next := *n
	now := tx.Now
	next.Identity, next.HostReplacedAt = "", &now
	tx.PutNode(&next)
	if st, ok := tx.NodeStatus.Get(n.Name); ok {
		// Retry a connection that was previously rejected.
		status := *st
		status.State, status.Reason, status.Since = model.ConnConnected,
			"the controller is connecting to the host at the node's address", tx.Now
		tx.SetNodeStatus(&status)
	}
	r.AwaitNodes = append(r.AwaitNodes, n.Name)
	return []v1.ApiCallRc{apicall.Modified(describe.NodeName(n.Name), n.UUID, "Node", n.Name)}, nil
}
