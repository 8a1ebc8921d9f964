package backup

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Begin starts those transfers for which a node is free.
func Begin(tx *model.Tx) {
	for _, t := range Queue(tx.World) {
		if node, why := place(tx.World, t); why == "" {
			next := *t
			next.Node, next.Phase, next.Started = node, model.TransferRunning, &tx.Now
			base(tx.World, &next)
			tx.PutTransfer(&next)
			mark(tx, &next, "Shipping")
		}
	}
}

// Queue are the transfers that wait for a node, in the order in which they were asked for.
func Queue(w *model.World) []*model.Transfer {
	out := slices.DeleteFunc(all(w), func(t *model.Transfer) bool { return t.Phase != model.TransferQueued })
	slices.SortStableFunc(out, func(a, b *model.Transfer) int { return a.Requested.Compare(b.Requested) })
	return out
}

// place finds the node that works on a backup now; why tells what it waits for.
func place(w *model.World, t *model.Transfer) (node, why string) {
	for _, o := range of(w, t.Definition, t.Remote, t.Kind) {
		if o.ID != t.ID && (o.Phase == model.TransferRunning || o.Phase == model.TransferCleaning) {
			return "", "an earlier backup of the resource is under way"
		}
	}
	s, ok := w.Snapshots.Get(t.Definition, t.Snapshot)
	if !ok || s.UUID != t.SnapshotUUID {
		return "", "its snapshot is gone"
	}
	if why := remoteBusy(w, t.Remote); why != "" {
		return "", why
	}
	best, only := -1, own(t, s)
	if only == "" {
		only = chainNode(w, t, s)
	}
	why = "no node has its snapshot"
	for _, n := range s.Nodes {
		if n.Created == nil || n.Deleting != nil || only != "" && model.Key(n.Node) != model.Key(only) {
			continue
		}
		if not := busy(w, n.Node); not != "" {
			if best < 0 {
				why = not
			}
			continue
		}
		if able := slices.IndexFunc(n.Devices, func(d model.SnapshotDevice) bool {
			p, ok := w.Pools.Get(n.Node, d.Pool)
			return !ok || !capability.Of(p.Kind).Has(capability.Shippable)
		}); able >= 0 {
			continue
		}
		score := 1000 - moving(w, n.Node)
		if st, ok := w.ResourceStatus.Get(t.Definition, n.Node); ok && st.InUse != nil && *st.InUse {
			score-- // whoever uses the resource has enough to do there
		}
		if model.Key(n.Node) == model.Key(t.PreferredNode) {
			score += 1000
		}
		if score > best {
			best, node = score, n.Node
		}
	}
	if best < 0 {
		return "", why
	}
	return node, ""
}

// chainNode is the node that can send a backup incrementally, and is worth waiting for; empty where
// any node will do.
func chainNode(w *model.World, t *model.Transfer, s *model.SnapshotDefinition) string {
	last := Last(w, t.Definition, t.Remote)
	if last == nil || !t.Incremental || t.PreferredNode != "" && model.Key(t.PreferredNode) != model.Key(last.Node) {
		return ""
	}
	if n, here := s.On(last.Node); !here || n.Created == nil || n.Deleting != nil || !w.Online(n.Node) || limitOn(w, n.Node) == 0 {
		return ""
	}
	return last.Node
}

// own returns the node that has to send a snapshot; it is empty if any node may. Without DRBD the
// wanted node is not just a preference, because the other nodes have different data.
func own(t *model.Transfer, s *model.SnapshotDefinition) string {
	unreplicated := func(n model.SnapshotNode) bool { return !model.HasLayer(n.Stack, v1.LayerTypeDrbd) }
	if slices.ContainsFunc(s.Nodes, unreplicated) {
		return t.PreferredNode
	}
	return ""
}

// base lets a backup rest on the last one, if its snapshot is still there and has the same
// volumes. A chain stays on one node: replicas differ in their blocks, by the keys of LUKS and the
// metadata of DRBD.
func base(w *model.World, t *model.Transfer) {
	if !t.Incremental || t.Kind != model.TransferBackup {
		return
	}
	last := Last(w, t.Definition, t.Remote)
	if last == nil || model.Key(last.Node) != model.Key(t.Node) || last.SnapshotUUID == t.SnapshotUUID || !sameDestination(last.To, t.To) || doubted(w, last) {
		return
	}
	s, _ := w.Snapshots.Get(t.Definition, t.Snapshot)
	old, ok := w.Snapshots.Get(t.Definition, last.Snapshot)
	if !ok || old.UUID != last.SnapshotUUID || old.Deleting != nil || sequence(old) > sequence(s) {
		return
	}
	n, here := old.On(t.Node)
	now, _ := s.On(t.Node)
	same := slices.EqualFunc(old.Volumes, s.Volumes, func(a, b model.SnapshotVolume) bool { return a.Number == b.Number && a.SizeKiB == b.SizeKiB }) &&
		slices.EqualFunc(n.Devices, now.Devices, func(a, b model.SnapshotDevice) bool {
			return a.Number == b.Number && a.Source == b.Source && a.Pool == b.Pool
		})
	if !here || n.Created == nil || n.Deleting != nil || !same || w.SnapshotLost(old, n) {
		return
	}
	t.Base, t.BaseBackup, t.BaseSnapshot = last.ID, last.Backup, old.Name
}

// doubted tells whether a check has failed since a backup began: its chain may be damaged.
func doubted(w *model.World, last *model.Transfer) bool {
	checks := slices.Concat(of(w, last.Definition, last.Remote, model.TransferVerify), of(w, last.Definition, last.Remote, model.TransferRestoreTest))
	return slices.ContainsFunc(checks, func(t *model.Transfer) bool {
		return t.Problem != "" && !t.Aborted && (t.Ended == nil || !t.Ended.Before(*cmp.Or(last.Started, &last.Requested)))
	})
}

// sameDestination tells whether another cluster keeps both of two snapshots in one place, or a
// bucket does. LINSTOR is told to start from an empty volume each time.
func sameDestination(a, b *model.Destination) bool {
	if a == nil || b == nil {
		return a == b
	}
	return a.Linstor == nil && model.Key(a.Node) == model.Key(b.Node) && a.DownloadOnly && b.DownloadOnly && model.Key(a.Definition) == model.Key(b.Definition)
}

// Last returns the good backup with the newest data of a resource at a remote; nil for none.
func Last(w *model.World, definition, rem string) *model.Transfer {
	var out *model.Transfer
	for _, t := range of(w, definition, rem, model.TransferBackup) {
		if t.Phase == model.TransferDone && t.Problem == "" && (out == nil || t.DataTime().After(out.DataTime())) {
			out = t
		}
	}
	return out
}

// mark notes at the snapshot how its backup stands, where clients look for it.
func mark(tx *model.Tx, t *model.Transfer, status string) {
	if t.Kind != model.TransferBackup && t.Kind != model.TransferRestore {
		return
	}
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	if !ok || s.UUID != t.SnapshotUUID || s.Deleting != nil {
		return
	}
	prefix := sourceProps(t.Remote)
	if t.Kind == model.TransferRestore {
		prefix = targetProps
	}
	next := *s
	next.Props = map[string]string{}
	for k, v := range s.Props {
		next.Props[k] = v
	}
	next.Props[prefix+"ShippingStatus"] = status
	if t.Kind == model.TransferBackup {
		next.Props[prefix+"BackupTargetRemote"] = t.Remote
		next.Props[prefix+"BackupStartTimestamp"] = strconv.FormatInt(t.Requested.UnixMilli(), 10)
		next.Props[prefix+"SrcNode"] = t.Node
	}
	if t.Schedule != "" {
		next.Props[prefix+keySchedule] = t.Schedule
	}
	if t.BaseSnapshot != "" {
		next.Props[prefix+keyBase] = t.BaseSnapshot
	}
	tx.PutSnapshot(&next)
}

// stamp is a time as the API has it.
func stamp(at time.Time) string { return at.UTC().Format("20060102_150405") }
