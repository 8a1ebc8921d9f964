package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/doctor/diagnose"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// KeyAutoHeal is the property that allows Holdfast to take safe actions automatically.
const KeyAutoHeal = "Holdfast/Doctor/AutoHeal"

// Inspection is a node's response to an inspection request, or the reason why there is none.
type Inspection struct {
	Response link.InspectResponse
	// Failure is empty if the node responded.
	Failure string
}

// activeReplicas returns the replicas that DRBD should connect.
func activeReplicas(w *model.World, definition string) []*model.Resource {
	var out []*model.Resource
	for _, r := range replica.Replicas(w, definition) {
		if r.Deleting == nil && !r.Inactive && r.DRBD != nil {
			out = append(out, r)
		}
	}
	return out
}

// NodesToInspect returns the nodes that must be inspected to diagnose a resource.
func NodesToInspect(w *model.World, definition string) []string {
	out := []string{}
	for _, r := range activeReplicas(w, definition) {
		out = append(out, r.Node)
	}
	return out
}

// uninspectedNodes returns the nodes whose replica may have data but is not inspected, because it is inactive
// or being deleted.
func uninspectedNodes(w *model.World, definition string) []string {
	var out []string
	for _, r := range replica.Replicas(w, definition) {
		skipped := r.Deleting != nil || r.Inactive
		mayHaveData := r.Diskless == model.Diskful || r.Toggle != model.ToggleNone
		if r.DRBD != nil && skipped && mayHaveData {
			out = append(out, r.Node)
		}
	}
	return out
}

// Diagnose diagnoses a resource from the nodes' inspection results.
func Diagnose(w *model.World, d *model.Definition, inspections map[string]Inspection) v1.Diagnosis {
	if slices.ContainsFunc(w.Resources.AppendUnder(nil, d.Name), (*model.Resource).IsCopying) {
		out := diagnose.Diagnose(diagnose.Facts{Resource: d.Name})
		out.Healthy, out.Findings = false, []v1.DoctorFinding{{Kind: v1.DoctorCopying,
			Message: "The resource cannot be used until its data has been copied from a snapshot: " +
				restoring.Activity(w, d.Name) + ".",
			Advice: []v1.DoctorAdvice{{Text: "Show the progress:",
				Command: "holdfast operation list --resources " + d.Name}}}}
		return out
	}
	f := diagnose.Facts{Resource: d.Name, Uninspected: uninspectedNodes(w, d.Name)}
	for _, r := range activeReplicas(w, d.Name) {
		inspection, inspected := inspections[r.Node]
		diskless := r.Diskless != model.Diskful || r.Toggle != model.ToggleNone
		switch {
		case !inspected:
			f.Nodes = append(f.Nodes, diagnose.NodeFacts{
				Node:              r.Node,
				Diskless:          diskless,
				UnreachableReason: "it was not inspected",
			})
			continue
		case inspection.Failure != "":
			f.Nodes = append(f.Nodes, diagnose.NodeFacts{
				Node:              r.Node,
				Diskless:          diskless,
				UnreachableReason: inspection.Failure,
			})
			continue
		}
		n := diagnose.NodeFactsOf(r.Node, diskless, inspection.Response)
		// On a file system without reflinks, a snapshot is a full copy that may include concurrent writes. It
		// is therefore not a sufficient safeguard for discarding data.
		n.NoSnapshot = cmp.Or(snapshotting.UnsupportedReason(w, r, false), snapshotting.FullCopyReason(w, r))
		if st, ok := w.ResourceStatus.Get(d.Name, r.Node); ok {
			for peer, since := range st.StandAloneSince {
				if l, ok := n.Links[peer]; ok {
					l.Since = since
					n.Links[peer] = l
				}
			}
		}
		addIsolations(w, r, n)
		addAttempts(r, n)
		addHandshakes(w, r, n)
		markEmptyDisks(d, n)
		f.Nodes = append(f.Nodes, n)
	}
	out := diagnose.Diagnose(f)
	out.Findings = append(out.Findings, knownFindings(w, d)...)
	out.Healthy = len(out.Findings) == 0
	out.AutoHeal = isAutoHealEnabled(w, d)
	out.Pending = PendingDiscards(w, d.Name)
	return out
}

// addIsolations records in n the peers from which the node is deliberately isolated.
func addIsolations(w *model.World, r *model.Resource, n diagnose.NodeFacts) {
	for _, d := range replica.Isolations(w, r) {
		for _, peer := range d.Nodes {
			if l, ok := n.Links[peer]; ok {
				l.Isolation = d.Cause + ". " + d.Fix
				n.Links[peer] = l
			}
		}
	}
}

// addAttempts records in n the number of failed reconnects to each peer. If a connection was dropped only
// long after the last attempt, that attempt succeeded and is not counted.
func addAttempts(r *model.Resource, n diagnose.NodeFacts) {
	for peer, tried := range r.DRBD.Attempts {
		if l, ok := n.Links[peer]; ok && l.Since.Sub(tried.Last) < requestTimeout {
			l.Attempts, l.Situation = tried.Count, tried.StateKey
			n.Links[peer] = l
		}
	}
}

// isAutoHealEnabled reports whether Holdfast may take safe actions automatically.
func isAutoHealEnabled(w *model.World, d *model.Definition) bool {
	v, ok := w.Prop(d, KeyAutoHeal)
	return !ok || (!strings.EqualFold(v, "false") && !strings.EqualFold(v, "no"))
}

// NeedsAutoHeal reports whether a definition has auto-heal enabled, and a node reports a StandAlone
// connection, a diskless node accepts no peer as UpToDate, or all diskful replicas are Outdated.
func NeedsAutoHeal(w *model.World, d *model.Definition) bool {
	if d.Deleting != nil || !replica.IsReplicated(d) {
		return false
	}
	needsRepair := isAllOutdated(w, d.Name)
	for r := range w.Resources.Under(d.Name) {
		st, ok := w.ResourceStatus.Get(d.Name, r.Node)
		active := ok && r.Deleting == nil && !r.Inactive
		if active && !needsRepair {
			needsRepair = len(st.StandAloneSince) > 0 || hasDisklessMismatch(st)
		}
	}
	return needsRepair && isAutoHealEnabled(w, d)
}

// hasDisklessMismatch reports whether a diskless node is connected to diskful peers for some volume but sees
// none of them as UpToDate.
func hasDisklessMismatch(st *model.ResourceStatus) bool {
	if st.DRBD == nil {
		return false
	}
	for _, v := range st.Volumes {
		connected, upToDate := false, v.DiskState != drbd.DiskDiskless
		for _, l := range st.DRBD.Links {
			for _, lv := range l.Volumes {
				if l.State == drbd.Connected && lv.Number == v.Number {
					connected = connected || lv.Disk != drbd.DiskDiskless
					upToDate = upToDate || lv.Disk == drbd.DiskUpToDate
				}
			}
		}
		if connected && !upToDate {
			return true
		}
	}
	return false
}

// isAllOutdated reports whether all diskful replicas of some volume are Outdated.
func isAllOutdated(w *model.World, definition string) bool {
	anyOther, anyOutdated := map[int]bool{}, map[int]bool{}
	for _, r := range activeReplicas(w, definition) {
		st, ok := w.ResourceStatus.Get(definition, r.Node)
		if !ok || r.Diskless != model.Diskful {
			continue
		}
		for _, v := range st.Volumes {
			anyOutdated[v.Number] = anyOutdated[v.Number] || v.DiskState == drbd.DiskOutdated
			anyOther[v.Number] = anyOther[v.Number] || v.DiskState != drbd.DiskOutdated
		}
	}
	for number := range anyOutdated {
		if anyOutdated[number] && !anyOther[number] {
			return true
		}
	}
	return false
}

// requestTimeout is the time after which a repair request expires.
const requestTimeout = 5 * time.Minute

// HasRequests reports whether a replica of a definition has a repair request.
func HasRequests(w *model.World, definition string) bool {
	return slices.ContainsFunc(replica.Replicas(w, definition), hasRepairRequest)
}

func hasRepairRequest(r *model.Resource) bool { return r.DRBD != nil && r.DRBD.RepairRequested != nil }

// ExpireRequests cancels the repair requests of a definition that have expired.
func ExpireRequests(tx *model.Tx, definition string) {
	for _, r := range replica.Replicas(tx.World, definition) {
		if hasRepairRequest(r) && tx.Now.Sub(*r.DRBD.RepairRequested).Abs() >= requestTimeout {
			ExpireRequest(tx, definition, r.Node)
		}
	}
}

// ExpireRequest cancels the repair requests of a replica.
func ExpireRequest(tx *model.Tx, definition, node string) {
	r, ok := tx.Resources.Get(definition, node)
	if !ok || r.DRBD == nil || r.DRBD.RepairRequested == nil {
		return
	}
	updateDRBD(tx, r, func(d *model.ReplicaDRBD) {
		d.RetractDiscard = append(slices.Clone(d.RetractDiscard), d.Discard...)
		d.Reconnect, d.Discard, d.RepairRequested = nil, nil, nil
		d.Restart, d.MarkUpToDate = false, false
	})
}

func updateDRBD(tx *model.Tx, r *model.Resource, change func(*model.ReplicaDRBD)) {
	next, d := *r, *r.DRBD
	change(&d)
	next.DRBD = &d
	tx.PutResource(&next)
}

// clearCompletedRequests removes the repair requests for peers that are connected again or gone. If a peer is
// gone, its discard request must also be retracted, because DRBD may still have --discard-my-data set for it.
// The retraction is complete once DRBD no longer has that connection, because the flag disappears with it.
func clearCompletedRequests(tx *model.Tx, r *model.Resource, st *model.ResourceStatus) {
	if r.DRBD == nil || st.DRBD == nil {
		return
	}
	if r.DRBD.RepairRequested == nil && len(r.DRBD.RetractDiscard) == 0 {
		return
	}
	isGone := func(peer string) bool {
		o, ok := tx.Resources.Get(r.Definition, peer)
		return !ok || o.Deleting != nil || o.Inactive
	}
	state := func(peer string) string {
		i := slices.IndexFunc(st.DRBD.Links, func(l link.DRBDLink) bool { return model.Key(l.Peer) == model.Key(peer) })
		if i < 0 {
			return ""
		}
		return st.DRBD.Links[i].State
	}
	isReconnected := func(peer string) bool {
		return state(peer) == drbd.Connected && (!r.DRBD.Restart || !hasDisklessMismatch(st))
	}
	reconnect := without(r.DRBD.Reconnect, func(peer string) bool { return isReconnected(peer) || isGone(peer) })
	discard := without(r.DRBD.Discard, func(peer string) bool { return isReconnected(peer) || isGone(peer) })
	toRetract := without(r.DRBD.Discard, func(peer string) bool { return isReconnected(peer) || !isGone(peer) })
	retract := without(append(slices.Clone(r.DRBD.RetractDiscard), toRetract...), func(peer string) bool {
		return isReconnected(peer) || state(peer) == ""
	})
	markedUpToDate := r.DRBD.MarkUpToDate && isMarkedUpToDate(r, st)
	unchanged := len(reconnect) == len(r.DRBD.Reconnect) && len(discard) == len(r.DRBD.Discard) &&
		len(retract) == len(r.DRBD.RetractDiscard)
	if !markedUpToDate && unchanged {
		return
	}
	updateDRBD(tx, r, func(d *model.ReplicaDRBD) {
		d.Reconnect, d.Discard, d.RetractDiscard = reconnect, discard, retract
		d.MarkUpToDate = d.MarkUpToDate && !markedUpToDate
		if len(reconnect)+len(discard) == 0 && !d.MarkUpToDate {
			d.RepairRequested, d.Restart = nil, false
		}
	})
}

// isMarkedUpToDate reports whether a request to mark a replica UpToDate has completed. The satellite promotes
// the replica temporarily to do so. All disks must therefore be UpToDate, and the replica must be Secondary
// again or have been opened by an application.
func isMarkedUpToDate(r *model.Resource, st *model.ResourceStatus) bool {
	for _, v := range r.Volumes {
		if vs, ok := st.Volume(v.Number); !ok || vs.DiskState != drbd.DiskUpToDate {
			return false
		}
	}
	return st.DRBD.Role != drbd.RolePrimary || slices.ContainsFunc(st.Volumes, isOpen)
}

func isOpen(v model.VolumeStatus) bool {
	return slices.ContainsFunc(v.Layers, func(l model.LayerStatus) bool { return l.Opened })
}

func without(list []string, drop func(string) bool) []string {
	var out []string
	for _, s := range list {
		if !drop(s) {
			out = append(out, s)
		}
	}
	return out
}

func resourceName(d string) string { return fmt.Sprintf("resource '%s'", d) }

// LooksHealthy reports whether the stored reports of all nodes show no problem with a resource, so that the
// nodes need not be inspected.
func LooksHealthy(w *model.World, definition string) bool {
	if d, ok := w.Definitions.Get(definition); ok && len(knownFindings(w, d)) > 0 {
		return false
	}
	for _, r := range activeReplicas(w, definition) {
		st, ok := w.ResourceStatus.Get(definition, r.Node)
		running := ok && w.Online(r.Node) && st.DRBD != nil
		if !running || len(st.DRBD.Suspended) > 0 || hasDisklessMismatch(st) {
			return false
		}
		for _, l := range st.DRBD.Links {
			if l.State != drbd.Connected {
				return false
			}
		}
		for _, v := range r.Volumes {
			vs, ok := st.Volume(v.Number)
			if !ok || vs.DRBD == nil {
				return false
			}
			noQuorum := vs.DRBD.Quorum != nil && !*vs.DRBD.Quorum
			stale := r.Diskless == model.Diskful && vs.DiskState != drbd.DiskUpToDate
			if noQuorum || stale {
				return false
			}
		}
	}
	return true
}

// HealthyDiagnosis returns the diagnosis of a resource for which LooksHealthy is true.
func HealthyDiagnosis(w *model.World, d *model.Definition) v1.Diagnosis {
	out := diagnose.Diagnose(diagnose.Facts{Resource: d.Name})
	out.AutoHeal = isAutoHealEnabled(w, d)
	return out
}
