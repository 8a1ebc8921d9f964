package alerts

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func (f *finder) resource(d *model.Definition, h Health) {
	f.healths[d] = h
	tally(&f.out.Resources, h.State)
	if h.failed {
		f.failed(d)
	}
	if h.marked {
		f.outOfSync(d)
	}
	if h.Unreplicated != nil {
		f.unreplicated(d)
	}
	if h.Apart {
		f.split(d)
	}
	if len(h.Suspended) > 0 {
		f.suspended(d, h)
	}
	f.migrations(d, h)
	if h.State == StateEmpty {
		f.empty(d)
	}
	if h.State == StateWhole || h.State == StateEmpty {
		return
	}
	for node, c := range h.Copies {
		if c == CopySilent && h.State != StateUnknown {
			f.lacking[model.Key(node)]++
		}
	}
	switch h.State {
	case StateUnreachable:
		f.unreachable(d, h)
	case StateUnknown:
		f.unknown(d, h)
	case StateDegraded:
		f.degraded(d, h)
	case StateWhole, StateUnreplicated, StateAwaited, StateMaking, StateSyncing, StateEmpty:
	}
}

// empty tells of volumes that no node has: the last copy went with its node, or none was made.
func (f *finder) empty(d *model.Definition) {
	if !slices.ContainsFunc(d.Volumes, func(v model.VolumeDefinition) bool { return v.Deleting == nil }) {
		return
	}
	f.add("empty", d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning, Message: "No node has a copy of the data.", Cause: "the last copy is gone, or none was made yet",
			Correction: "Restore a backup or a snapshot, or have new, empty copies made; or delete the resource.",
			Command:    "linstor " + replica.PlaceCommand(f.w, d)}
	})
}

// on lists the nodes whose copies have a state.
func (h Health) on(c Copy) []string {
	var out []string
	for _, node := range slices.Sorted(maps.Keys(h.Copies)) {
		if h.Copies[node] == c {
			out = append(out, node)
		}
	}
	return out
}

func (f *finder) unreachable(d *model.Definition, h Health) {
	silent := h.on(CopySilent)
	need := v1.Alert{Kind: v1.AlertUnreachable, Severity: v1.AlertCritical, Message: "No copy of the data can be used.", Command: "holdfast explain resource " + d.Name}
	if h.Unreplicated != nil {
		need.Message = "An unreplicated disk cannot be used."
	}
	switch {
	case d.DataLost != nil:
		need.Message, need.Cause = "The data is lost: no node has a disk any more.", "the last disk was deleted or lost"
		need.Correction = "Restore a backup or a snapshot, or delete the resource definition."
		need.Command, need.Since = "linstor snapshot list -r "+d.Name, d.DataLost.UnixMilli()
	case len(silent) > 0:
		need.Cause = "copies are on " + describe.List(silent) + ", not heard from"
		need.Correction = "Bring back " + describe.List(silent) + ". The data is there unless the disks are lost."
		need.Since = f.silentSince(silent)
	case len(h.on(CopyFailed)) > 0:
		need.Cause = "the satellites of " + describe.List(h.on(CopyFailed)) + " could not bring it up"
		need.Correction = "See what they report, and mend that."
	default:
		need.Cause = "no copy on " + describe.List(h.on(CopyStale)) + " is up to date"
		need.Correction = "Ask the doctor what is safe to do."
		need.Command = "holdfast doctor " + d.Name
	}
	f.add("unreachable "+need.Cause, d.Name, func() v1.Alert { return need })
}

// unknown reports a resource whose replicas are all on nodes with an offline satellite.
func (f *finder) unknown(d *model.Definition, h Health) {
	offline := slices.Concat(h.on(CopySilent), h.on(CopyAwaited))
	f.add("unknown "+describe.List(offline), d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertUnknown, Severity: v1.AlertWarning, Since: f.silentSince(offline),
			Message:    "It is not known whether the data can be used.",
			Cause:      "no satellite answers on " + describe.List(offline) + "; I/O continues if only the satellite has stopped",
			Correction: "Start the satellite, or the host, of " + describe.List(offline) + ".", Command: "linstor node list"}
	})
}

func (f *finder) silentSince(nodes []string) int64 {
	var first int64
	for _, n := range nodes {
		if st, ok := f.w.NodeStatus.Get(n); ok && (first == 0 || st.Since.UnixMilli() < first) {
			first = st.Since.UnixMilli()
		}
	}
	return first
}

// degraded names what no other need tells: silent nodes and failures have their own.
func (f *finder) degraded(d *model.Definition, h Health) {
	if stale := h.on(CopyStale); len(stale) > 0 && !h.Apart {
		f.add("stale "+describe.List(stale), d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning, Message: "A copy on " + describe.List(stale) + " is not up to date.",
				Cause: "nothing brings it up to date now", Correction: "Ask the doctor what holds it up.", Command: "holdfast doctor " + d.Name}
		})
	}
	if nodes := describe.List(h.Disconnected); nodes != "" {
		f.add("disconnected "+nodes, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning,
				Message:    "Replication links are down on " + nodes + ".",
				Cause:      "the nodes are online, but DRBD cannot connect them",
				Correction: "Check the replication network and the firewalls.", Command: "holdfast doctor " + d.Name}
		})
	}
	if nodes := describe.List(h.stalled); nodes != "" {
		f.add("stalled "+nodes, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning,
				Message:    "Replication is stalled on " + nodes + ".",
				Cause:      "a handshake or resync of DRBD makes no progress",
				Correction: "The satellite reconnects as soon as that is safe. If the alert stays, run the doctor.",
				Command:    "holdfast doctor " + d.Name}
		})
	}
	if missing := h.Want - len(h.Copies); missing > 0 {
		f.add("few "+d.Group, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning, ResourceGroup: d.Group, Message: fmt.Sprintf("There are fewer copies than resource group %s asks for.", d.Group),
				Cause:      fmt.Sprintf("it asks for %d", h.Want),
				Correction: "Place the missing ones; the plan says if there is room.", Command: "linstor resource-group adjust " + d.Group}
		})
	}
}

// split reports StandAlone connections. The wording leaves open whether the data has diverged,
// because only the doctor, which queries the nodes, can determine that.
func (f *finder) split(d *model.Definition) {
	var first time.Time
	nodes := map[string]bool{}
	for r := range f.w.Resources.Under(d.Name) {
		st, ok := f.w.ResourceStatus.Get(d.Name, r.Node)
		if !ok || r.Deleting != nil || r.Inactive || !f.w.Online(r.Node) {
			continue
		}
		for peer, since := range st.Apart {
			nodes[r.Node], nodes[peer] = true, true
			if first.IsZero() || since.Before(first) {
				first = since
			}
		}
	}
	names := describe.List(slices.Sorted(maps.Keys(nodes)))
	f.add("split "+d.Name, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertSplit, Severity: v1.AlertCritical, Message: fmt.Sprintf("%s no longer replicate to each other.", names),
			Cause: "DRBD is disconnected (StandAlone); this may be a split brain", Since: first.UnixMilli(),
			Correction: "Run the doctor: it shows whether the data has diverged, and how to reconnect.",
			Command:    "holdfast doctor " + d.Name}
	})
}

func (f *finder) suspended(d *model.Definition, h Health) {
	nodes, reasons := h.Suspended, map[string]bool{}
	for _, m := range h.members {
		if !slices.Contains(nodes, m.Node) {
			continue
		}
		for _, why := range m.blockedBy() {
			reasons[why] = true
		}
	}
	why := strings.Join(slices.Sorted(maps.Keys(reasons)), ", ")
	f.add("suspended "+describe.List(nodes)+why, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertSuspended, Severity: v1.AlertCritical, Message: "Writes are held on " + describe.List(nodes) + ".",
			Cause:      "DRBD gives as reason: " + why,
			Correction: "Ask the doctor: the cause can be offline nodes, failed disks or a full pool.",
			Command:    "holdfast doctor " + d.Name}
	})
}

// failed tells of what satellites could not do.
func (f *finder) failed(d *model.Definition) {
	for r := range f.w.Resources.Under(d.Name) {
		st, ok := f.w.ResourceStatus.Get(d.Name, r.Node)
		if !ok || st.Progress != model.ProgressFailed || st.Problem == nil || !f.w.Online(r.Node) {
			continue
		}
		p := st.Problem
		f.add(fmt.Sprintf("failed %s %d %s", r.Node, p.RetCode, p.Cause), d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertFailed, Severity: v1.AlertWarning, Node: r.Node, Message: sentence(p.Message), Cause: p.Cause, Correction: p.Correction,
				Command: "holdfast explain resource " + d.Name, Since: st.Since.UnixMilli()}
		})
	}
}

func sentence(s string) string {
	if s = strings.TrimSpace(s); s == "" || strings.HasSuffix(s, ".") {
		return s
	}
	return s + "."
}
