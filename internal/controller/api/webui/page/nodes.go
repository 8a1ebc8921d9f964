package page

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/controller/status/space"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Nodes is the list of nodes.
type Nodes struct {
	Filter Filter
	Rows   []NodeRow
	Total  int
	Found  int
	Pages  Pages
}

// NodeRow is one node of the list.
type NodeRow struct {
	Name, Address string
	Label         Label
	Since         time.Time
	Replicas      int
	// Pools are its storage pools, the fullest first.
	Pools []PoolRow
	// Risk says what would follow if it failed now.
	Risk Label
}

// PoolRow is a storage pool on one node.
type PoolRow struct {
	Node, Name, Kind           string
	Known                      bool
	UsedKiB, TotalKiB, FreeKiB int64
	PromisedKiB                int64
	Percent, MetaPercent       float64
	Tone                       Tone
	Thin, Snapshots            bool
	Replicas                   int
	Backing, Problem, Fix      string
	// Old tells that the node is away: the figures are from its last report.
	Old bool
	// FullInDays is when the pool will be full at the pace of the last weeks; 0 for not soon.
	FullInDays int
}

// ShowNodes makes the list; nodes that need somebody come first.
func ShowNodes(f Facts, filter Filter) Nodes {
	out := Nodes{Filter: filter, Total: f.World.Nodes.Len()}
	var all []NodeRow
	for n := range f.World.Nodes.All {
		row := NodeRow{Name: n.Name, Label: nodeLabel(f.World, n), Replicas: f.World.ResourceCount(n.Name)}
		if filter.Text != "" && !strings.Contains(model.Key(n.Name), model.Key(filter.Text)) || filter.State == "alerts" && severity(row.Label.Tone) > 1 {
			continue
		}
		if i, ok := n.SatelliteAddress(); ok {
			row.Address = i.Address
		}
		if st, ok := f.World.NodeStatus.Get(n.Name); ok && st.State != model.ConnOnline {
			row.Since = st.Since
		}
		all = append(all, row)
	}
	if filter.Sort != "name" {
		slices.SortStableFunc(all, func(a, b NodeRow) int { return cmp.Compare(severity(a.Label.Tone), severity(b.Label.Tone)) })
	}
	out.Found = len(all)
	first, last := out.Pages.cut(filter, len(all))
	out.Rows = all[first:last]
	risks := alerts.Risks(f.World, f.Healths)
	for i := range out.Rows {
		out.Rows[i].Pools = poolsOn(f.World, out.Rows[i].Name)
		out.Rows[i].Risk = risk(risks[model.Key(out.Rows[i].Name)])
	}
	return out
}

func nodeLabel(w *model.World, n *model.Node) Label {
	switch {
	case n.Deleting != nil:
		return Label{ToneWorking, "working", "Being deleted"}
	case n.Evicted:
		return Label{ToneAttention, "attention", "Given up"}
	case !n.Type.HasSatellite():
		return Label{ToneQuiet, "none", "No satellite"}
	case w.Online(n.Name) && n.Evacuating:
		return Label{ToneWorking, "working", "Being evacuated"}
	case w.Online(n.Name) && maintained(n):
		return Label{ToneQuiet, "none", "In maintenance"}
	case w.Online(n.Name):
		return Label{ToneQuiet, "good", "Online"}
	case alerts.IsNodePending(w, n.Name):
		return Label{ToneUnknown, "unknown", "Not heard yet"}
	}
	return Label{ToneAttention, "attention", "Away"}
}

// risk says in a few words what is worst if a node fails.
func risk(x alerts.Risk) Label {
	switch {
	case x.NoData > 0:
		return Label{ToneAttention, "", Count(x.NoData, "volume") + " without data"}
	case x.NoQuorum > 0:
		return Label{ToneAttention, "", Count(x.NoQuorum, "volume") + " without quorum"}
	}
	return Label{ToneQuiet, "", "nothing stops"}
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
	out := PoolRow{Node: p.Node, Name: p.Name, Kind: string(p.Kind), Thin: p.Thin(), Tone: ToneQuiet, Backing: p.Props[model.KeyPoolBacking],
		PromisedKiB: w.PoolReservation(p.Node, p.Name).ReservedKiB}
	for range w.ResourcesIn(p.Node, p.Name) {
		out.Replicas++
	}
	st, ok := w.PoolStatus.Get(p.Node, p.Name)
	if !ok || !st.Known {
		return out
	}
	out.Known, out.TotalKiB, out.FreeKiB, out.UsedKiB = true, st.TotalKiB, st.FreeKiB, st.TotalKiB-st.FreeKiB
	out.Old = !w.Online(p.Node)
	out.Percent, _ = alerts.Fill(&model.PoolStatus{Known: true, TotalKiB: st.TotalKiB, FreeKiB: st.FreeKiB})
	if ahead, known := space.Forecast(w, p.Node, p.Name); known {
		out.FullInDays = ahead.FullInDays
	}
	if p.Thin() {
		fill, _ := alerts.Fill(st)
		out.Tone, out.MetaPercent = fillTone(fill), max(0, st.MetaPercent)
	}
	if st.Problem != nil {
		out.Tone, out.Problem, out.Fix = ToneAttention, st.Problem.Message, st.Problem.Correction
	}
	return out
}

// Node is the page of one node.
type Node struct {
	NodeRow
	Type       string
	Why, Fix   string
	Evicts     time.Time
	Host       *model.HostInfo
	Interfaces []model.NetInterface
	Active     string
	Failure    alerts.FailureImpact
	// Outcome says in a sentence what follows if the node fails.
	Outcome  Label
	Lacks    []Lack
	Settings []Setting
	Volumes  []VolumeOn
	More     int
	Recent   []Change
	Emptying bool
	Evicted  bool
	// Maintained nodes get no new replicas and are not given up.
	Maintained bool
}

// Lack is a layer or kind of storage that a node does not have.
type Lack struct{ What, Why string }

// VolumeOn is a replica on the page of its node.
type VolumeOn struct {
	Name  string
	Label Label
	Pool  string
	InUse bool
}

// nodeVolumes is how many volumes the page of a node lists.
const nodeVolumes = 100

// ShowNode makes the page of a node; false where there is none of that name.
func ShowNode(f Facts, name string, journal []v1.JournalEntry) (Node, bool) {
	w := f.World
	n, ok := w.Nodes.Get(name)
	if !ok {
		return Node{}, false
	}
	out := Node{Type: strings.ToLower(string(n.Type)), Interfaces: n.Interfaces, Active: n.Active, Emptying: n.Evacuating, Evicted: n.Evicted, Maintained: maintained(n)}
	out.Name, out.Label, out.Replicas, out.Pools = n.Name, nodeLabel(w, n), w.ResourceCount(n.Name), poolsOn(w, n.Name)
	if i, ok := n.SatelliteAddress(); ok {
		out.Address = i.Address
	}
	if st, ok := w.NodeStatus.Get(n.Name); ok {
		out.Host = st.Host
		if st.State != model.ConnOnline {
			out.Since, out.Why, out.Fix = st.Since, describe.Capitalize(describe.OfflineReason(w, n.Name)), describe.OfflineCorrection(w, n.Name)
		}
		if st.Host != nil {
			for _, what := range slices.Sorted(maps.Keys(st.Host.UnsupportedReasons)) {
				out.Lacks = append(out.Lacks, Lack{what, st.Host.UnsupportedReasons[what]})
			}
		}
	}
	out.Evicts, _ = replica.EvictionTime(w, n)
	out.Failure = alerts.ImpactOfFailure(w, n.Name)
	out.Outcome = outcome(out.Failure, out.Replicas, out.Why != "")
	out.Settings = visibleSettings(prop.Node, n.Props)
	out.volumes(f)
	out.Recent = recent(w, about(journal, model.Key(n.Name)), overviewRecent)
	return out, true
}

func (n *Node) volumes(f Facts) {
	w := f.World
	for r := range w.ResourcesOn(n.Name) {
		d, ok := w.Definitions.Get(r.Definition)
		if !ok {
			continue
		}
		one := replicaState(w, r, f.health(d))
		n.Volumes = append(n.Volumes, VolumeOn{Name: d.Name, Label: one.Label, Pool: one.Pool, InUse: one.InUse})
	}
	slices.SortStableFunc(n.Volumes, func(a, b VolumeOn) int { return cmp.Compare(severity(a.Label.Tone), severity(b.Label.Tone)) })
	n.More = max(0, len(n.Volumes)-nodeVolumes)
	n.Volumes = n.Volumes[:len(n.Volumes)-n.More]
}

// outcome says what follows if a node fails, or stays away.
func outcome(x alerts.FailureImpact, replicas int, away bool) Label {
	until := " until it returns."
	if away {
		until = "."
	}
	switch {
	case replicas == 0:
		return Label{ToneQuiet, "good", "Nothing is stored here."}
	case len(x.NoData) > 0:
		return Label{ToneAttention, "attention", Count(len(x.NoData), "volume") + " would have no data" + until}
	case len(x.NoQuorum) > 0:
		return Label{ToneAttention, "attention", Count(len(x.NoQuorum), "volume") + " could not be written to" + until}
	case len(x.InUse) > 0:
		return Label{ToneQuiet, "good", fmt.Sprintf("All data stays in reach; what uses %s here would have to be started elsewhere.", Count(len(x.InUse), "volume"))}
	}
	return Label{ToneQuiet, "good", "All data stays in reach."}
}
