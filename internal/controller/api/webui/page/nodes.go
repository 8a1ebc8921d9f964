package page

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/space"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/node/storagepool"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Nodes is the page that lists the nodes.
type Nodes struct {
	Filter Filter
	Rows   []NodeRow
	Total  int
	Found  int
	Pages  Pagination
}

// NodeRow is a row of the node list.
type NodeRow struct {
	Name, Address string
	Label         Label
	Since         time.Time
	Replicas      int
	// Pools are the node's storage pools, fullest first.
	Pools []PoolRow
	// Risk is the impact if the node failed now.
	Risk Label
	// Simulated means that the disks and the I/O of the node are not real.
	Simulated bool
}

// PoolRow is a storage pool on one node.
type PoolRow struct {
	Node, Name, Kind           string
	Known                      bool
	UsedKiB, TotalKiB, FreeKiB int64
	ReservedKiB                int64
	Percent, MetaPercent       float64
	Tone                       Tone
	Thin, Snapshots            bool
	Replicas                   int
	Backing, Problem, Fix      string
	// IsFull means that the pool has run out of space. Its sizes are then not known.
	IsFull bool
	// Stale means that the node is offline and the values are from its last report.
	Stale bool
	// FullInDays is the number of days until the pool is full at the growth rate of recent weeks, or 0 if
	// that is not soon.
	FullInDays int
}

// BuildNodes builds the node list. Nodes that need attention come first.
func BuildNodes(f Facts, filter Filter) Nodes {
	out := Nodes{Filter: filter, Total: f.World.Nodes.Len()}
	var all []NodeRow
	for n := range f.World.Nodes.All {
		row := NodeRow{Name: n.Name, Label: nodeLabel(f.World, n), Replicas: f.World.ResourceCount(n.Name)}
		nameMatches := filter.Text == "" || strings.Contains(model.Key(n.Name), model.Key(filter.Text))
		stateMatches := filter.State != "alerts" || severity(row.Label.Tone) <= 1
		if !nameMatches || !stateMatches {
			continue
		}
		row.Simulated = n.Props[v1.PropSimulated] == "true"
		if i, ok := n.SatelliteAddress(); ok {
			row.Address = i.Address
		}
		if st, ok := f.World.NodeStatus.Get(n.Name); ok && st.State != model.ConnOnline {
			row.Since = st.Since
		}
		all = append(all, row)
	}
	if filter.Sort != "name" {
		slices.SortStableFunc(all, func(a, b NodeRow) int {
			return cmp.Compare(severity(a.Label.Tone), severity(b.Label.Tone))
		})
	}
	out.Found = len(all)
	first, last := out.Pages.paginate(filter, len(all))
	out.Rows = all[first:last]
	predictor := newFailurePredictor(f.World)
	for i := range out.Rows {
		out.Rows[i].Pools = poolsOn(f.World, out.Rows[i].Name)
		out.Rows[i].Risk = riskLabel(predictor.impact(out.Rows[i].Name))
	}
	return out
}

func nodeLabel(w *model.World, n *model.Node) Label {
	switch {
	case n.Deleting != nil:
		return Label{ToneInProgress, "working", "Deleting"}
	case n.Evicted:
		return Label{ToneAttention, "attention", "Evicted"}
	case !n.Type.HasSatellite():
		return Label{ToneHealthy, "none", "No satellite"}
	case w.Online(n.Name) && n.Evacuating:
		return Label{ToneInProgress, "working", "Evacuating"}
	case w.Online(n.Name) && n.Maintenance != nil:
		return Label{ToneHealthy, "none", "In maintenance"}
	case w.Online(n.Name):
		return Label{ToneHealthy, "good", "Online"}
	case health.IsNodePending(w, n.Name):
		return Label{ToneUnknown, "unknown", "Connecting"}
	}
	if st, ok := w.NodeStatus.Get(n.Name); ok && st.State == model.ConnQuarantined {
		return Label{ToneAttention, "attention", "Quarantined"}
	}
	if n.Maintenance != nil {
		return Label{ToneUnknown, "unknown", "Offline for maintenance"}
	}
	return Label{ToneAttention, "attention", "Offline"}
}

// riskLabel summarizes the worst consequence of a node failure.
func riskLabel(x FailureImpact) Label {
	switch {
	case len(x.NoData) > 0:
		return Label{ToneAttention, "", FormatCount(len(x.NoData), "volume") + " would be unavailable"}
	case len(x.NoQuorum) > 0:
		return Label{ToneAttention, "", FormatCount(len(x.NoQuorum), "volume") + " would lose quorum"}
	}
	return Label{ToneHealthy, "", "no outage"}
}

func poolsOn(w *model.World, node string) []PoolRow {
	var out []PoolRow
	for p := range w.Pools.Under(node) {
		if !p.Diskless() {
			out = append(out, poolRow(w, p))
		}
	}
	slices.SortStableFunc(out, func(a, b PoolRow) int { return cmp.Compare(b.Percent, a.Percent) })
	return out
}

func poolRow(w *model.World, p *model.Pool) PoolRow {
	out := PoolRow{
		Node:        p.Node,
		Name:        p.Name,
		Kind:        string(p.Kind),
		Thin:        p.Thin(),
		Tone:        ToneHealthy,
		Backing:     p.Props[model.KeyPoolBacking],
		ReservedKiB: w.PoolReservation(p.Node, p.Name).ReservedKiB,
	}
	for range w.ResourcesIn(p.Node, p.Name) {
		out.Replicas++
	}
	st, ok := w.PoolStatus.Get(p.Node, p.Name)
	if ok && st.Problem != nil {
		out.Tone, out.Problem, out.Fix = ToneAttention, st.Problem.Message, st.Problem.Correction
		out.IsFull = st.IsFull()
		if out.IsFull {
			out.Tone = ToneBad
		}
	}
	if !ok || !st.Known {
		return out
	}
	out.Known, out.TotalKiB, out.FreeKiB, out.UsedKiB = true, st.TotalKiB, st.FreeKiB, st.TotalKiB-st.FreeKiB
	out.Stale = !w.Online(p.Node)
	out.Percent, _ = storagepool.FillPercent(&model.PoolStatus{Known: true, TotalKiB: st.TotalKiB, FreeKiB: st.FreeKiB})
	if forecast, known := space.Forecast(w, p.Node, p.Name); known {
		out.FullInDays = forecast.FullInDays
	}
	if p.Thin() {
		fill, _ := storagepool.FillPercent(st)
		out.Tone, out.MetaPercent = usageTone(fill), max(0, st.MetaPercent)
	}
	return out
}

// Node is the page of one node.
type Node struct {
	NodeRow
	Type               string
	OfflineReason, Fix string
	EvictionTime       time.Time
	Host               *model.HostInfo
	Interfaces         []model.NetInterface
	Active             string
	Failure            FailureImpact
	// Outcome describes the impact of the node's failure in one sentence.
	Outcome     Label
	Unsupported []UnsupportedFeature
	Settings    []Setting
	Volumes     []NodeVolume
	More        int
	Recent      []Change
	Evacuating  bool
	Evicted     bool
	// InMaintenance means that the node gets no new replicas and is not evicted.
	InMaintenance bool
	// HasJoined means that a satellite has been accepted as this node.
	HasJoined   bool
	Connections []Connection
}

// UnsupportedFeature is a layer or storage provider that a node does not support.
type UnsupportedFeature struct{ Name, Reason string }

// NodeVolume is a replica on the page of its node.
type NodeVolume struct {
	Name  string
	Label Label
	Pool  string
	InUse bool
}

// maxNodeVolumes is the number of volumes that the page of a node lists.
const maxNodeVolumes = 100

// BuildNode builds the page of a node. It returns false if the node does not exist.
func BuildNode(f Facts, name string, journal []v1.JournalEntry) (Node, bool) {
	w := f.World
	n, ok := w.Nodes.Get(name)
	if !ok {
		return Node{}, false
	}
	out := Node{
		Type:          strings.ToLower(string(n.Type)),
		Interfaces:    n.Interfaces,
		HasJoined:     n.Identity != "",
		Connections:   connectionsOf(w, n.Name),
		Active:        n.ActiveInterface,
		Evacuating:    n.Evacuating,
		Evicted:       n.Evicted,
		InMaintenance: n.Maintenance != nil,
	}
	out.Name, out.Label, out.Replicas, out.Pools = n.Name, nodeLabel(w, n), w.ResourceCount(n.Name), poolsOn(w, n.Name)
	if i, ok := n.SatelliteAddress(); ok {
		out.Address = i.Address
	}
	if st, ok := w.NodeStatus.Get(n.Name); ok {
		out.Host = st.Host
		if st.State != model.ConnOnline {
			out.Since = st.Since
			out.OfflineReason = describe.Capitalize(describe.OfflineReason(w, n.Name))
			out.Fix = describe.OfflineCorrection(w, n.Name)
		}
		if st.Host != nil {
			for _, feature := range slices.Sorted(maps.Keys(st.Host.UnsupportedReasons)) {
				out.Unsupported = append(out.Unsupported,
					UnsupportedFeature{feature, st.Host.UnsupportedReasons[feature]})
			}
		}
	}
	out.EvictionTime, _ = replica.EvictionTime(w, n)
	out.Failure = newFailurePredictor(w).impact(n.Name)
	out.Outcome = failureOutcome(out.Failure, out.Replicas, out.OfflineReason != "")
	out.Settings = visibleSettings(prop.Node, n.Props)
	out.addVolumes(f)
	out.Recent = recentChanges(w, entriesFor(journal, model.Key(n.Name)), maxRecentChanges)
	return out, true
}

func (n *Node) addVolumes(f Facts) {
	w := f.World
	for r := range w.ResourcesOn(n.Name) {
		d, ok := w.Definitions.Get(r.Definition)
		if !ok {
			continue
		}
		state := replicaState(w, r, f.health(d))
		n.Volumes = append(n.Volumes, NodeVolume{
			Name:  d.Name,
			Label: state.Label,
			Pool:  state.Pool,
			InUse: state.InUse,
		})
	}
	slices.SortStableFunc(n.Volumes, func(a, b NodeVolume) int {
		return cmp.Compare(severity(a.Label.Tone), severity(b.Label.Tone))
	})
	n.More = max(0, len(n.Volumes)-maxNodeVolumes)
	n.Volumes = n.Volumes[:len(n.Volumes)-n.More]
}

// failureOutcome describes what happens if a node fails or remains offline.
func failureOutcome(x FailureImpact, replicas int, offline bool) Label {
	until := " until it returns."
	if offline {
		until = "."
	}
	switch {
	case replicas == 0 && len(x.NoData) == 0:
		return Label{ToneHealthy, "good", "This node stores no data."}
	case len(x.NoData) > 0:
		return Label{ToneAttention, "attention", FormatCount(len(x.NoData), "volume") + " would be unavailable" + until}
	case len(x.NoQuorum) > 0:
		return Label{
			ToneAttention, "attention", FormatCount(len(x.NoQuorum), "volume") + " would not be writable" + until,
		}
	case len(x.InUse) > 0:
		return Label{
			ToneHealthy, "good",
			fmt.Sprintf("All data remains accessible, but the applications that use %s on this node would have to be "+
				"started on another node.", FormatCount(len(x.InUse), "volume")),
		}
	}
	return Label{ToneHealthy, "good", "All data remains accessible."}
}
