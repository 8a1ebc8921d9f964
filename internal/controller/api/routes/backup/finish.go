package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Fail ends a transfer that has not come to its end by itself. What is left of it is removed
// before it counts as done.
func Fail(tx *model.Tx, t *model.Transfer, why string, aborted bool) {
	next := *t
	next.Phase, next.Problem, next.Aborted = model.TransferCleaning, why, aborted
	tx.PutTransfer(&next)
	status := "Failed"
	if aborted {
		status = "Aborted"
	}
	mark(tx, &next, status)
}

// Cleaned ends a transfer of which nothing is left at its node and its remote.
func Cleaned(tx *model.Tx, t *model.Transfer) {
	if s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot); ok && t.OwnsSnapshot && s.UUID == t.SnapshotUUID && s.Deleting == nil {
		if _, copying := copied(tx.World, s); copying {
			return // a replica is being made from it; the next look comes to it
		}
		snapshotting.Abort(tx, s)
	}
	if t.Kind == model.TransferRestore {
		dropDefinition(tx, t)
	}
	end(tx, t)
}

func copied(w *model.World, s *model.SnapshotDefinition) (*model.Resource, bool) {
	for _, n := range s.Nodes {
		if r, copying := restoring.RestoringReplica(w, s, n.Node); copying {
			return r, true
		}
	}
	return nil, false
}

// dropDefinition deletes the definition that a restore had made, if nothing else is in it.
func dropDefinition(tx *model.Tx, t *model.Transfer) {
	d, ok := tx.Definitions.Get(t.Definition)
	if !ok || t.CreatedDefinition != d.UUID || d.Deleting != nil || deployed(tx.World, d.Name) {
		return
	}
	for s := range tx.Snapshots.Under(d.Name) {
		if s.Deleting == nil {
			return
		}
	}
	next := *d
	next.Deleting = &tx.Now
	tx.PutDefinition(&next)
}

// end notes that a transfer is over, and forgets older ones of the same kind: the last good one
// is what the next backup rests on, and the last failure is worth to be seen.
func end(tx *model.Tx, t *model.Transfer) {
	// A backup of an old snapshot replaces a newer backup neither as the base nor as the measure of age.
	last := Last(tx.World, t.Definition, t.Remote)
	outdated := t.Taken != nil && last != nil && last.DataTime().After(*t.Taken)
	next := *t
	next.Phase, next.Ended, next.From = model.TransferDone, &tx.Now, nil
	tx.PutTransfer(&next)
	for _, o := range of(tx.World, t.Definition, t.Remote, t.Kind) {
		keeps := o.Problem == "" && t.Problem != "" || outdated && o.ID == last.ID
		if o.ID != t.ID && !o.Active() && !keeps {
			tx.DeleteTransfer(o)
		}
	}
}

// Deleted ends a deletion; why tells what is left, empty for nothing.
func Deleted(tx *model.Tx, t *model.Transfer, why string) {
	if why == "" {
		editDamage(tx, t.Remote, func(d model.Damage) bool { return slices.Contains(t.Objects, d.Backup+".meta") })
		tx.DeleteTransfer(t)
		return
	}
	next := *t
	next.Problem = why
	end(tx, &next)
}

// Stored notes that a backup is complete at its remote.
func Stored(tx *model.Tx, t *model.Transfer, bytes int64) {
	next := *t
	next.Bytes, next.Problem = bytes, ""
	mark(tx, &next, "Success")
	end(tx, &next)
}

// Fetched notes that all data of a restore is on its node, and makes replicas of it.
func Fetched(tx *model.Tx, t *model.Transfer, rep link.ShipReport) error {
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	if !ok || s.UUID != t.SnapshotUUID {
		Fail(tx, t, "its snapshot was deleted in the meantime", false)
		return nil
	}
	next := *s
	next.Nodes = slices.Clone(s.Nodes)
	for i := range next.Nodes {
		next.Nodes[i].Created, next.Nodes[i].Incoming = &tx.Now, false
	}
	tx.PutSnapshot(&next)
	mark(tx, t, "Success")
	moved := *t
	moved.Bytes = rep.TransferredKiB * 1024
	if t.DownloadOnly {
		if t.From != nil && t.From.Keep > 0 {
			forgetSnapshots(tx, oldSnapshots(tx.World, t, targetProps, t.From.Keep))
		}
		end(tx, &moved)
		return nil
	}
	d, ok := tx.Definitions.Get(t.Definition)
	if !ok || d.Deleting != nil {
		Fail(tx, t, "its resource definition was deleted in the meantime", false)
		return nil
	}
	if t.Replace && deployed(tx.World, d.Name) {
		moved.Phase = model.TransferReplacing
		tx.PutTransfer(&moved)
		return nil
	}
	moved.Replace = false
	s, _ = tx.Snapshots.Get(t.Definition, t.Snapshot)
	if _, err := restoring.CreateReplicas(tx, restoring.Request{Snapshot: s, To: d}); err != nil {
		return err
	}
	moved.Phase = model.TransferRestoring
	tx.PutTransfer(&moved)
	return nil
}

// Restored ends those restores whose replicas are there: their snapshot is not needed any more.
func Restored(tx *model.Tx) {
	for _, t := range all(tx.World) {
		if t.Phase != model.TransferRestoring {
			continue
		}
		if undone(tx.World, t) {
			Fail(tx, t, "no replica could be made of the backup, and the resource has its old data again; 'holdfast status' shows why", false)
			continue
		}
		s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
		if ok {
			if _, copying := copied(tx.World, s); copying || rollback.IsSnapshotNeeded(tx.World, s) {
				continue
			}
			if s.Deleting == nil {
				snapshotting.Abort(tx, s)
			}
		}
		end(tx, t)
	}
}

// GiveUp fails transfers that cannot come to an end: their snapshot, remote or node is gone.
func GiveUp(tx *model.Tx) {
	for _, t := range all(tx.World) {
		if t.Phase != model.TransferQueued && t.Phase != model.TransferRunning || t.Kind == model.TransferDelete {
			continue
		}
		s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
		if t.Kind == model.TransferVerify {
			s, ok = &model.SnapshotDefinition{}, true // it needs none
		}
		_, reachable := tx.Remotes.Get(t.Remote)
		reachable = reachable || t.From != nil || t.Remote == model.LocalRemote
		_, known := tx.Nodes.Get(t.Node)
		switch {
		case !ok || s.UUID != t.SnapshotUUID || s.Deleting != nil:
			Fail(tx, t, "its snapshot was deleted", false)
		case !reachable:
			Fail(tx, t, "its remote was deleted", false)
		case t.Node != "" && !known:
			Fail(tx, t, "its node was deleted", false)
		}
	}
}

// Recover gives up the backups whose snapshot was being taken when the controller ended.
func Recover(tx *model.Tx) {
	for _, t := range all(tx.World) {
		if t.Phase == model.TransferPreparing {
			Fail(tx, t, "the controller ended while its snapshot was being taken", false)
		}
	}
}
