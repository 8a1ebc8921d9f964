package health

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// stateWithoutUsableReplica returns the state of a resource of which no replica is known to be usable. The
// resource is unavailable only if there is evidence for that: a stopped satellite does not stop I/O, and
// neither does a change that a satellite has failed to apply.
func stateWithoutUsableReplica(h Health) State {
	state := StateUnavailable
	for _, m := range h.members {
		switch c := h.Replicas.On(m.Node); {
		case c == ReplicaFailed && m.hasData():
			return StateDegraded
		case c == ReplicaOffline && !isSeenDown(h.members, m.Node), c == ReplicaPending:
			state = StateUnknown
		}
	}
	return state
}

// hasData reports whether a replica's last report shows a device with valid data.
func (m member) hasData() bool {
	return slices.ContainsFunc(m.status.Volumes, func(v model.VolumeStatus) bool {
		if v.StorageFault != "" {
			return false
		}
		if m.DRBD != nil {
			return v.DiskState == drbd.DiskUpToDate
		}
		volume, _ := m.Volume(v.Number)
		return volume.Created && v.DevicePath != ""
	})
}

// hasFailedDisk reports whether a diskful replica runs without one of its disks.
func (m member) hasFailedDisk() bool {
	isDetached := func(v model.VolumeStatus) bool { return v.DiskState == drbd.DiskDiskless || v.StorageFault != "" }
	return slices.ContainsFunc(m.status.Volumes, isDetached)
}

// isSeenDown reports whether an online node reports the state of its DRBD connection to the given node. The
// caller has already found that no peer sees that node as UpToDate, so any such report is evidence that the
// node provides no data.
func isSeenDown(members []member, node string) bool {
	return slices.ContainsFunc(members, func(m member) bool {
		_, ok := m.linkState(node)
		return ok
	})
}

// linkState returns the state of the DRBD connection to a peer, if the node is online and has such a
// connection.
func (m member) linkState(peer string) (state string, ok bool) {
	if !m.isReporting() {
		return "", false
	}
	for i := range m.status.DRBD.Links {
		if l := &m.status.DRBD.Links[i]; l.Peer == peer || model.Key(l.Peer) == model.Key(peer) {
			return l.State, true
		}
	}
	return "", false
}

// isReporting reports whether a replica is active and its node currently reports the DRBD state.
func (m member) isReporting() bool {
	active := m.online && m.Deleting == nil && !m.Inactive
	return active && m.status != nil && m.status.DRBD != nil && !m.status.PredatesRestart
}

// ioBlockReasons returns DRBD's reasons for suspending or failing I/O on a node.
func (m member) ioBlockReasons() []string {
	reasons := m.status.DRBD.Suspended
	noQuorum := slices.ContainsFunc(m.status.Volumes, func(v model.VolumeStatus) bool {
		return v.DRBD != nil && v.DRBD.Quorum != nil && !*v.DRBD.Quorum
	})
	if noQuorum && !slices.Contains(reasons, "quorum") {
		return append(slices.Clone(reasons), "quorum")
	}
	return reasons
}

// SuspendedNodes returns the nodes on which DRBD suspends or fails the I/O of a resource's users. Unlike
// Health.Suspended, it does not include stalled I/O.
func SuspendedNodes(w *model.World, d *model.Definition) []string {
	return suspendedNodes(w, d, Health{members: membersOf(w, d.Name)})
}

// suspendedNodes returns the nodes on which suspended or failing I/O affects users: the nodes that use the
// resource, or all nodes if none can write. The other cases are ignored, because a Secondary that is still
// connecting has no quorum either, and a snapshot suspends I/O on purpose.
func suspendedNodes(w *model.World, d *model.Definition, h Health) []string {
	var all, inUse []string
	writable := false
	for _, m := range h.members {
		if !m.isReporting() || m.isDown() {
			continue
		}
		reasons := m.ioBlockReasons()
		if len(reasons) == 0 || (slices.Equal(reasons, []string{"user"}) && m.isTakingSnapshot(w, d)) {
			writable = true
			continue
		}
		all = append(all, m.Node)
		if (m.status.InUse != nil && *m.status.InUse) || slices.Contains(reasons, "user") {
			inUse = append(inUse, m.Node)
		}
	}
	isOverdue := slices.ContainsFunc(h.members, member.isLinkOverdue) ||
		slices.ContainsFunc(h.members, member.awaitsPeer)
	if writable || (!isOverdue && !slices.ContainsFunc(h.members, h.staysAway)) {
		return inUse
	}
	return all
}

// staysAway reports whether a disk is not about to connect: its node is offline, or cannot start it, as when it is
// locked.
func (h Health) staysAway(m member) bool {
	state := h.Replicas.On(m.Node)
	isStuck := (state == ReplicaStale || state == ReplicaFailed) && m.Created != nil
	return state == ReplicaOffline || (isStuck && m.isDown())
}

// isDown reports whether a node says that DRBD does not run the replica.
func (m member) isDown() bool {
	hasDiskState := func(v model.VolumeStatus) bool { return v.DiskState != "" }
	hasNoState := m.isReporting() && m.status.DRBD.Role == "" && len(m.status.DRBD.Suspended) == 0
	return hasNoState && !slices.ContainsFunc(m.status.Volumes, hasDiskState)
}

// isLinkOverdue reports whether an online replica has been disconnected from a peer for too long.
func (m member) isLinkOverdue() bool { return m.isReporting() && m.status.LinkDownOverdue }

func (m member) isTakingSnapshot(w *model.World, d *model.Definition) bool {
	for s := range w.Snapshots.Under(d.Name) {
		if s.Group != "" {
			return true
		}
	}
	return m.status.DRBD.SuspendedForSnapshot
}

// isConnecting reports whether two online replicas have no connection to each other. That raises an alert only
// once it is overdue, but writes are not replicated in the meantime.
func isConnecting(members []member) bool {
	for _, m := range members {
		if !m.isReporting() {
			continue
		}
		for i := range m.status.DRBD.Links {
			l := &m.status.DRBD.Links[i]
			isOnlinePeer := func(o member) bool { return o.isReporting() && model.Key(o.Node) == model.Key(l.Peer) }
			if l.State != drbd.Connected && slices.ContainsFunc(members, isOnlinePeer) {
				return true
			}
		}
	}
	return false
}

// distrustsAllDisks reports whether a diskless replica is connected to disks, but accepts none as UpToDate. That
// happens to a former Primary that has missed writes, until the automatic repair has restarted it.
func (m member) distrustsAllDisks() (distrusts bool) {
	if m.Diskless != model.DRBDDiskless || !m.isReporting() {
		return false
	}
	for i := range m.status.DRBD.Links {
		for _, v := range m.status.DRBD.Links[i].Volumes {
			if v.Disk == drbd.DiskUpToDate {
				return false
			}
			distrusts = distrusts || v.Disk == drbd.DiskOutdated || v.Disk == drbd.DiskConsistent
		}
	}
	return distrusts
}
