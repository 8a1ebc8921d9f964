package diagnose_test

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor/diagnose"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Data generations. The nodes diverge at genBase; genA and genB are later generations.
const (
	genBase      drbd.UUID = 0x1000
	genA         drbd.UUID = 0x2000
	genB         drbd.UUID = 0x3000
	genUnrelated drbd.UUID = 0x4000
	genOther     drbd.UUID = 0x5000
)

// scenario builds the Facts of a resource with one volume.
type scenario struct{ f diagnose.Facts }

func newScenario(nodes ...string) *scenario {
	w := &scenario{diagnose.Facts{Resource: "web"}}
	for _, n := range nodes {
		facts := diagnose.NodeFacts{
			Node:      n,
			Reachable: true,
			Running:   true,
			Role:      "Secondary",
			Links:     map[string]diagnose.LinkFacts{},
			Volumes:   map[int]diagnose.VolumeFacts{0: {Disk: "UpToDate", Quorum: drbd.Yes, GI: map[string]drbd.GI{}}},
		}
		for _, o := range nodes {
			if o != n {
				facts.Links[o] = diagnose.LinkFacts{
					State:   "Connected",
					Volumes: map[int]diagnose.LinkVolume{0: {Replication: "Established"}},
				}
				facts.Volumes[0].GI[o] = drbd.GI{Current: genBase}
			}
		}
		w.f.Nodes = append(w.f.Nodes, facts)
	}
	return w
}

func (w *scenario) node(name string) *diagnose.NodeFacts {
	i := slices.IndexFunc(w.f.Nodes, func(n diagnose.NodeFacts) bool { return n.Node == name })
	return &w.f.Nodes[i]
}

// link sets the state of both ends of a connection and the KiB that each end has marked as out of sync.
func (w *scenario) link(a, b, state string, kibA, kibB int64) *scenario {
	since := time.UnixMilli(1000)
	w.node(a).Links[b] = diagnose.LinkFacts{
		State:   state,
		Since:   since,
		Volumes: map[int]diagnose.LinkVolume{0: {Replication: "Off", OutOfSyncKiB: kibA}},
	}
	w.node(b).Links[a] = diagnose.LinkFacts{
		State:   state,
		Since:   since.Add(time.Second),
		Volumes: map[int]diagnose.LinkVolume{0: {Replication: "Off", OutOfSyncKiB: kibB}},
	}
	return w
}

// outOfSync makes a node report out-of-sync blocks toward a connected peer.
func (w *scenario) outOfSync(node, peer string) *scenario {
	w.node(node).Links[peer].Volumes[0] = diagnose.LinkVolume{Replication: "Established", OutOfSyncKiB: 4096}
	return w
}

// client makes a node diskless and sets its connection to n1 to StandAlone.
func (w *scenario) client(node string) *scenario {
	return w.link("n1", node, "StandAlone", 0, 0).change(node, func(n *diagnose.NodeFacts) {
		n.Diskless = true
	}).disk(node, "Diskless")
}

// uninspected adds a node that was not inspected.
func (w *scenario) uninspected(node string) *scenario {
	w.f.Uninspected = append(w.f.Uninspected, node)
	return w
}

// gi sets a node's generation identifiers toward one peer, and its current UUID toward all peers.
func (w *scenario) gi(node, peer string, current, bitmap drbd.UUID, history ...drbd.UUID) *scenario {
	all := w.node(node).Volumes[0].GI
	for p, g := range all {
		g.Current = current
		all[p] = g
	}
	all[peer] = drbd.GI{Current: current, Bitmap: bitmap, History: history}
	return w
}

func (w *scenario) change(node string, f func(*diagnose.NodeFacts)) *scenario {
	f(w.node(node))
	return w
}

func (w *scenario) disk(node, state string) *scenario {
	v := w.node(node).Volumes[0]
	v.Disk = state
	w.node(node).Volumes[0] = v
	return w
}

func splitBrain() *scenario {
	return newScenario("n1", "n2").link("n1", "n2", "StandAlone", 64, 8).gi("n1", "n2", genA, genBase).
		gi("n2", "n1", genB, genBase)
}

// afterPrimaryDiskFailure returns a scenario in which n3 is Primary, had a disk failure, and has the same
// data as n2. n1 is disconnected from n3 and has marked the blocks that the failed disk missed. bitmapToN2 is
// the bitmap UUID of n1 toward n2.
func afterPrimaryDiskFailure(bitmapToN2 drbd.UUID) *scenario {
	return newScenario("n1", "n2", "n3").link("n1", "n3", "StandAlone", 8, 64).change("n3",
		func(n *diagnose.NodeFacts) {
			n.Role = "Primary"
		}).disk("n1", "Outdated").
		gi("n1", "n3", genBase, genOther).gi("n1", "n2", genBase, bitmapToN2).gi("n2", "n1", genA, genBase).
		gi("n3", "n1", genA, genBase)
}

// disklessMismatch returns a scenario in which the diskless n3 does not accept the disks of n1 and n2 as
// UpToDate.
func disklessMismatch() *scenario {
	return newScenario("n1", "n2", "n3").disk("n3", "Diskless").change("n3", func(n *diagnose.NodeFacts) {
		n.Diskless = true
		for _, l := range n.Links {
			l.Volumes[0] = diagnose.LinkVolume{Replication: "Established", Disk: "Consistent"}
		}
	})
}

func allOutdated(nodes ...string) *scenario {
	w := newScenario(nodes...)
	for _, n := range nodes {
		w.disk(n, "Outdated")
	}
	return w
}
