package doctor

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Facts are what the nodes of one resource tell the doctor.
type Facts struct {
	Resource string
	Nodes    []NodeFacts
	// Hidden has the nodes that may have data and were not asked: their replica is inactive
	// or being deleted.
	Hidden []string
}

// NodeFacts are what one node tells. Of a node that does not answer nothing but its
// name counts: nothing is assumed about it.
type NodeFacts struct {
	Node string
	// Diskless nodes have no data of their own.
	Diskless  bool
	Reachable bool
	// Why says why nothing is known of a node that is not reachable.
	Why     string
	Running bool
	Role    string
	Open    bool
	// NoSnapshot is why no snapshot can be taken of the node's data; empty where it can.
	NoSnapshot string
	// Suspended has DRBD's reasons for holding I/O.
	Suspended []string
	// Volumes by number, Links by the peer's name.
	Volumes map[int]VolumeFacts
	Links   map[string]LinkFacts
}

// VolumeFacts are a node's part of a volume.
type VolumeFacts struct {
	Disk   string
	Quorum drbd.Truth
	// GI has the identifiers by the peer's name.
	GI map[string]drbd.GI
}

// LinkFacts are a node's end of a connection.
type LinkFacts struct {
	State string
	// Since is when it was first seen StandAlone; zero where that is not known.
	Since   time.Time
	Volumes map[int]LinkVolume
	// Kept says why Holdfast keeps the node from the peer; empty where it does not.
	Kept string
	// Attempts is how often Holdfast has connected the two again in Situation, in vain.
	Attempts  int
	Situation string
}

// LinkVolume is a volume as one end of a connection sees it.
type LinkVolume struct {
	Replication string
	// Disk is the peer's disk as this end takes it; empty where it does not tell.
	Disk         string
	OutOfSyncKiB int64
}

// NodeFactsOf turns a node's answer into what the doctor looks at. Identifiers that
// cannot be read are left out: then nothing is known of them.
func NodeFactsOf(node string, diskless bool, in link.InspectResponse) NodeFacts {
	out := NodeFacts{Node: node, Diskless: diskless, Reachable: true, Running: in.Running, Role: in.Role, Open: in.Open,
		Suspended: in.Suspended, Volumes: map[int]VolumeFacts{}, Links: map[string]LinkFacts{}}
	for _, v := range in.Volumes {
		facts := VolumeFacts{Disk: v.Disk, Quorum: drbd.TruthOf(v.Quorum), GI: map[string]drbd.GI{}}
		for _, g := range v.Generations {
			if gi, err := generationOf(g); err == nil {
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

func generationOf(in link.InspectGI) (drbd.GI, error) {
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
