package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/clockskew"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// FinishCleanup ends a transfer whose partial data has been removed from its node and its remote.
func FinishCleanup(tx *model.Tx, t *model.Transfer) {
	if t.Kind == model.TransferMove {
		backingup.CleanUpMove(tx, t)
		return
	}
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	ownsSnapshot := ok && t.OwnsSnapshot && s.UUID == t.SnapshotUUID
	if ownsSnapshot && s.Deleting == nil {
		if isBeingRestored(tx.World, s) {
			return // a replica is being restored from it; retry on the next poll
		}
		snapshotting.Abort(tx, s)
	}
	if t.Kind == model.TransferRestore {
		deleteCreatedDefinition(tx, t)
	}
	markDone(tx, t)
}

// isBeingRestored reports whether a replica is still being restored from a snapshot on any node.
func isBeingRestored(w *model.World, s *model.SnapshotDefinition) bool {
	return slices.ContainsFunc(s.Nodes, func(n model.SnapshotNode) bool {
		_, inUse := restoring.ReplicaInProgress(w, s, n.Node)
		return inUse
	})
}

// isSnapshotInUse reports whether a restore, a rollback or a transfer still needs a snapshot.
func isSnapshotInUse(w *model.World, s *model.SnapshotDefinition) bool {
	return isBeingRestored(w, s) || rollback.IsSnapshotNeeded(w, s) || snapshotting.TransferUsing(w, s) != nil
}

// deleteCreatedDefinition deletes the resource definition that a restore created, if it has no replicas and
// no snapshots.
func deleteCreatedDefinition(tx *model.Tx, t *model.Transfer) {
	d, ok := tx.Definitions.Get(t.Definition)
	createdByRestore := ok && t.CreatedDefinition == d.UUID
	if !createdByRestore || d.Deleting != nil || hasReplicas(tx.World, d.Name) {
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

// markDone ends a transfer and deletes older transfers of the same kind. It keeps the last successful
// transfer, which is the base of the next backup, and the last failure, which is shown to users.
func markDone(tx *model.Tx, t *model.Transfer) {
	// A backup of an old snapshot must not replace the record of a backup with newer data. That record
	// determines the base of the next incremental and the reported backup age.
	last := LastSuccessful(tx.World, t.Definition, t.Remote)
	hasOlderData := t.Taken != nil && last != nil && last.DataTime().After(*t.Taken)
	hasOlderData = hasOlderData && !clockskew.IsFuture(last.DataTime(), tx.Now)
	next := *t
	next.Phase, next.Ended, next.From = model.TransferDone, &tx.Now, nil
	tx.PutTransfer(&next)
	backingup.End(tx, &next)
	for _, o := range transfersOf(tx.World, t.Definition, t.Remote, t.Kind) {
		isLastSuccess := o.Problem == "" && t.Problem != ""
		hasNewerData := hasOlderData && o.ID == last.ID
		keep := isLastSuccess || hasNewerData || isRetriedSeparately(tx.World, o, t)
		if o.ID != t.ID && !o.Active() && !keep {
			tx.DeleteTransfer(o)
		}
	}
}

// isRetriedSeparately reports whether old is a failure of another schedule than that of t. Its schedule needs the
// record to retry it.
func isRetriedSeparately(w *model.World, old, t *model.Transfer) bool {
	s, scheduled := w.Schedules.Get(old.Schedule)
	isOtherSchedule := t.Schedule != "" && model.Key(t.Schedule) != model.Key(old.Schedule)
	isRetried := scheduled && s.RetryOnFail && old.Problem != ""
	return isRetried && isOtherSchedule
}

// FinishDelete ends a deletion. The reason describes what could not be deleted and is empty on success.
func FinishDelete(tx *model.Tx, t *model.Transfer, reason string) {
	if reason == "" {
		editDamage(tx, t.Remote, func(d model.Damage) bool { return slices.Contains(t.Objects, d.Backup+".meta") })
		tx.DeleteTransfer(t)
		backingup.End(tx, t)
		return
	}
	next := *t
	next.Problem = reason
	markDone(tx, &next)
}

// FinishUpload records that a backup is complete on its remote.
func FinishUpload(tx *model.Tx, t *model.Transfer, bytes int64) {
	next := *t
	next.Bytes, next.Problem = bytes, ""
	backingup.SetShippingStatus(tx, &next, "Success")
	markDone(tx, &next)
}

// FinishDownload records that all data of a restore is on its node, and creates replicas from it.
func FinishDownload(tx *model.Tx, t *model.Transfer, rep link.ShipReport) error {
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	if !ok || s.UUID != t.SnapshotUUID {
		backingup.Fail(tx, t, "its snapshot was deleted in the meantime", false)
		return nil
	}
	next := *s
	next.Nodes = slices.Clone(s.Nodes)
	for i := range next.Nodes {
		next.Nodes[i].Created, next.Nodes[i].Incoming = &tx.Now, false
	}
	tx.PutSnapshot(&next)
	backingup.SetShippingStatus(tx, t, "Success")
	updated := *t
	updated.Bytes = rep.TransferredKiB * 1024
	if t.DownloadOnly {
		if t.From != nil && t.From.Keep > 0 {
			deleteSnapshots(tx, expiredSnapshots(tx.World, t, backingup.TargetPropPrefix, t.From.Keep))
		}
		markDone(tx, &updated)
		return nil
	}
	d, ok := tx.Definitions.Get(t.Definition)
	if !ok || d.Deleting != nil {
		backingup.Fail(tx, t, "its resource definition was deleted in the meantime", false)
		return nil
	}
	if t.Replace && hasReplicas(tx.World, d.Name) {
		updated.Phase = model.TransferReplacing
		tx.PutTransfer(&updated)
		return nil
	}
	updated.Replace = false
	s, _ = tx.Snapshots.Get(t.Definition, t.Snapshot)
	if _, err := restoring.CreateReplicas(tx, restoring.Request{Snapshot: s, To: d}); err != nil {
		return err
	}
	updated.Phase = model.TransferRestoring
	tx.PutTransfer(&updated)
	return nil
}

// FinishRestores ends the restores whose replicas are complete, and deletes the snapshots that no later shipment
// can use.
func FinishRestores(tx *model.Tx) {
	isDownloading := map[string]bool{}
	for t := range tx.Transfers.All {
		if t.Batch != "" && backingup.IsDownloading(t) {
			isDownloading[t.Batch] = true
		}
	}
	for _, t := range allTransfers(tx.World) {
		if t.Phase != model.TransferRestoring {
			continue
		}
		if cause := replacementFailure(tx.World, t); cause != "" {
			backingup.Fail(tx, t, cause, false)
			continue
		}
		s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
		if ok {
			if isBeingRestored(tx.World, s) || rollback.IsSnapshotNeeded(tx.World, s) {
				continue
			}
			recordLineage(tx, s)
			releaseDownload(tx, t, s)
		}
		// Further replicas must not take the space that the other downloads need.
		if !isDownloading[t.Batch] {
			addReplicas(tx, t)
			markDone(tx, t)
		}
	}
}

// releaseDownload deletes the snapshot of a completed restore, unless it can be the base of a shipment.
func releaseDownload(tx *model.Tx, t *model.Transfer, s *model.SnapshotDefinition) {
	if s.Deleting != nil {
		return
	}
	if part, _ := s.OnNode(t.Node); t.From != nil && part.CopyOf != "" {
		keepAsBase(tx, s)
		return
	}
	snapshotting.Abort(tx, s)
}

// FailOrphaned fails the transfers that cannot complete because their snapshot, remote or node was deleted.
func FailOrphaned(tx *model.Tx) {
	for _, t := range allTransfers(tx.World) {
		if (t.Phase != model.TransferQueued && t.Phase != model.TransferRunning) || t.Kind == model.TransferDelete {
			continue
		}
		s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
		if t.Kind == model.TransferVerify {
			s, ok = &model.SnapshotDefinition{}, true // a verification needs no snapshot
		}
		_, hasRemote := tx.Remotes.Get(t.Remote)
		hasRemote = hasRemote || t.From != nil || t.Remote == model.LocalRemote
		_, hasNode := tx.Nodes.Get(t.Node)
		switch {
		case t.Node != "" && !hasNode:
			backingup.Fail(tx, t, "its node '"+t.Node+"' was deleted or declared lost", false)
		case !ok || s.UUID != t.SnapshotUUID || s.Deleting != nil:
			backingup.Fail(tx, t, "its snapshot was deleted", false)
		case t.Kind == model.TransferMove && !hasPart(s, t.PreferredNode):
			backingup.Fail(tx, t, "its snapshot is no longer on node '"+t.PreferredNode+"'", false)
		case !hasRemote:
			backingup.Fail(tx, t, "its remote was deleted", false)
		}
	}
}

func hasPart(s *model.SnapshotDefinition, node string) bool {
	n, ok := s.OnNode(node)
	return ok && isAvailable(n)
}

// AdvanceMove processes a node's report about the sender or the receiver of a move.
func AdvanceMove(tx *model.Tx, t *model.Transfer, rep link.ShipReport) {
	n, _ := tx.Nodes.Get(t.Node)
	switch {
	case t.From != nil && rep.Done:
		backingup.FinishMove(tx, t)
	case rep.Offer != nil && n != nil:
		from := &model.Sender{Addresses: rep.Offer.Addresses, Port: rep.Offer.Port,
			Fingerprint: rep.Offer.Fingerprint, Token: rep.Offer.Token}
		if len(from.Addresses) == 0 {
			from.Addresses = n.Addresses()
		}
		backingup.StartReceiver(tx, t, rep, from)
	}
}
