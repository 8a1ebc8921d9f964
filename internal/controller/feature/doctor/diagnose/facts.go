package diagnose

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Facts is the state that the nodes of one resource have reported.
type Facts struct {
	Resource string
	Nodes    []NodeFacts
	// Uninspected lists the nodes that may have data but were not inspected, because their replica is
	// inactive or being deleted.
	Uninspected []string
}

// NodeFacts is the state reported by one node. Nothing is assumed about an unreachable node.
type NodeFacts struct {
	Node string
	// Diskless is set if the node is configured without a disk.
	Diskless  bool
	Reachable bool
	// UnreachableReason explains why the node could not be inspected.
	UnreachableReason string
	Running           bool
	Role              string
	Open              bool
	// NoSnapshot is the reason why the node's data cannot be snapshotted, or empty if it can.
	NoSnapshot string
	// Suspended lists DRBD's reasons for suspending I/O.
	Suspended []string
	// Volumes is keyed by volume number, and Links by peer name.
	Volumes map[int]VolumeFacts
	Links   map[string]LinkFacts
}

// VolumeFacts is the state of a volume on one node.
type VolumeFacts struct {
	Disk   string
	Quorum drbd.Tristate
	// GI holds the generation identifiers by peer name.
	GI map[string]drbd.GI
}

// LinkFacts is one node's view of a connection.
type LinkFacts struct {
	State string
	// Since is when the connection was first seen in StandAlone, or zero if that is unknown.
	Since   time.Time
	Volumes map[int]LinkVolume
	// Isolation explains why Holdfast isolates the node from the peer. It is empty if the node is not
	// isolated.
	Isolation string
	// UsesTLS is set if the connection is encrypted. HandshakeProblem says why the node's TLS handshakes with the peer
	// fail, if that is known.
	UsesTLS          bool
	HandshakeProblem string
	// Attempts is the number of times Holdfast has tried and failed to reconnect the two nodes. Situation is
	// a hash of the state of both nodes during those attempts.
	Attempts  int
	Situation string
}

// LinkVolume is the state of a volume as seen from one end of a connection.
type LinkVolume struct {
	Replication string
	// Disk is the peer's disk state as seen from this end, or empty if it was not reported.
	Disk         string
	OutOfSyncKiB int64
}

// NodeFactsOf converts a node's inspection response to NodeFacts. Generation identifiers that cannot be
// parsed are omitted and thus treated as unknown.
func NodeFactsOf(node string, diskless bool, in link.InspectResponse) NodeFacts {
	out := NodeFacts{Node: node, Diskless: diskless, Reachable: true, Running: in.Running, Role: in.Role, Open: in.Open,
		Suspended: in.Suspended, Volumes: map[int]VolumeFacts{}, Links: map[string]LinkFacts{}}
	for _, v := range in.Volumes {
		facts := VolumeFacts{Disk: v.Disk, Quorum: drbd.TristateOf(v.Quorum), GI: map[string]drbd.GI{}}
		for _, g := range v.Generations {
			if gi, err := parseGI(g); err == nil {
				facts.GI[g.Peer] = gi
			}
		}
		out.Volumes[v.Number] = facts
	}
	for _, l := range in.Links {
		facts := LinkFacts{State: l.State, Volumes: map[int]LinkVolume{}}
		for _, v := range l.Volumes {
			facts.Volumes[v.Number] = LinkVolume{Replication: v.Replication, Disk: v.Disk, OutOfSyncKiB: v.OutOfSyncKiB}
		}
		out.Links[l.Peer] = facts
	}
	return out
}

func parseGI(in link.InspectGI) (drbd.GI, error) {
	var out drbd.GI
	var err error
	if out.Current, err = drbd.ParseUUID(in.Current); err != nil {
		return drbd.GI{}, err
	}
	if out.Bitmap, err = drbd.ParseUUID(in.Bitmap); err != nil {
		return drbd.GI{}, err
	}
	for _, h := range in.History {
		u, err := drbd.ParseUUID(h)
		if err != nil {
			return drbd.GI{}, err
		}
		out.History = append(out.History, u)
	}
	return out, nil
}
