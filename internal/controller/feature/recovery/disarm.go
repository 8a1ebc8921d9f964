package recovery

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// disarm cancels the changes of a resource that were in progress and could destroy data, and describes them. The user
// may have canceled them after the record was written, and the operations that drove them no longer exist.
func (m *merge) disarm(r *resource) (unfinished []string) {
	note := func(format string, args ...any) { unfinished = append(unfinished, fmt.Sprintf(format, args...)) }
	d := &r.Definition
	wasDeleted := d.Deleting != nil && d.Rollback == nil
	switch {
	case d.Rollback != nil:
		note("it was being rolled back to snapshot %q (if it has no replicas now, restore a snapshot into a new "+
			"resource)", d.Rollback.Snapshot)
	case wasDeleted:
		note("it was being deleted")
	case d.Clone != nil && d.Clone.Snapshot != "":
		note("it was being cloned")
		d.Clone = nil
	}
	d.Deleting, d.Rollback, d.Scrubs, d.Moves, d.UnmetNeed = nil, nil, finishedScrubs(d.Scrubs), nil, nil
	m.omitDestroyedVolumes(r, note)
	for i := range d.Volumes {
		disarmVolume(&d.Volumes[i], note)
	}
	var kept []model.Resource
	for _, res := range r.Replicas {
		if (!wasDeleted && m.isAbandoned(&res)) || m.disarmReplica(&res, note) {
			kept = append(kept, res)
		} else if res.DRBD != nil {
			d.DRBD.FormerPeers = append(d.DRBD.FormerPeers,
				model.FormerPeer{NodeID: res.DRBD.NodeID, Sequence: m.tx.Now.UnixNano(), HadDisk: true})
		}
	}
	r.Replicas = kept
	for i := range r.Snapshots {
		m.disarmSnapshot(&r.Snapshots[i], note)
	}
	r.Snapshots = slices.DeleteFunc(r.Snapshots, func(s model.SnapshotDefinition) bool { return len(s.Nodes) == 0 })
	if wasDeleted && !slices.ContainsFunc(kept, func(r model.Resource) bool { return r.Diskless == model.Diskful }) {
		r.Replicas = nil
	}
	if t := r.Target; t != nil && t.Deleting != nil {
		note("its gateway target was being deleted, and is stopped")
		t.Deleting, t.Stopped = nil, true
	}
	return unfinished
}

// isAbandoned reports whether the database agrees with a record that a replica on an unreachable node is being
// deleted. Canceling that would add a missing vote to the quorum of its peers.
func (m *merge) isAbandoned(r *model.Resource) bool {
	stored, ok := m.before.Resources.Get(r.Definition, r.Node)
	isAgreed := ok && stored.UUID == r.UUID && stored.Deleting != nil
	isReplicated := model.HasLayer(r.Stack, v1.LayerTypeDrbd)
	isUnreachable := !contains(m.answered, r.Node)
	isDeleted := isAgreed && r.Deleting != nil
	return isDeleted && isReplicated && isUnreachable
}

// isRolledBack reports whether a rollback has replaced a replica that its node has not deleted yet.
func isRolledBack(r *model.Resource) bool {
	return r.Deleting != nil && r.DRBD == nil && model.HasLayer(r.Stack, v1.LayerTypeDrbd)
}

// omitDestroyedVolumes leaves out the deleted volumes that a node has already destroyed. With such a volume, that
// node could not start the resource's other volumes. The remaining disks become orphans.
func (m *merge) omitDestroyedVolumes(r *resource, note func(string, ...any)) {
	var kept []model.VolumeDefinition
	for _, vd := range r.Definition.Volumes {
		isDestroyed := vd.Deleting != nil && slices.ContainsFunc(r.Replicas, func(res model.Resource) bool {
			return m.isStorageMissing(&res, func(v model.Volume) bool { return v.Number == vd.Number })
		})
		if !isDestroyed {
			kept = append(kept, vd)
			continue
		}
		note("volume %d was deleted on some nodes, and is left out", vd.Number)
		for i, res := range r.Replicas {
			r.Replicas[i].Volumes = slices.DeleteFunc(slices.Clone(res.Volumes),
				func(v model.Volume) bool { return v.Number == vd.Number })
		}
	}
	r.Definition.Volumes = kept
}

func disarmVolume(vd *model.VolumeDefinition, note func(string, ...any)) {
	if vd.Deleting != nil {
		note("volume %d was being deleted", vd.Number)
		vd.Deleting, vd.Stopping = nil, false
	}
	// The earlier steps zero the new space, which may hold data by now. The last step only uses it.
	if vd.Resize != nil && vd.Resize.Step != link.GrowUse {
		note("volume %d was being resized", vd.Number)
		vd.SizeKiB, vd.Resize = max(vd.Resize.FromKiB, 1), nil
	}
}

// disarmReplica reports whether the replica is recovered.
func (m *merge) disarmReplica(r *model.Resource, note func(string, ...any)) bool {
	isGone := m.isStorageMissing(r, func(model.Volume) bool { return true })
	switch {
	case slices.ContainsFunc(r.Volumes, model.Volume.IsCopying):
		note("the replica on node '%s' was receiving a copy, and is left out", r.Node)
		return false
	case r.Deleting != nil && isGone, isRolledBack(r):
		return false
	case r.Deleting != nil:
		note("the replica on node '%s' was being deleted", r.Node)
	}
	if r.Toggle == model.ToggleRemoving && isGone {
		replica.MakeDiskless(r, r.ToggleTo)
	} else if r.Toggle == model.ToggleRemoveRequested || r.Toggle == model.ToggleRemoving {
		note("the disk on node '%s' was being removed", r.Node)
		r.Toggle, r.ToggleTo, r.Diskless = model.ToggleNone, model.Diskful, model.Diskful
	}
	if from := r.Props[replica.KeyMigrateFrom]; from != "" {
		note("the replica on node %q was being migrated to node '%s'", from, r.Node)
		delete(r.Props, replica.KeyMigrateFrom)
	}
	for i := range r.Volumes {
		// A deletion renews the grant to create the volume.
		r.Volumes[i].Created = r.Volumes[i].Created || r.Deleting != nil
		if r.Volumes[i].Format {
			note("the file system of volume %d was being created", r.Volumes[i].Number)
			r.Volumes[i].Format = false
		}
	}
	r.Deleting, r.Stopping, r.Surplus, r.Trash = nil, false, false, ""
	if d := r.DRBD; d != nil {
		if len(d.Discard) > 0 || d.PendingDiscard != nil {
			note("the data on node '%s' was being discarded", r.Node)
		}
		if d.Membership.Stage == model.StageDeletionDeferred {
			d.Membership.Stage = model.StageMember
		}
		r.DRBD = &model.ReplicaDRBD{NodeID: d.NodeID, Ports: d.Ports, PeerSlots: d.PeerSlots, Client: d.Client,
			VoteWithheld: d.VoteWithheld, Membership: d.Membership, InitialSync: d.InitialSync,
			RetractDiscard: slices.Concat(d.RetractDiscard, d.Discard)}
	}
	return true
}

// isStorageMissing reports whether one of the selected volumes of a replica is known to have no device.
func (m *merge) isStorageMissing(r *model.Resource, isSelected func(model.Volume) bool) bool {
	hasStorage := r.Diskless == model.Diskful || r.Toggle != model.ToggleNone
	if !hasStorage || r.BorrowedSharedSpace != "" || r.EBSInitiator {
		return false
	}
	return slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		return !v.TakeOver && isSelected(v) && m.isAbsent(r.Node, v.UUID)
	})
}

// disarmSnapshot removes the parts of a snapshot that were incomplete or have been deleted.
func (m *merge) disarmSnapshot(s *model.SnapshotDefinition, note func(string, ...any)) {
	var kept []model.SnapshotNode
	for _, n := range s.Nodes {
		isGone := slices.ContainsFunc(n.Devices, func(d model.SnapshotDevice) bool {
			return m.isAbsent(n.Node, d.UUID)
		})
		switch {
		case n.Incoming || (n.Created == nil && !n.TakeOver):
			note("snapshot '%s' on node '%s' was incomplete, and is left out (remove its storage by hand)",
				s.Name, n.Node)
			continue
		case n.Deleting != nil && isGone:
			continue
		case n.Deleting != nil:
			note("snapshot '%s' on node '%s' was being deleted", s.Name, n.Node)
		}
		n.Deleting, n.Moving, n.Readers = nil, false, nil
		kept = append(kept, n)
	}
	// A safety snapshot becomes an ordinary snapshot, so that only the user deletes it.
	s.Nodes, s.Deleting, s.Group, s.Safety = kept, nil, "", nil
}
