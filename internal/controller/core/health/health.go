// Package health evaluates the state of a resource's data across its replicas, and raises the alerts that follow from
// that alone, such as a missing replica or suspended I/O. Features add their own alerts to the same Collector.
package health

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// ReplicaState is the state of the data on one diskful replica.
type ReplicaState string

// States of a diskful replica.
const (
	// ReplicaHealthy means that the replica is up to date and usable.
	ReplicaHealthy ReplicaState = "good"
	// ReplicaUnreplicated means that the disk is usable but has data that no other node has.
	ReplicaUnreplicated ReplicaState = "unreplicated"
	// ReplicaCreating means that the replica is being created.
	ReplicaCreating ReplicaState = "making"
	// ReplicaBlocked means that the replica cannot be created or join until another node is back online.
	ReplicaBlocked ReplicaState = "blocked"
	// ReplicaSyncing means that the replica is being resynced.
	ReplicaSyncing ReplicaState = "syncing"
	// ReplicaPending means that the node has not connected since the controller started, or is still
	// receiving its instructions.
	ReplicaPending ReplicaState = "pending"
	// ReplicaOffline means that the node is offline and no peer sees the replica as UpToDate.
	ReplicaOffline ReplicaState = "silent"
	// ReplicaFailed means that the satellite could not apply the replica's instruction.
	ReplicaFailed ReplicaState = "failed"
	// ReplicaStale means that the replica is missing data and no resync is running.
	ReplicaStale ReplicaState = "stale"
)

// State is the state of a resource's data across all of its replicas.
type State string

// States of a resource, from best to worst.
const (
	StateHealthy State = "healthy"
	// StateUnreplicated means that the resource has usable disks on several nodes, each with different data.
	StateUnreplicated State = "unreplicated"
	// StatePending means that the resource may be healthy, but some of its nodes have not reported yet, or
	// DRBD is still connecting them.
	StatePending     State = "pending"
	StateCreating    State = "making"
	StateSyncing     State = "syncing"
	StateDegraded    State = "degraded"
	StateUnavailable State = "unreachable"
	// StateUnknown means that the resource may be usable, but the satellites that could confirm it are
	// offline.
	StateUnknown State = "unknown"
	// StateEmpty means that the resource has no diskful replica and has not lost data.
	StateEmpty State = "empty"
)

// Health describes the state of one resource's data.
type Health struct {
	// hasFailure is set if a satellite has reported a failure for a replica. It saves a second pass over all
	// replicas.
	hasFailure bool
	// stalledNodes lists the nodes on which a DRBD handshake or resync makes no progress.
	stalledNodes []string
	// hasStalledIO is set if Suspended comes from the I/O statistics rather than from DRBD.
	hasStalledIO bool
	// hasOutOfSync is set if connected replicas have blocks that are marked out of sync, and hasDifferences
	// if those blocks are confirmed to differ.
	hasOutOfSync, hasDifferences bool
	members                      []member
	// evictedDisk is the result of replica.EvictedLastDisk.
	evictedDisk *model.Resource
	State       State
	// Desired is the number of diskful replicas that there should be, and Usable the number that are usable
	// now.
	Desired, Usable int
	// Replicas holds the state of each diskful replica by the display name of its node.
	Replicas ReplicaStates
	// Unreplicated lists the nodes whose disks have different data. See replica.UnreplicatedNodes.
	Unreplicated []string
	// StandAlone is set if nodes have stopped replicating to each other. Suspended lists the nodes on which
	// writes are suspended or fail.
	StandAlone bool
	Suspended  []string
	// MayBeSplit is set if failed TLS handshakes do not explain StandAlone.
	MayBeSplit bool
	// Disconnected lists the online nodes that have no DRBD connection to another online node.
	Disconnected []string
}

// Of evaluates the state of a resource's data.
func Of(w *model.World, d *model.Definition) Health {
	return evaluateHealth(w, d, membersOf(w, d.Name))
}

// IsSynced reports whether all diskful replicas are known to be up to date, and all online replicas are
// connected. It does not compare their number with the place count.
func (h Health) IsSynced() bool {
	for _, state := range h.Replicas.All {
		if state != ReplicaHealthy && state != ReplicaUnreplicated {
			return false
		}
	}
	hasDiverged := h.StandAlone || h.hasDifferences
	return h.State != StateUnavailable && !hasDiverged && !isConnecting(h.members)
}

func evaluateHealth(w *model.World, d *model.Definition, members []member) Health {
	h := Health{Replicas: make(ReplicaStates, 0, len(members)), members: members}
	inProgress, pending := 0, 0
	replicated := replica.IsReplicated(d)
	for _, m := range members {
		r, st := m.Resource, m.status
		h.hasFailure = h.hasFailure || (st != nil && st.Progress == model.ProgressFailed)
		if r.Deleting != nil || r.Inactive {
			continue
		}
		if st != nil && m.online {
			h.StandAlone = h.StandAlone || len(st.StandAloneSince) > 0
			h.MayBeSplit = h.MayBeSplit || len(suspectedSplits(st)) > 0
			if st.DRBD != nil && st.DRBD.Stalled {
				h.stalledNodes = append(h.stalledNodes, r.Node)
			}
			h.hasDifferences = h.hasDifferences || replica.HasOutOfSyncMarks(st, link.MarksDiffer)
			h.hasOutOfSync = h.hasOutOfSync || h.hasDifferences ||
				replica.HasOutOfSyncMarks(st, link.MarksVerifying, link.MarksUnresolved)
		}
		if !replica.HasActiveDisk(r) && !replica.IsAddingDisk(r) {
			continue
		}
		c := replicaState(w, d, m, replicated)
		h.Replicas = append(h.Replicas, nodeState{r.Node, c})
		h.Desired++
		switch c {
		case ReplicaHealthy:
			h.Usable++
		case ReplicaCreating, ReplicaSyncing:
			inProgress++
		case ReplicaPending:
			pending++
		case ReplicaOffline, ReplicaFailed, ReplicaStale, ReplicaUnreplicated, ReplicaBlocked: // not a working replica
		}
	}
	h.hasDifferences = h.hasDifferences || len(w.KnownDifferences(d)) > 0 || len(d.UnverifiedNodes()) > 0
	if h.Desired > 0 && d.Deleting == nil {
		h.Desired += len(d.Rollback.MissingDisks())
	}
	h.Desired = max(h.Desired, requestedCount(w, d, h.Desired))
	h.Suspended, h.Disconnected = suspendedNodes(w, d, h), disconnectedNodes(h)
	if stall, ok := w.ControllerStatus().Stalls[d.Name]; ok && len(h.Suspended) == 0 && w.Online(stall.Node) {
		h.Suspended, h.hasStalledIO = []string{stall.Node}, true
	}
	h.State = overallState(h, inProgress, pending)
	if h.State == StateUnavailable {
		h.State = stateWithoutUsableReplica(h)
	}
	if h.State == StateHealthy && replica.AwaitedDisk(w, d.Name) != nil {
		h.State = StateDegraded
	}
	if h.State == StateHealthy && replica.HasUnfinishedVolume(w, d) {
		h.State = StateCreating
	}
	h.adjustForUnreplicated()
	h.adjustForEviction(w, d)
	if d.DataLost != nil && d.Rollback == nil && !d.Truncated {
		h.State = StateUnavailable
	}
	return h
}

func overallState(h Health, inProgress, pending int) State {
	switch {
	case h.Desired == 0:
		return StateEmpty
	case pending > 0 && h.Usable+inProgress+pending >= len(h.Replicas):
		return StatePending
	case h.Usable == 0 && inProgress > 0 && inProgress == len(h.Replicas):
		return StateCreating
	case h.Usable == 0:
		return StateUnavailable
	case h.Usable+inProgress < h.Desired, h.StandAlone, h.hasDifferences, len(h.Suspended) > 0,
		len(h.Disconnected)+len(h.stalledNodes) > 0:
		return StateDegraded
	case inProgress > 0:
		return StateSyncing
	case isConnecting(h.members), slices.ContainsFunc(h.members, member.distrustsAllDisks):
		return StatePending
	}
	return StateHealthy
}

// requestedCount returns the number of replicas that was requested for a resource, or 0 if that number does
// not apply. The place count of the default group does not apply, because no user has chosen it. It does not
// apply without replication either, because an additional disk would be empty and not a replica.
func requestedCount(w *model.World, d *model.Definition, placed int) int {
	isDefault := d.ReplicaCount == 0 && strings.EqualFold(d.Group, model.DefaultGroup)
	if placed == 0 || isDefault || !replica.IsReplicated(d) {
		return 0
	}
	return replica.DesiredCount(w, d)
}

func replicaState(w *model.World, d *model.Definition, m member, replicated bool) ReplicaState {
	r, st := m.Resource, m.status
	switch {
	case !m.online && w.IsNodeRevoked(r.Node):
		return ReplicaOffline // its peers only repeat what it claims, and it is no longer trusted
	case !m.online, st != nil && st.PredatesRestart:
		if replicated && isSeenUpToDate(w, r) && !replica.HasLostStorage(w, r) {
			// Only the satellite is or was offline, and DRBD keeps replicating.
			return ReplicaHealthy
		}
		if m.online || IsNodePending(w, r.Node) {
			return ReplicaPending
		}
		return ReplicaOffline
	case replica.AwaitedOfflineNode(w, r) != "":
		return ReplicaBlocked
	case st == nil || replica.IsAddingDisk(r):
		return ReplicaCreating
	case st.Progress == model.ProgressFailed:
		return ReplicaFailed
	case replicated:
		return drbdReplicaState(w, d, r, st)
	case len(st.Volumes) < len(r.Volumes), slices.ContainsFunc(r.Volumes, isRestoring):
		return ReplicaCreating
	}
	return ReplicaHealthy
}

func isRestoring(v model.Volume) bool { return v.From != nil }

// IsNodePending reports whether it is too early to consider a node offline. In safe mode, the controller does
// not talk to any node.
func IsNodePending(w *model.World, node string) bool {
	st, ok := w.NodeStatus.Get(node)
	return !ok || st.State == model.ConnConnected || w.ControllerStatus().SafeModeReason != ""
}

// drbdReplicaState derives the state of a replica from the disk states that DRBD reports.
func drbdReplicaState(w *model.World, d *model.Definition, r *model.Resource, st *model.ResourceStatus) ReplicaState {
	upToDate, onlyNew := true, true
	for i := range r.Volumes {
		vs, reported := st.Volume(r.Volumes[i].Number)
		if vs.DiskState == drbd.DiskUpToDate && vs.StorageFault == "" {
			continue
		}
		// A volume that has never had data cannot have lost any.
		vd, _ := d.Volume(r.Volumes[i].Number)
		isBlank := (!vd.Initialized && !vd.SourceLost) || r.Volumes[i].HotAdd != ""
		isNew := isBlank || (!reported && !r.Volumes[i].Created)
		upToDate, onlyNew = false, onlyNew && (isNew || vd.Deleting != nil)
	}
	switch {
	case upToDate, replica.WasUpToDate(w, r):
		return ReplicaHealthy
	case r.Created == nil, onlyNew:
		return ReplicaCreating
	case isSyncTarget(st):
		return ReplicaSyncing
	case st.Progress == model.ProgressWorking && !isLocked(w, r, st):
		return ReplicaCreating
	}
	return ReplicaStale
}

// isLocked reports whether a replica waits for the master passphrase, which can take any time.
func isLocked(w *model.World, r *model.Resource, st *model.ResourceStatus) bool {
	_, isUnlocked := w.MasterKey()
	return st.Waiting && !isUnlocked && model.HasLayer(r.Stack, v1.LayerTypeLuks)
}

// isSyncTarget reports whether a replica is receiving a resync.
func isSyncTarget(st *model.ResourceStatus) bool {
	if st.DRBD == nil {
		return false
	}
	for i := range st.DRBD.Links {
		for _, v := range st.DRBD.Links[i].Volumes {
			if drbd.IsSyncTarget(v.Replication) {
				return true
			}
		}
	}
	return false
}

// isSeenUpToDate reports whether another node is connected to r and sees its disks as UpToDate.
func isSeenUpToDate(w *model.World, r *model.Resource) bool {
	for o := range w.Resources.Under(r.Definition) {
		st, isLive := replica.LiveDRBDStatus(w, o.Definition, o.Node)
		if !isLive {
			continue
		}
		for _, l := range st.DRBD.Links {
			if model.Key(l.Peer) != model.Key(r.Node) || l.State != drbd.Connected || len(l.Volumes) == 0 {
				continue
			}
			upToDate := true
			for _, v := range l.Volumes {
				upToDate = upToDate && v.Disk == drbd.DiskUpToDate
			}
			if upToDate {
				return true
			}
		}
	}
	return false
}

// CountState adds a resource in the given state to the counts.
func CountState(t *v1.ResourceCounts, s State) {
	switch s {
	case StateEmpty:
		return
	case StateHealthy:
		t.Healthy++
	case StateUnreplicated:
		t.Unreplicated++
	case StatePending:
		t.Pending++
	case StateCreating, StateSyncing:
		t.Syncing++
	case StateDegraded:
		t.Degraded++
	case StateUnavailable:
		t.Unavailable++
	case StateUnknown:
		t.Unknown++
	}
	t.Total++
}
