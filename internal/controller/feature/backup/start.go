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
		onlyNode = baseNode(w, t, s)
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

// baseNode returns the node that has the base of a backup. Only that node can send an incremental, so it is worth
// waiting for. The result is "" if any node may send the backup.
func baseNode(w *model.World, t *model.Transfer, s *model.SnapshotDefinition) string {
	node := ""
	if t.To != nil {
		_, part := proposedBase(w, t, s, t.PreferredNode)
		node = part.Node
	} else if last := LastSuccessful(w, t.Definition, t.Remote); last != nil && t.Incremental {
		node = last.Node
	}
	if t.PreferredNode != "" && model.Key(t.PreferredNode) != model.Key(node) {
		return ""
	}
	n, onNode := s.OnNode(node)
	if !onNode || !isAvailable(n) || snapshotting.IsAvoided(w, s, n) {
		return ""
	}
	if !w.Online(n.Node) || maxTransfersOnNode(w, n.Node) == 0 {
		return ""
	}
	return node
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

// setBase makes a backup an incremental of the previous backup, or of a snapshot that another cluster has too.
func setBase(w *model.World, t *model.Transfer) {
	if !t.Incremental || t.Kind != model.TransferBackup {
		return
	}
	s, _ := w.Snapshots.Get(t.Definition, t.Snapshot)
	last := LastSuccessful(w, t.Definition, t.Remote)
	if t.To != nil {
		if old, part := proposedBase(w, t, s, t.Node); old != nil {
			t.Base, t.BaseBackup, t.BaseSnapshot = part.ContentID(), t.Definition+"_"+old.Name, old.Name
		}
		return
	}
	if last == nil || model.Key(last.Node) != model.Key(t.Node) || last.SnapshotUUID == t.SnapshotUUID {
		return
	}
	if last.To != nil || hasFailedVerification(w, last) {
		return
	}
	old, ok := w.Snapshots.Get(t.Definition, last.Snapshot)
	isOlder := ok && old.UUID == last.SnapshotUUID && snapshotting.Sequence(old) <= snapshotting.Sequence(s)
	if isOlder && canBeBase(w, old, s, t.Node) {
		t.Base, t.BaseBackup, t.BaseSnapshot = last.ID, last.Backup, old.Name
	}
}

// canBeBase reports whether a node can send the changes from old to s. A chain stays on one node, because replicas
// differ at the block level in their LUKS keys and DRBD metadata.
func canBeBase(w *model.World, old, s *model.SnapshotDefinition, node string) bool {
	base, hasBase := old.OnNode(node)
	current, _ := s.OnNode(node)
	sameVolumes := slices.EqualFunc(old.Volumes, s.Volumes, func(a, b model.SnapshotVolume) bool {
		return a.Number == b.Number && a.SizeKiB == b.SizeKiB
	})
	sameDevices := slices.EqualFunc(base.Devices, current.Devices, func(a, b model.SnapshotDevice) bool {
		// A snapshot from another cluster is of another volume; FitsBase compares the sizes.
		isReceived := base.CopyOf != "" && a.Backup != nil
		return a.Number == b.Number && a.Pool == b.Pool && (a.Source == b.Source || isReceived)
	})
	return hasBase && isIntact(w, old, base) && sameVolumes && sameDevices
}

// isIntact reports whether the part of a snapshot exists, stays, and is not suspected to have wrong data.
func isIntact(w *model.World, s *model.SnapshotDefinition, n model.SnapshotNode) bool {
	return s.Deleting == nil && isAvailable(n) && n.Suspicion == "" && !w.SnapshotLost(s, n)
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
