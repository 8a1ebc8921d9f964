package health

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func (f *Collector) checkResource(d *model.Definition, h Health) {
	f.Resources[d] = h
	CountState(&f.Status.Resources, h.State)
	if h.hasFailure {
		f.checkSatelliteFailures(d)
	}
	if h.hasOutOfSync && len(f.World.KnownDifferences(d)) == 0 { // the scrub has an alert of its own
		f.addOutOfSync(d)
	}
	if h.Unreplicated != nil {
		f.addUnreplicated(d)
	}
	if h.StandAlone {
		f.addStandAlone(d)
	}
	f.checkMounts(d, h)
	f.checkSettings(d, h)
	f.checkQuorumSetting(d)
	f.checkUnseenWrites(d)
	isWaiting := func(m member) bool {
		return m.awaitsPeer() || (m.isReporting() && m.status.DRBD.AwaitsPeer && slices.Contains(h.Suspended, m.Node))
	}
	lone := replica.AwaitedDisk(f.World, d.Name)
	switch waiting := slices.IndexFunc(h.members, isWaiting); {
	case lone != nil:
		f.addAwaitedDisk(d, lone)
	case waiting >= 0:
		f.addAwaitedPeer(d, h.members[waiting].Node)
	case h.hasStalledIO:
		f.addStalledIO(d)
	case len(h.Suspended) > 0:
		f.addSuspended(d, h)
	}
	if f.explained == d {
		return
	}
	if h.State == StateEmpty {
		f.addNoReplica(d)
	}
	if h.State == StateHealthy || h.State == StateEmpty {
		return
	}
	for node, c := range h.Replicas.All {
		if c == ReplicaOffline && h.State != StateUnknown {
			f.OfflineReplicas[model.Key(node)]++
		}
	}
	switch h.State {
	case StateUnavailable:
		f.addUnavailable(d, h)
	case StateUnknown:
		f.addUnknown(d, h)
	case StateDegraded:
		f.addDegraded(d, h)
	case StateHealthy, StateUnreplicated, StatePending, StateCreating, StateSyncing, StateEmpty: // no alert
	}
}

// addNoReplica reports a resource whose volumes have no diskful replica, because the last one was removed
// with its node or none was created.
func (f *Collector) addNoReplica(d *model.Definition) {
	if !slices.ContainsFunc(d.Volumes, func(v model.VolumeDefinition) bool { return v.Deleting == nil }) {
		return
	}
	for _, r := range slices.Concat(membership.LoneDisks(f.World, d.Name), replica.Replicas(f.World, d.Name)) {
		if r.Inactive && r.Deleting == nil && r.Diskless == model.Diskful {
			f.addInactive(r)
			return
		}
	}
	if r := replica.DeletedOfflineDisk(f.World, d); r != nil {
		f.addPendingDeletion(r)
		return
	}
	for range f.World.UserSnapshots(d.Name) {
		if d.Truncated {
			return // the definition only holds the snapshots of a deleted volume
		}
	}
	f.Add("empty", d.Name, func() v1.Alert {
		command := replica.PlaceCommand(f.World, d)
		for range f.World.UserSnapshots(d.Name) {
			command = "snapshot list -r " + d.Name // new replicas would be empty
		}
		return v1.Alert{
			Kind:       v1.AlertRedundancy,
			Severity:   v1.AlertWarning,
			Message:    "No node has a diskful replica.",
			Cause:      "the last replica was removed, or none was created yet",
			Correction: "Restore a backup or a snapshot, create new, empty replicas, or delete the resource.",
			Command:    "holdfast " + command,
		}
	})
}

// addInactive reports a resource whose diskful replicas, of which r is one, are all inactive.
func (f *Collector) addInactive(r *model.Resource) {
	f.Add("inactive", r.Definition, func() v1.Alert {
		return v1.Alert{
			Kind:       v1.AlertRedundancy,
			Severity:   v1.AlertWarning,
			Message:    "No node has an active diskful replica.",
			Cause:      "the replicas were deactivated; they keep their data",
			Correction: "Activate the replicas to use the resource.",
			Command:    "holdfast " + replica.ActivateCommand(f.World, r),
		}
	})
}

// nodesIn returns the nodes whose replicas are in the given state.
func (h Health) nodesIn(c ReplicaState) []string {
	var out []string
	for node, state := range h.Replicas.All {
		if state == c {
			out = append(out, node)
		}
	}
	slices.Sort(out)
	return out
}

func (f *Collector) addUnavailable(d *model.Definition, h Health) {
	offline := h.nodesIn(ReplicaOffline)
	alert := v1.Alert{
		Kind:     v1.AlertUnavailable,
		Severity: v1.AlertCritical,
		Message:  "No replica of the data is usable.",
		Command:  "holdfast explain resource " + d.Name,
	}
	if h.Unreplicated != nil {
		alert.Message = "An unreplicated disk cannot be used."
	}
	switch number, isIncomplete := h.incompleteVolume(d); {
	case isIncomplete:
		describeIncomplete(&alert, d, number)
	case d.DataLost != nil:
		alert.Message, alert.Cause = "The data is lost: no node has a disk anymore.",
			"the last disk was deleted or lost"
		alert.Correction = "Restore a backup or a snapshot, or delete the resource definition."
		alert.Command, alert.Since = "holdfast snapshot list -r "+d.Name, d.DataLost.UnixMilli()
	case h.evictedDisk != nil:
		node := h.evictedDisk.Node
		alert.Cause = "the data is on node " + node + ", which was evicted"
		alert.Correction = "Bring " + node + " back online, and restore it. The data is intact unless the disk is lost."
		alert.Command = "holdfast node restore " + node
	case len(offline) > 0:
		alert.Cause = "replicas are on offline nodes: " + describe.List(offline)
		alert.Correction = "Bring " + describe.List(offline) +
			" back online. The data is intact unless the disks are lost."
		alert.Since = f.OfflineSince(offline)
	case len(h.nodesIn(ReplicaFailed)) > 0:
		alert.Cause = "the satellites on " + describe.List(h.nodesIn(ReplicaFailed)) +
			" could not bring the resource up"
		alert.Correction = "Check the errors that they report and fix the cause."
	default:
		alert.Cause = "no replica on " + describe.List(h.nodesIn(ReplicaStale)) + " is UpToDate"
		alert.Correction = "Run 'holdfast doctor' to see which actions are safe."
		alert.Command = "holdfast doctor " + d.Name
	}
	f.Add("unreachable "+alert.Cause, d.Name, func() v1.Alert { return alert })
}

// addUnknown reports a resource whose replicas are all on nodes with an offline satellite. A power failure of all
// nodes looks exactly like that, so it is as critical as a known outage.
func (f *Collector) addUnknown(d *model.Definition, h Health) {
	offline := slices.Concat(h.nodesIn(ReplicaOffline), h.nodesIn(ReplicaPending))
	f.Add("unknown "+describe.List(offline), d.Name, func() v1.Alert {
		return v1.Alert{
			Kind:     v1.AlertUnknown,
			Severity: v1.AlertCritical,
			Since:    f.OfflineSince(offline),
			Message:  "It is unknown whether the data is usable.",
			Cause: "the satellite is offline on " + describe.List(offline) +
				"; I/O continues if only the satellite has stopped",
			Correction: "Start the satellite or the host of " + describe.List(offline) + ".",
			Command:    "holdfast node list",
		}
	})
}

// OfflineSince returns the Unix time in milliseconds since which all of the nodes have been offline.
func (f *Collector) OfflineSince(nodes []string) (last int64) {
	for _, n := range nodes {
		if st, ok := f.World.NodeStatus.Get(n); ok {
			last = max(last, st.Since.UnixMilli())
		}
	}
	return last
}

// addDegraded reports why a resource is degraded. It skips offline nodes and satellite failures, which have
// alerts of their own.
func (f *Collector) addDegraded(d *model.Definition, h Health) {
	stale := h.nodesIn(ReplicaStale)
	for _, m := range h.members {
		if i := slices.Index(stale, m.Node); i >= 0 && m.hasFailedDisk() {
			f.addFailedDisk(d, m.Node)
			stale = slices.Delete(stale, i, i+1)
		}
	}
	if len(stale) > 0 && !h.StandAlone {
		f.Add("stale "+describe.List(stale), d.Name, func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertRedundancy,
				Severity:   v1.AlertWarning,
				Message:    "The replica on " + describe.List(stale) + " is not UpToDate.",
				Cause:      "no resync is running",
				Correction: "Run 'holdfast doctor' to see what blocks the resync.",
				Command:    "holdfast doctor " + d.Name,
			}
		})
	}
	f.checkBlockedDisks(d, h)
	if len(h.Disconnected) > 0 {
		f.addDisconnected(d, h)
	}
	if nodes := describe.List(h.stalledNodes); nodes != "" {
		f.Add("stalled "+nodes, d.Name, func() v1.Alert {
			return v1.Alert{
				Kind:     v1.AlertRedundancy,
				Severity: v1.AlertWarning,
				Message:  "Replication is stalled on " + nodes + ".",
				Cause:    "a DRBD handshake or resync makes no progress",
				Correction: "The satellite reconnects as soon as that is safe. If the alert persists, " +
					"run 'holdfast doctor'.",
				Command: "holdfast doctor " + d.Name,
			}
		})
	}
	if h.Desired > len(h.Replicas) {
		f.addTooFew(d, h)
	}
}

// deactivatedDisk returns a disk that a user has deactivated, or nil. Placement counts it, and does not replace it.
func deactivatedDisk(w *model.World, d *model.Definition) *model.Resource {
	for _, r := range slices.Concat(membership.LoneDisks(w, d.Name), replica.Replicas(w, d.Name)) {
		if n, ok := w.Nodes.Get(r.Node); ok && !n.Evicted && r.Inactive && membership.KeepsReplicatedDisk(r) {
			return r
		}
	}
	return nil
}

func (f *Collector) addDeactivated(r *model.Resource) {
	f.Add("deactivated "+r.Node, r.Definition, func() v1.Alert {
		return v1.Alert{
			Kind:       v1.AlertRedundancy,
			Severity:   v1.AlertWarning,
			Message:    "There are fewer replicas in service than are required.",
			Cause:      "the replica on " + r.Node + " is inactive",
			Correction: "Activate it, or delete it so that it can be replaced.",
			Command:    "holdfast " + replica.ActivateCommand(f.World, r),
		}
	})
}

func (f *Collector) addMissingSinceRollback(d *model.Definition, nodes string) {
	f.Add("rollback "+nodes, d.Name, func() v1.Alert {
		return v1.Alert{
			Kind:       v1.AlertRedundancy,
			Severity:   v1.AlertWarning,
			Message:    "The replica on " + nodes + " is missing since a rollback.",
			Cause:      "it can be created only when its node is online, has removed the old one and has enough space",
			Correction: "See what the rollback is waiting for. It continues automatically once that is fixed.",
			Command:    "holdfast explain resource " + d.Name,
		}
	})
}

func (f *Collector) addTooFew(d *model.Definition, h Health) {
	if nodes := d.Rollback.MissingDisks(); len(nodes) > 0 {
		f.addMissingSinceRollback(d, describe.List(nodes))
		return
	}
	if r := deactivatedDisk(f.World, d); r != nil {
		f.addDeactivated(r)
		return
	}
	f.Add(fmt.Sprint("few ", d.Group, " ", d.ReplicaCount, d.UnmetNeed != nil), d.Name, func() v1.Alert {
		alert := v1.Alert{
			Kind:          v1.AlertRedundancy,
			Severity:      v1.AlertWarning,
			ResourceGroup: d.Group,
			Message:       fmt.Sprintf("There are fewer replicas than resource group %s requires.", d.Group),
			Cause:         fmt.Sprintf("its place count is %d", h.Desired),
			Correction:    "Place the missing replicas; the plan shows whether there is enough space.",
			Command:       "holdfast resource-group adjust " + d.Group,
		}
		if d.ReplicaCount > 0 {
			alert.Message = "There are fewer replicas than were requested."
			alert.Cause = fmt.Sprintf("the replica count is %d", d.ReplicaCount)
		}
		if u := d.UnmetNeed; u != nil {
			alert.Cause += "; no disk can be added to " + d.Name + ": " + u.Cause
			alert.Correction = cmp.Or(u.Correction, alert.Correction)
		}
		return alert
	})
}

func (f *Collector) addFailedDisk(d *model.Definition, node string) {
	cause := "the disk has failed, or was detached"
	if u := d.UnmetNeed; u != nil && u.Node == node {
		cause += "; " + d.Name + " cannot be rebuilt on another node: " + u.Cause
	}
	f.Add("disk "+node, d.Name, func() v1.Alert {
		return v1.Alert{
			Kind:     v1.AlertRedundancy,
			Severity: v1.AlertWarning,
			Node:     node,
			Message:  "The replica on " + node + " has no disk.",
			Cause:    cause,
			Correction: "Check the disk. Reattach it as the runbook describes, or replace it and run " +
				"'storage-pool rebuild'.",
			Command: "holdfast volume list -n " + node,
		}
	})
}

// addStandAlone reports StandAlone connections. The wording leaves open whether the data has diverged,
// because only the doctor, which queries the nodes, can determine that.
func (f *Collector) addStandAlone(d *model.Definition) {
	var first time.Time
	nodes := map[string]bool{}
	for r := range f.World.Resources.Under(d.Name) {
		st, ok := f.World.ResourceStatus.Get(d.Name, r.Node)
		active := r.Deleting == nil && !r.Inactive
		if !ok || !active || !f.World.Online(r.Node) {
			continue
		}
		for peer, since := range suspectedSplits(st) {
			nodes[r.Node], nodes[peer] = true, true
			if first.IsZero() || since.Before(first) {
				first = since
			}
		}
	}
	if len(nodes) == 0 {
		return
	}
	names := describe.List(slices.Sorted(maps.Keys(nodes)))
	if len(nodes) > 2 {
		names = "Some of " + names
	}
	f.Add("split "+d.Name, d.Name, func() v1.Alert {
		return v1.Alert{
			Kind:     v1.AlertStandAlone,
			Severity: v1.AlertCritical,
			Message:  fmt.Sprintf("%s no longer replicate to each other.", names),
			Cause:    "DRBD is disconnected (StandAlone); this may be a split brain",
			Since:    first.UnixMilli(),
			Correction: "Run 'holdfast doctor' to see whether the data has diverged. If it has not, " +
				"the nodes reconnect automatically, unless automatic repair is disabled.",
			Command: "holdfast doctor " + d.Name,
		}
	})
}

func (f *Collector) addStalledIO(d *model.Definition) {
	stall := f.World.ControllerStatus().Stalls[d.Name]
	cause := "requests are pending, but none has completed for at least 30 seconds"
	if stall.DiskNode != "" {
		cause += "; they wait for the disk on " + stall.DiskNode
	}
	f.Add("stalled I/O "+stall.Node+cause, d.Name, func() v1.Alert {
		return v1.Alert{Kind: v1.AlertSuspended, Severity: v1.AlertCritical, Cause: cause,
			Message:    "I/O is stalled on " + stall.Node + ".",
			Correction: "Check the disks and the kernel logs of the nodes, and the replication network.",
			Command:    "holdfast top --view disks --resources " + d.Name}
	})
}

func (f *Collector) addSuspended(d *model.Definition, h Health) {
	nodes, reasons := h.Suspended, map[string]bool{}
	for _, m := range h.members {
		if !slices.Contains(nodes, m.Node) {
			continue
		}
		for _, reason := range m.ioBlockReasons() {
			reasons[reason] = true
		}
	}
	reason := strings.Join(slices.Sorted(maps.Keys(reasons)), ", ")
	f.Add("suspended "+describe.List(nodes)+reason, d.Name, func() v1.Alert {
		return v1.Alert{
			Kind:       v1.AlertSuspended,
			Severity:   v1.AlertCritical,
			Message:    "I/O is suspended on " + describe.List(nodes) + ".",
			Cause:      "reason reported by DRBD: " + reason,
			Correction: "Run 'holdfast doctor'. Possible causes are offline nodes, failed disks or a full pool.",
			Command:    "holdfast doctor " + d.Name,
		}
	})
}

// checkSatelliteFailures reports the instructions that satellites could not apply.
func (f *Collector) checkSatelliteFailures(d *model.Definition) {
	for r := range f.World.Resources.Under(d.Name) {
		st, ok := f.World.ResourceStatus.Get(d.Name, r.Node)
		hasFailure := ok && st.Progress == model.ProgressFailed && st.Problem != nil
		if !hasFailure || !f.World.Online(r.Node) {
			continue
		}
		p := st.Problem
		f.Add(fmt.Sprintf("failed %s %d %s", r.Node, p.RetCode, p.Cause), d.Name, func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertFailed,
				Severity:   v1.AlertWarning,
				Node:       r.Node,
				Message:    describe.WithFinalPeriod(p.Message),
				Cause:      p.Cause,
				Correction: p.Correction,
				Command:    "holdfast explain resource " + d.Name,
				Since:      st.Since.UnixMilli(),
			}
		})
	}
}
