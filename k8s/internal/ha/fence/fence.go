// Package fence decides, from the state that the nodes report for a volume, whether DRBD prevents a lost node
// from writing to it. Only then may another node take over the volume.
//
// The package performs no I/O.
package fence

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// State is the known state of a volume and of a node that its peers cannot reach.
type State struct {
	Replicas []v1.Resource
	// Quorum is the value of DRBD's quorum option.
	Quorum string
	// NodeOnline is set if the node's satellite is connected to the storage controller.
	NodeOnline bool
}

// CheckFenced returns nil if node can no longer write to the volume and successorNode can take it over.
// Otherwise, the error explains what prevents a failover.
func (f State) CheckFenced(node, successorNode string) error {
	lost, successor := replicaOn(f.Replicas, node), replicaOn(f.Replicas, successorNode)
	switch {
	case lost == nil:
		return fmt.Errorf("it is not on node %s", node)
	case successor == nil || drbdLayer(successor) == nil:
		return errors.New("it is not replicated")
	case f.Quorum != "majority" && f.Quorum != "all":
		return fmt.Errorf("DRBD quorum is not enabled for it, so node %s may still write to it; add a third replica, "+
			"diskful or diskless, to enable quorum", node)
	case f.NodeOnline && !hasLostQuorum(lost):
		// The node may be disconnected only because it is just starting to attach the volume.
		return fmt.Errorf("node %s is online and does not report that it has lost quorum", node)
	}
	disconnected := false
	for i := range f.Replicas {
		r := &f.Replicas[i]
		if r == lost {
			continue
		}
		connected, known := connectionState(r, node)
		if connected {
			return fmt.Errorf("node %s is still connected to node %s", r.NodeName, node)
		}
		disconnected = disconnected || known
	}
	switch {
	case !disconnected:
		return fmt.Errorf("no node reports the state of its connection to node %s", node)
	case !CanTakeOver(successor):
		return fmt.Errorf("node %s cannot use it now", successorNode)
	}
	return nil
}

// CanTakeOver reports whether the replica's node has quorum and either can be promoted or already uses the
// volume.
func CanTakeOver(r *v1.Resource) bool {
	d := drbdLayer(r)
	if d == nil || r.State == nil {
		return false
	}
	if r.State.NoQuorum || len(r.State.Suspended) > 0 {
		return false
	}
	mayPromote := d.MayPromote != nil && *d.MayPromote
	return mayPromote || isInUse(r)
}

// DisconnectedPeers returns the peers to which a replica's node is not connected.
func DisconnectedPeers(r *v1.Resource) []string {
	var out []string
	if d := drbdLayer(r); d != nil {
		for peer, c := range d.Connections {
			if !c.Connected {
				out = append(out, peer)
			}
		}
	}
	slices.Sort(out)
	return out
}

// hasLostQuorum reports whether a replica's node reports that it cannot write because it has no quorum.
func hasLostQuorum(r *v1.Resource) bool {
	return r.State != nil && (r.State.NoQuorum || slices.Contains(r.State.Suspended, "quorum"))
}

func isInUse(r *v1.Resource) bool { return r.State != nil && r.State.InUse != nil && *r.State.InUse }

func replicaOn(replicas []v1.Resource, node string) *v1.Resource {
	i := slices.IndexFunc(replicas, func(r v1.Resource) bool { return strings.EqualFold(r.NodeName, node) })
	if i < 0 {
		return nil
	}
	return &replicas[i]
}

// connectionState reports whether a replica's node is connected to a peer. known is false if the node does
// not report that connection.
func connectionState(r *v1.Resource, peer string) (connected, known bool) {
	d := drbdLayer(r)
	if d == nil || r.State == nil {
		return false, false
	}
	for name, c := range d.Connections {
		if strings.EqualFold(name, peer) {
			return c.Connected, true
		}
	}
	return false, false
}

// drbdLayer returns the replica's DRBD layer, or nil. If present, DRBD is always the top layer.
func drbdLayer(r *v1.Resource) *v1.DrbdResource {
	if r.LayerObject == nil {
		return nil
	}
	return r.LayerObject.DRBD
}
