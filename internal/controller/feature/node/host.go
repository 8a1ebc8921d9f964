package node

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/nodetoken"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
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
func adopt(tx *model.Tx, r *route.Request, in *v1.NodeAdopt) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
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
	next.Identity, next.TrustsOldCA, next.HostReplacedAt = "", false, &now
	next.Certificate = nil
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

// revoke rejects the key of a node's satellite permanently. That ends its connections, and revokes its node token.
func revoke(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n, err := apicall.FindNode(tx.World, r.Param("node"))
	if err != nil {
		return nil, err
	}
	if n.Identity == "" || tx.ClusterCA() == nil {
		return nil, apierror.New(v1.FailInvalidRequest, "Node '%s' has no key that could be revoked.", n.Name).
			Because("its satellite has not connected yet, or does not use TLS").
			Fix("Stop its satellite, and remove the node with 'node lost %s'.", n.Name).Ref("Node", n.Name)
	}
	if tx.IsRevoked(n.Identity) {
		return []v1.ApiCallRc{apicall.Info(v1.WarnNoEffect, "The key of node '"+n.Name+"' is already revoked.")}, nil
	}
	authority := *tx.ClusterCA()
	authority.RevokedIdentities = append(slices.Clone(authority.RevokedIdentities), n.Identity)
	tx.SetAuthority(&authority)
	next := *n
	next.TrustsOldCA, next.Certificate = false, nil
	tx.PutNode(&next)
	nodetoken.Revoke(tx, n)
	rc := apicall.Info(v1.Modified, "The key and the node token of node '"+n.Name+"' are revoked.")
	rc.Details = describe.RevokedCorrection(n.Name)
	return []v1.ApiCallRc{rc}, nil
}
