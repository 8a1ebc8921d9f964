package clustertest

import (
	"context"
	"testing"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/test/cluster"
	"github.com/holdfast-storage/holdfast/test/simhost"
)

// NewSnapshotFixture returns a cluster in which resources aa and bb have diskful replicas on n1 and n2 and a
// diskless replica on n3. The data "before" has been written to aa through n3. If wrap is not nil, it wraps
// the connections to the nodes.
func NewSnapshotFixture(t *testing.T, wrap func(*cluster.Node, link.Peer) link.Peer) *Cluster {
	t.Helper()
	c := New(t)
	c.WrapLink = wrap
	c.StartWithDRBD(3)
	for _, name := range []string{"aa", "bb"} {
		c.DefineResource(name, nil)
		for _, n := range []string{"n1", "n2"} {
			c.Must("POST", "/v1/resource-definitions/"+name+"/resources",
				[]v1.ResourceCreate{ReplicaRequest(n, "pool")})
		}
		c.AwaitDisks(name, map[string]string{"n1": "UpToDate", "n2": "UpToDate", "n3": "Diskless"})
	}
	c.WriteData("n3", "before")
	return c
}

// SnapshotData returns the data in a snapshot in a node's file pool, or "" if there is no such snapshot.
func (c *Cluster) SnapshotData(node, resource, snapshot string) string {
	return c.Node(node).Machine.ReadFileContent("/pool/"+resource+"_00000_"+snapshot+".img", simhost.KeyUserData)
}

// NewRestoreTarget creates an empty resource definition and returns a request that restores a snapshot into
// it.
func (c *Cluster) NewRestoreTarget(name string) v1.SnapshotRestore {
	c.t.Helper()
	c.Must("POST", "/v1/resource-definitions",
		v1.ResourceDefinitionCreate{ResourceDefinition: &v1.ResourceDefinition{Name: name}})
	return v1.SnapshotRestore{ToResource: name}
}

// SnapshotHookPeer is a peer that calls Observe for each snapshot phase that is requested, and fails the
// phase if Reject returns an error.
type SnapshotHookPeer struct {
	link.Peer
	Observe func(wire.SnapshotPhase)
	Reject  func(wire.SnapshotPhase) error
}

// Snapshot implements link.Peer.
func (p SnapshotHookPeer) Snapshot(ctx context.Context, c wire.SnapshotRequest) (wire.SnapshotResponse, error) {
	p.Observe(c.Phase)
	if err := p.Reject(c.Phase); err != nil {
		return wire.SnapshotResponse{}, err
	}
	return p.Peer.Snapshot(ctx, c)
}

// FailSnapshotOn returns a function for Cluster.WrapLink that makes the phase SnapshotTake fail on a node
// while *fail is set.
func FailSnapshotOn(node string, fail *bool) func(*cluster.Node, link.Peer) link.Peer {
	return func(n *cluster.Node, p link.Peer) link.Peer {
		return SnapshotHookPeer{
			Peer:    p,
			Observe: func(wire.SnapshotPhase) {},
			Reject: func(current wire.SnapshotPhase) error {
				if *fail && n.Name == node && current == wire.SnapshotTake {
					return context.DeadlineExceeded
				}
				return nil
			},
		}
	}
}
