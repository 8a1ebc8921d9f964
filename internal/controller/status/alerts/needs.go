// Package alerts says whether the data of a cluster is safe, and what needs somebody:
// one ordered list that the web page, the command line, the API and the metrics share.
//
// Invariant: a need has a cause in the state and goes when the cause has gone; what
// Holdfast does by itself needs nobody. Several needs of one cause are one need.
package alerts

import (
	"cmp"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// maxNames bounds how many resources a need names.
const maxNames = 20

// Status judges the whole cluster.
func Status(w *model.World) v1.ClusterStatus {
	status, _ := Look(w)
	return status
}

// Look judges the whole cluster, and answers as well how the data of each resource is that is not
// being deleted, for those who show many of them.
func Look(w *model.World) (v1.ClusterStatus, map[*model.Definition]Health) {
	f := finder{w: w, groups: map[string]*v1.Alert{}, lacking: map[string]int{}, healths: make(map[*model.Definition]Health, w.Definitions.Len())}
	all := allMembers(w)
	for d := range w.Definitions.All {
		f.blockedRollback(d)
		if d.Deleting != nil {
			f.failed(d)
			continue
		}
		members, ok := all[d.Name]
		if !ok {
			members = membersOf(w, d.Name)
		}
		f.resource(d, judge(w, d, members))
		f.unsnapped(d)
	}
	f.services()
	f.references()
	f.failedSnapshots()
	f.lostSnapshots()
	f.failedRollbacks()
	f.guard()
	f.controllers()
	f.nodes()
	f.pools()
	f.locked()
	f.backups()
	f.damagedBackups()
	f.out.Alerts = make([]v1.Alert, 0, len(f.groups))
	for _, n := range f.groups {
		f.out.Alerts = append(f.out.Alerts, *n)
	}
	slices.SortFunc(f.out.Alerts, worseFirst)
	return f.out, f.healths
}

// worseFirst orders by severity, then by kind, then by age.
func worseFirst(a, b v1.Alert) int {
	return cmp.Or(cmp.Compare(a.Severity, b.Severity), cmp.Compare(rank(a.Kind), rank(b.Kind)),
		cmp.Compare(a.Since, b.Since), cmp.Compare(a.Message, b.Message))
}

func rank(kind string) int { return slices.Index(v1.AlertKinds(), kind) }

// finder gathers needs. Those of one cause have the same key.
type finder struct {
	w      *model.World
	out    v1.ClusterStatus
	groups map[string]*v1.Alert
	// lacking counts, by node key, the resources that lack the copy there.
	lacking map[string]int
	healths map[*model.Definition]Health
}

// add counts a resource to the need of a cause, which first makes.
func (f *finder) add(key, resource string, first func() v1.Alert) {
	n, ok := f.groups[key]
	if !ok {
		made := first()
		n = &made
		f.groups[key] = n
	}
	if resource == "" {
		return
	}
	n.Count++
	if len(n.Resources) < maxNames {
		n.Resources = append(n.Resources, resource)
	}
	n.Resource = resource
	if n.Count > 1 {
		n.Resource = ""
	}
}

func (f *finder) nodes() {
	for n := range f.w.Nodes.All {
		if !n.Type.HasSatellite() || n.Deleting != nil {
			continue
		}
		f.out.Nodes.Total++
		if n.Evacuating {
			f.evacuation(n)
		}
		f.files(n)
		switch {
		case n.Evicted:
			f.add("node "+n.Name, "", func() v1.Alert {
				return v1.Alert{Kind: v1.AlertNode, Severity: v1.AlertWarning, Node: n.Name, Message: "Node " + n.Name + " was given up.",
					Cause:      "it stayed away for too long, and its replicas are made on other nodes",
					Correction: "Restore it when it is back, or declare it lost if it never will be.", Command: "linstor node restore " + n.Name}
			})
		case f.w.Online(n.Name):
			f.out.Nodes.Online++
		case Awaited(f.w, n.Name):
			f.out.Nodes.Pending++
		default:
			f.silent(n)
		}
	}
}

func (f *finder) silent(n *model.Node) {
	st, _ := f.w.NodeStatus.Get(n.Name)
	what := fmt.Sprintf("Node %s is not heard from", n.Name)
	if k := f.lacking[model.Key(n.Name)]; k > 0 {
		what += fmt.Sprintf("; %s a copy that can be used.", lack(k))
	} else {
		what += "."
	}
	need := v1.Alert{Kind: v1.AlertNode, Severity: v1.AlertWarning, Node: n.Name, Message: what, Cause: describe.WhyOffline(f.w, n.Name),
		Correction: describe.BackOnline(f.w, n.Name), Command: "linstor node info -n " + n.Name, Since: st.Since.UnixMilli()}
	if at, armed := replica.EvictionTime(f.w, n); armed {
		need.Cause += "; unless it returns, its replicas are made on other nodes from " + at.UTC().Format("15:04 UTC") + " on"
	}
	f.add("node "+n.Name, "", func() v1.Alert { return need })
}

func lack(n int) string {
	if n == 1 {
		return "1 volume lacks"
	}
	return fmt.Sprintf("%d volumes lack", n)
}

func (f *finder) locked() {
	if _, open := f.w.MasterKey(); open || f.w.Crypt() == nil {
		return
	}
	for r := range f.w.Resources.All {
		if model.HasLayer(r.Stack, v1.LayerTypeLuks) {
			f.add("locked", "", func() v1.Alert {
				return v1.Alert{Kind: v1.AlertLocked, Severity: v1.AlertCritical, Message: "Encrypted volumes are locked.",
					Cause:      "the master passphrase has not been entered since the controller was started",
					Correction: "Enter the master passphrase.", Command: "linstor encryption enter-passphrase"}
			})
			return
		}
	}
}
