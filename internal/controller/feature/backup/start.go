package backup

import (
	"cmp"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// StartQueued starts the queued transfers for which a node is available.
func StartQueued(tx *model.Tx, stalled Stalled) {
	for _, t := range Queue(tx.World) {
		if node, reason := pickNode(tx.World, t, stalled); reason == "" {
			next := *t
			next.Node, next.Phase, next.Started = node, model.TransferRunning, &tx.Now
			setBase(tx.World, &next)
			tx.PutTransfer(&next)
			warnIfSuspect(tx, &next)
			backingup.SetShippingStatus(tx, &next, "Shipping")
		}
	}
}

// Queue returns the transfers that are waiting for a node, in the order in which they were requested.
func Queue(w *model.World) []*model.Transfer {
	out := slices.DeleteFunc(allTransfers(w), func(t *model.Transfer) bool { return t.Phase != model.TransferQueued })
	slices.SortStableFunc(out, func(a, b *model.Transfer) int { return a.Requested.Compare(b.Requested) })
	return out
}

// pickNode returns the node that should run a backup now. If there is none, it returns the reason for
// waiting.
func pickNode(w *model.World, t *model.Transfer, stalled Stalled) (node, reason string) {
	if t.Kind == model.TransferRestore {
		return t.Node, nodeBusyReason(w, t.Node, t.Remote, stalled)
	}
	for _, o := range transfersOf(w, t.Definition, t.Remote, t.Kind) {
		if o.ID != t.ID && (o.Phase == model.TransferRunning || o.Phase == model.TransferCleaning) {
			return "", "an earlier backup of the resource is in progress"
		}
	}
	s, ok := w.Snapshots.Get(t.Definition, t.Snapshot)
	if !ok || s.UUID != t.SnapshotUUID {
		return "", "its snapshot was deleted"
	}
	if reason := remoteBusyReason(w, t.Remote); reason != "" {
		return "", reason
	}
	bestScore, onlyNode := -1, requiredNode(t, s)
	if onlyNode == "" {
		onlyNode = previousBackupNode(w, t, s)
	}
	reason = "no node has its snapshot"
	for _, n := range s.Nodes {
		excluded := onlyNode != "" && model.Key(n.Node) != model.Key(onlyNode)
		isAvoided := t.Kind == model.TransferBackup && snapshotting.IsAvoided(w, s, n)
		if !isAvailable(n) || excluded || isAvoided {
			continue
		}
		if busyReason := nodeBusyReason(w, n.Node, t.Remote, stalled); busyReason != "" {
			if bestScore < 0 {
				reason = busyReason
			}
			continue
		}
		isUnshippable := func(d model.SnapshotDevice) bool {
			p, ok := w.Pools.Get(n.Node, d.Pool)
			return !ok || !capability.Of(p.Kind).Has(capability.Shippable)
		}
		if slices.ContainsFunc(n.Devices, isUnshippable) {
			continue
		}
		// The preferred node ranks first, then the node with the fewest transfers. The offset keeps scores positive.
		score := 1000 - countRunningOnNode(w, n.Node)
		if st, ok := w.ResourceStatus.Get(t.Definition, n.Node); ok && st.InUse != nil && *st.InUse {
			score-- // avoid loading the node that uses the resource
		}
		if model.Key(n.Node) == model.Key(t.PreferredNode) {
			score += 1000
		}
		if score > bestScore {
			bestScore, node = score, n.Node
		}
	}
	if bestScore < 0 {
		return "", reason
	}
	return node, ""
}

// previousBackupNode returns the node that sent the previous backup. Only that node can send an incremental,
// so it is worth waiting for. The result is "" if any node may send the backup.
func previousBackupNode(w *model.World, t *model.Transfer, s *model.SnapshotDefinition) string {
	last := LastSuccessful(w, t.Definition, t.Remote)
	if last == nil || !t.Incremental {
		return ""
	}
	if t.PreferredNode != "" && model.Key(t.PreferredNode) != model.Key(last.Node) {
		return ""
	}
	n, onNode := s.OnNode(last.Node)
	if !onNode || !isAvailable(n) || snapshotting.IsAvoided(w, s, n) {
		return ""
	}
	if !w.Online(n.Node) || maxTransfersOnNode(w, n.Node) == 0 {
		return ""
	}
	return last.Node
}

// requiredNode returns the node that must send a snapshot, or "" if any node may. Without DRBD, the requested
// node is not just a preference, because the other nodes have different data.
func requiredNode(t *model.Transfer, s *model.SnapshotDefinition) string {
	unreplicated := func(n model.SnapshotNode) bool { return !model.HasLayer(n.Stack, v1.LayerTypeDrbd) }
	if t.Kind == model.TransferMove || slices.ContainsFunc(s.Nodes, unreplicated) {
		return t.PreferredNode
	}
	return ""
}

// setBase makes a backup an incremental of the previous backup, provided that the previous snapshot still
// exists and has the same volumes. A chain stays on one node, because replicas differ at the block level in
// their LUKS keys and DRBD metadata.
func setBase(w *model.World, t *model.Transfer) {
	if !t.Incremental || t.Kind != model.TransferBackup {
		return
	}
	last := LastSuccessful(w, t.Definition, t.Remote)
	if last == nil || model.Key(last.Node) != model.Key(t.Node) || last.SnapshotUUID == t.SnapshotUUID {
		return
	}
	if !sameDestination(last.To, t.To) || hasFailedVerification(w, last) {
		return
	}
	s, _ := w.Snapshots.Get(t.Definition, t.Snapshot)
	old, ok := w.Snapshots.Get(t.Definition, last.Snapshot)
	if !ok || old.UUID != last.SnapshotUUID || old.Deleting != nil {
		return
	}
	if snapshotting.Sequence(old) > snapshotting.Sequence(s) {
		return
	}
	n, onNode := old.OnNode(t.Node)
	current, _ := s.OnNode(t.Node)
	sameVolumes := slices.EqualFunc(old.Volumes, s.Volumes, func(a, b model.SnapshotVolume) bool {
		return a.Number == b.Number && a.SizeKiB == b.SizeKiB
	}) &&
		slices.EqualFunc(n.Devices, current.Devices, func(a, b model.SnapshotDevice) bool {
			return a.Number == b.Number && a.Source == b.Source && a.Pool == b.Pool
		})
	available := onNode && isAvailable(n) && n.Suspicion == ""
	if !available || !sameVolumes || w.SnapshotLost(old, n) {
		return
	}
	t.Base, t.BaseBackup, t.BaseSnapshot = last.ID, last.Backup, old.Name
}

// hasFailedVerification reports whether a verification or restore test has failed since a backup started, in
// which case its chain may be damaged.
func hasFailedVerification(w *model.World, last *model.Transfer) bool {
	checks := slices.Concat(transfersOf(w, last.Definition, last.Remote, model.TransferVerify),
		transfersOf(w, last.Definition, last.Remote, model.TransferRestoreTest))
	return slices.ContainsFunc(checks, func(t *model.Transfer) bool {
		failed := t.Problem != "" && !t.Aborted
		return failed && (t.Ended == nil || !t.Ended.Before(*cmp.Or(last.Started, &last.Requested)))
	})
}

// sameDestination reports whether two snapshots are stored in the same place, either in a bucket or on one
// node of another cluster. A LINSTOR cluster is always told to start from an empty volume.
func sameDestination(a, b *model.Destination) bool {
	if a == nil || b == nil {
		return a == b
	}
	sameTarget := model.Key(a.Node) == model.Key(b.Node) && model.Key(a.Definition) == model.Key(b.Definition)
	keepsSnapshots := a.DownloadOnly && b.DownloadOnly
	return a.Linstor == nil && sameTarget && keepsSnapshots
}

// LastSuccessful returns the successful backup with the newest data of a resource on a remote, or nil.
func LastSuccessful(w *model.World, definition, rem string) *model.Transfer {
	var out *model.Transfer
	for _, t := range transfersOf(w, definition, rem, model.TransferBackup) {
		succeeded := t.Phase == model.TransferDone && t.Problem == ""
		if succeeded && (out == nil || t.DataTime().After(out.DataTime())) {
			out = t
		}
	}
	return out
}

// formatTime formats a time as the API does.
func formatTime(at time.Time) string { return at.UTC().Format("20060102_150405") }

// isAvailable reports whether a snapshot has been created on a node and is not being deleted.
func isAvailable(n model.SnapshotNode) bool {
	return n.Created != nil && n.Deleting == nil
}
