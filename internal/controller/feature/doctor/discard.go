package doctor

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// snapshotPrefix is the name prefix of the snapshots that save data before it is discarded.
const snapshotPrefix = "before-heal-"

// snapshotThenDiscard requests a snapshot of the split-brain victims. Each victim discards its data in favor
// of the survivors once it has reported its part of the snapshot.
func snapshotThenDiscard(
	tx *model.Tx, d *model.Definition, victims []*model.Resource, survivors []string,
) *model.SnapshotDefinition {
	name := snapshotting.FreeName(tx.World, d.Name, snapshotPrefix+snapshotting.Timestamp(tx.Now))
	s := snapshotting.Request(tx, d, name, victims)
	for _, r := range victims {
		updateDRBD(tx, r, func(d *model.ReplicaDRBD) {
			d.PendingDiscard = &model.PendingDiscard{Survivors: survivors, Snapshot: s.Name, Requested: tx.Now}
		})
	}
	return s
}

// cancelPendingDiscards cancels the discards that are waiting for snapshots, because a new choice replaces
// the previous choice.
func cancelPendingDiscards(tx *model.Tx, definition string) {
	for _, r := range replica.Replicas(tx.World, definition) {
		if r.DRBD != nil && r.DRBD.PendingDiscard != nil {
			cancelPendingDiscard(tx, r)
		}
	}
}

// cancelPendingDiscard cancels the pending discard of r. A snapshot that has not been taken yet is no longer
// needed. A snapshot that has been taken now belongs to the user.
func cancelPendingDiscard(tx *model.Tx, r *model.Resource) {
	pending := r.DRBD.PendingDiscard
	if s, ok := tx.Snapshots.Get(r.Definition, pending.Snapshot); ok {
		if n, has := s.OnNode(r.Node); has && n.Created == nil && n.Deleting == nil {
			snapshotting.Delete(tx, s, r.Node)
		}
	}
	updateDRBD(tx, r, func(d *model.ReplicaDRBD) { d.PendingDiscard = nil })
}

// advancePendingDiscard requests the discard of a replica's data once the satellite has reported the snapshot
// that saves it, and cancels a pending discard that no longer applies. The snapshot report says whether the
// device was in use after the snapshot was taken, which guarantees that no later write is discarded.
func advancePendingDiscard(tx *model.Tx, r *model.Resource) {
	pending := r.DRBD.PendingDiscard
	var survivors []string
	for _, n := range pending.Survivors {
		o, ok := tx.Resources.Get(r.Definition, n)
		active := ok && o.Deleting == nil && !o.Inactive
		if active && o.DRBD != nil && o.Diskless == model.Diskful {
			survivors = append(survivors, o.Node)
		}
	}
	part, has := snapshotPart(tx.World, r)
	snapshotGone := !has || part.Deleting != nil
	victimGone := r.Deleting != nil || r.Inactive || !replica.HasActiveDisk(r)
	obsolete := snapshotGone || victimGone || len(survivors) == 0
	if obsolete || isConnectedToSurvivor(tx.World, r, survivors) {
		cancelPendingDiscard(tx, r)
		return
	}
	if part.Created == nil || pending.Modified {
		return
	}
	if st, ok := tx.ResourceStatus.Get(r.Definition, r.Node); !ok || isInUse(st) ||
		mayBeModifiedSince(tx.World, r, part) {
		updateDRBD(tx, r, func(d *model.ReplicaDRBD) {
			modified := *pending
			modified.Modified = true
			d.PendingDiscard = &modified
		})
		return
	}
	updateDRBD(tx, r, func(d *model.ReplicaDRBD) { d.PendingDiscard = nil })
	requestDiscard(tx, r.Definition, []string{r.Node}, survivors)
}

func snapshotPart(w *model.World, r *model.Resource) (model.SnapshotNode, bool) {
	s, ok := w.Snapshots.Get(r.Definition, r.DRBD.PendingDiscard.Snapshot)
	if !ok {
		return model.SnapshotNode{}, false
	}
	return s.OnNode(r.Node)
}

// isConnectedToSurvivor reports whether r has reconnected to one of the survivors. Only a report on the
// current instruction counts.
func isConnectedToSurvivor(w *model.World, r *model.Resource, survivors []string) bool {
	st, ok := replica.FinishedStatus(w, r)
	if !ok || st.DRBD == nil {
		return false
	}
	for _, l := range st.DRBD.Links {
		if l.State == drbd.Connected && slices.ContainsFunc(survivors, func(n string) bool {
			return model.Key(n) == model.Key(l.Peer)
		}) {
			return true
		}
	}
	return false
}

// mayBeModifiedSince reports whether a replica may have been written to after its part of a snapshot was
// taken.
func mayBeModifiedSince(w *model.World, r *model.Resource, part model.SnapshotNode) bool {
	st, _ := w.SnapshotStatus.Get(r.Definition, r.Node)
	rep, reported := st.Snapshot(part.UUID)
	return !reported || rep.InUse
}

func isInUse(st *model.ResourceStatus) bool {
	open := st.InUse != nil && *st.InUse
	primary := st.DRBD != nil && st.DRBD.Role == drbd.RolePrimary
	return open || primary
}

// PendingDiscards returns the discards that are waiting for a snapshot, and what each is waiting for.
func PendingDiscards(w *model.World, definition string) []v1.DoctorPending {
	out := []v1.DoctorPending{}
	for _, r := range replica.Replicas(w, definition) {
		if r.DRBD == nil || r.DRBD.PendingDiscard == nil {
			continue
		}
		pending := r.DRBD.PendingDiscard
		p := v1.DoctorPending{
			Node:      r.Node,
			Survivors: pending.Survivors,
			Snapshot:  pending.Snapshot,
			Since:     pending.Requested.UnixMilli(),
		}
		part, has := snapshotPart(w, r)
		switch {
		case pending.Modified:
			p.Phase = v1.DoctorPhaseModified
			p.WaitingFor = "the resource was in use on " + r.Node +
				" after the snapshot was taken, so the snapshot does not contain those writes"
			p.Correction = "Stop using the resource there and repeat the command, which takes a new snapshot. " +
				"The old snapshot remains until you delete it."
		case has:
			s, _ := w.Snapshots.Get(definition, pending.Snapshot)
			p.Phase = v1.DoctorPhaseSnapshot
			p.WaitingFor, p.Correction = snapshotting.WaitReason(w, s, part)
			howToCancel := "'holdfast snapshot delete " + definition + " " + pending.Snapshot +
				"' cancels the request; with --without-snapshot, the data is discarded permanently."
			p.Correction = strings.TrimSpace(p.Correction + " " + howToCancel)
		}
		out = append(out, p)
	}
	return out
}
