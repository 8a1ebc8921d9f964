package trash

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Keep puts a resource into the trash if the transaction has started to delete its last disks and a retention is
// set. It tells the user the result with tx.Note.
func Keep(tx *model.Tx, resource string) {
	before := tx.Base()
	d, ok := before.Definitions.Get(resource)
	if !ok || d.Deleting != nil {
		return
	}
	hours := protection.TrashRetentionHours(before, d)
	if hours <= 0 {
		return
	}
	disks := lastDisks(tx, d)
	if len(disks) == 0 {
		return
	}
	if cause := obstacle(before, disks); cause != "" {
		tx.Note(notKeptNotice(d.Name, cause))
		return
	}
	e := newEntry(before, d, disks)
	e.ID, e.Deleted, e.Expires = tx.NewUUID(), tx.Now, tx.Now.Add(time.Duration(hours)*time.Hour)
	if t, ok := tx.TargetOf(d.Name); ok && t.Deleting != nil {
		e.Target = t
	}
	tx.PutTrash(e)
	for _, r := range disks {
		setEntry(tx, r, e.ID)
	}
	// Only the nodes know their current usage, so they get the chance to keep the data in any case.
	if slices.ContainsFunc(disks, func(r *model.Resource) bool { return hasHeadroom(before, r) }) {
		tx.Note(keptNotice(e))
	} else {
		tx.Note(unlikelyNotice(e))
	}
}

func unlikelyNotice(e *model.TrashEntry) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: "its storage pool is nearly full",
		Message: "The trash is not expected to keep the data of resource '" + e.Definition.Name + "'."}
}

func keptNotice(e *model.TrashEntry) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.MaskInfo, Details: "See 'holdfast trash list'.",
		Message: fmt.Sprintf("The data of resource '%s' goes to the trash for %.0f h, unless its space is needed.",
			e.Definition.Name, e.Expires.Sub(e.Deleted).Hours())}
}

func notKeptNotice(resource, cause string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: cause,
		Message: "The data of resource '" + resource + "' is not kept in the trash."}
}

// CorrectNotice replaces the notice of Keep in a response if the nodes have not kept all data of the new entry e.
func CorrectNotice(w *model.World, e *model.TrashEntry, rcs []v1.ApiCallRc) {
	i := slices.IndexFunc(rcs, func(rc v1.ApiCallRc) bool {
		return rc.Message == keptNotice(e).Message || rc.Message == unlikelyNotice(e).Message
	})
	now, ok := w.Trash.Get(e.ID)
	if !ok {
		now = &model.TrashEntry{}
	}
	var lost []string
	for _, k := range e.Disks {
		hasSameData := func(o model.TrashDisk) bool { return !k.RanAlone && (o.UpToDate || !k.UpToDate) }
		isReplicated := k.DRBD != nil && slices.ContainsFunc(now.Disks, hasSameData)
		if !isListed(now, k) && !isReplicated {
			lost = append(lost, k.Node)
		}
	}
	if i >= 0 && len(lost) > 0 {
		rcs[i] = notKeptNotice(e.Definition.Name, "on "+describe.NodeNames(lost)+
			", the storage pool is nearly full, the data exceeds the budget of the trash, or a volume was missing")
	}
}

// lastDisks returns the previous state of the disks whose deletion starts with tx, or nil if a disk remains.
func lastDisks(tx *model.Tx, d *model.Definition) (out []*model.Resource) {
	hasData := slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Deleting == nil })
	for r := range tx.Resources.Under(d.Name) {
		old, existed := tx.Base().Resources.Get(d.Name, r.Node)
		switch {
		case r.Diskless != model.Diskful || !existed || !hasData: // holds no data
		case r.Deleting == nil && r.DRBD != nil: // without DRBD, every disk has data of its own
			return nil
		case r.Deleting == nil || r.Trash != "" || membership.IsLeaving(old): // not removed by this change
		case old.Created != nil && !old.IsCopying():
			out = append(out, old)
		}
	}
	return out
}

// obstacle returns why disks cannot be kept, or "".
func obstacle(w *model.World, disks []*model.Resource) string {
	for _, r := range disks {
		if model.HasLayer(r.Stack, v1.LayerTypeNvme) {
			return "it has an NVMe layer"
		}
		if slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.TakeOver }) {
			return "its adoption is not complete"
		}
		hasSnapshots := slices.ContainsFunc(slices.Collect(w.UserSnapshots(r.Definition)),
			func(s *model.SnapshotDefinition) bool { _, ok := s.OnNode(r.Node); return ok })
		for pool := range usedKiB(w, r) {
			p, ok := w.Pools.Get(r.Node, pool)
			switch {
			case !ok || p.SharedSpace != "" || !capability.Of(p.Kind).Has(capability.Renamable):
				return "its storage pool is shared, or cannot rename volumes"
			case hasSnapshots && capability.Of(p.Kind).Has(capability.SnapshotsBlockDeletion):
				return "its snapshots depend on the name of its volumes"
			}
		}
	}
	if !slices.ContainsFunc(disks, func(r *model.Resource) bool { return !isOversized(w, r) }) {
		return "it occupies more of its storage pool than " + prop.KeyTrashMaxPercent + " allows"
	}
	return ""
}

func newEntry(w *model.World, d *model.Definition, disks []*model.Resource) *model.TrashEntry {
	e := &model.TrashEntry{Definition: *d, Peers: slices.Clone(d.DRBD.FormerPeers)}
	if g, ok := w.Groups.Get(d.Group); ok {
		e.GroupUUID = g.UUID
	}
	e.Definition.Volumes = slices.DeleteFunc(slices.Clone(d.Volumes), func(vd model.VolumeDefinition) bool {
		return vd.Deleting != nil
	})
	e.SharesBlocks = d.Clone != nil || len(slices.Collect(w.UserSnapshots(d.Name))) > 0
	for c := range w.ResourceConns.Under(d.Name) {
		e.Connections = append(e.Connections, *c)
	}
	for r := range w.Resources.Under(d.Name) {
		isSame := func(f model.FormerPeer) bool { return f.NodeID == r.DRBD.NodeID }
		if r.DRBD != nil && !slices.ContainsFunc(e.Peers, isSame) {
			e.Peers = append(e.Peers, model.FormerPeer{NodeID: r.DRBD.NodeID, HadDisk: true})
		}
	}
	for _, r := range disks {
		k := model.TrashDisk{Resource: *r, UsedKiB: usedKiB(w, r)}
		k.IsBehind = !r.RanAlone && len(membership.LoneDisks(w, d.Name)) > 0
		k.UpToDate = r.DRBD == nil || (replica.IsUpToDate(w, r) && !k.IsBehind)
		k.Volumes = slices.DeleteFunc(slices.Clone(r.Volumes), func(v model.Volume) bool {
			_, isKept := e.Definition.Volume(v.Number)
			return !isKept
		})
		e.Disks = append(e.Disks, k)
		if k.DRBD == nil {
			e.Unreplicated = append(e.Unreplicated, k.Node)
		}
		isRestored := slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.From != nil })
		e.SharesBlocks = e.SharesBlocks || isRestored
	}
	return e
}

// usedKiB returns the reported space of a replica by the key of the pool.
func usedKiB(w *model.World, r *model.Resource) map[string]int64 {
	out := map[string]int64{}
	st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
	for _, v := range r.Volumes {
		vs, _ := st.Volume(v.Number)
		for _, part := range append([]model.VolumePart{{Pool: v.Pool}}, v.Parts...) {
			var kib int64
			for _, l := range vs.Layers {
				if l.Layer == v1.LayerTypeStorage && l.Suffix == part.Suffix {
					kib = l.AllocatedKiB
				}
			}
			out[model.Key(part.Pool)] += kib
		}
	}
	return out
}

// setEntry sets the entry that keeps the storage of a replica, if the replica still exists.
func setEntry(tx *model.Tx, r *model.Resource, id string) {
	if current, ok := tx.Resources.Get(r.Definition, r.Node); ok && current.UUID == r.UUID {
		next := *current
		next.Trash = id
		tx.PutResource(&next)
	}
}

// Confirm records what a node has done with the storage of a replica that it has reported as deleted.
func Confirm(tx *model.Tx, r *model.Resource, st *model.ResourceStatus) {
	e, ok := tx.Trash.Get(r.Trash)
	if !ok {
		return
	}
	i := slices.IndexFunc(e.Disks, func(k model.TrashDisk) bool { return k.UUID == r.UUID })
	if i < 0 {
		return
	}
	next := *e
	next.Disks = slices.Clone(e.Disks)
	k := &next.Disks[i]
	isComplete, hasStorage := true, false
	for _, v := range k.Volumes {
		vs, _ := st.Volume(v.Number)
		hasStorage = hasStorage || vs.Trashed || len(v.Parts) > 0
		switch {
		case vs.Trashed: // confirmed
		case v.Created || k.Deleting != nil:
			isComplete = false
		default:
			k.Absent = append(k.Absent, v.Number)
		}
	}
	// The count keeps a late report about this deletion from being taken for a deletion after a restore.
	k.Stored, k.DeletionCount = true, r.DeletionCount
	next.Definition.Scrubs = renumbered(e.Definition.Scrubs, &e.Disks[i].Resource, &k.Resource)
	tx.PutTrash(&next)
	reason := "node " + r.Node + " could not keep it"
	switch {
	case !hasStorage:
		forget(tx, onNode(&next, r.Node))
		recordPurge(tx, e, reason)
	case !isComplete:
		Purge(tx, onNode(&next, r.Node), reason)
	}
	for _, pool := range slices.Sorted(maps.Keys(k.UsedKiB)) {
		if p, ok := tx.Pools.Get(r.Node, pool); ok {
			enforceBudget(tx, p)
		}
	}
}

// renumbered makes the result of the last scrub apply to a disk whose ID has changed although its data has not.
func renumbered(s *model.Scrubs, before, after *model.Resource) *model.Scrubs {
	if s == nil {
		return nil
	}
	next := *s
	next.LastDisks = slices.Clone(s.LastDisks)
	for _, v := range before.Volumes {
		if i := slices.Index(next.LastDisks, before.DiskID(v)); i >= 0 {
			next.LastDisks[i] = after.DiskID(v)
		}
	}
	return &next
}

// Reconcile is the rule that takes disks out of the trash if their deletion was canceled or their node is removed.
func Reconcile(tx *model.Tx) {
	if tx.Trash.Len() == 0 {
		return
	}
	for _, name := range tx.Touched().Definitions {
		warnOfBlankDisk(tx, name)
		for old := range tx.Base().Resources.Under(name) {
			e, isKept := tx.Trash.Get(old.Trash)
			r, exists := tx.Resources.Get(name, old.Node)
			if isPending := exists && r.Deleting != nil; isKept && !isPending {
				dropDisks(tx, e, func(k model.TrashDisk) bool { return k.UUID == old.UUID && !k.Stored })
			}
		}
	}
	isRemoved := func(node string) bool { _, exists := tx.Nodes.Get(node); return !exists }
	if slices.ContainsFunc(tx.Touched().DirectNodes, isRemoved) {
		for _, e := range slices.Collect(tx.Trash.All) {
			isLost := func(k model.TrashDisk) bool { return isRemoved(k.Node) }
			dropDisks(tx, e, isLost)
			if slices.ContainsFunc(e.Disks, isLost) {
				noteLoss(tx, e, "its node was removed")
			}
		}
	}
}

// dropDisks removes disks from the record of an entry, and the entry with its last disk.
func dropDisks(tx *model.Tx, e *model.TrashEntry, isDropped func(model.TrashDisk) bool) {
	next := *e
	next.Disks = slices.DeleteFunc(slices.Clone(e.Disks), isDropped)
	next.Purging = slices.DeleteFunc(slices.Clone(e.Purging), isDropped)
	if len(next.Disks) < len(e.Disks) || len(next.Purging) < len(e.Purging) {
		put(tx, &next)
	}
}

// put stores an entry, or deletes it if it has no storage left.
func put(tx *model.Tx, e *model.TrashEntry) {
	if len(e.Disks)+len(e.Purging) == 0 {
		tx.DeleteTrash(e.ID)
		return
	}
	tx.PutTrash(e)
}

// OldestFirst returns the entries that have disks to restore.
func OldestFirst(w *model.World) []*model.TrashEntry {
	all := slices.SortedStableFunc(w.Trash.All,
		func(a, b *model.TrashEntry) int { return a.Deleted.Compare(b.Deleted) })
	return slices.DeleteFunc(all, func(e *model.TrashEntry) bool { return len(e.Disks) == 0 })
}

// Find returns the entry with an ID, or the only entry of a resource.
func Find(w *model.World, idOrName string) (*model.TrashEntry, error) {
	if e, ok := w.Trash.Get(idOrName); ok && len(e.Disks) > 0 {
		return e, nil
	}
	found := slices.DeleteFunc(OldestFirst(w), func(e *model.TrashEntry) bool {
		return !strings.EqualFold(e.Definition.Name, idOrName)
	})
	switch len(found) {
	case 0:
		return nil, apierror.New(v1.FailNotFoundResourceDefinition, "'%s' is not in the trash.", idOrName).
			Because("no entry has that ID or resource name").
			Fix("See 'trash list'. 'operation list' shows what was purged automatically, and why.")
	case 1:
		return found[0], nil
	}
	const maxListed = 20
	var candidates []string
	for _, e := range slices.Backward(found[max(len(found)-maxListed, 0):]) {
		candidates = append(candidates, fmt.Sprintf("%s: deleted %s, resource group '%s', resource UUID %s",
			e.ID, e.Deleted.UTC().Format(time.RFC3339), e.Definition.Group, e.Definition.UUID))
	}
	return nil, apierror.New(v1.FailInvalidRequest, "'%s' is ambiguous.", idOrName).
		Because("the trash has %d resources with that name", len(found)).
		Detail("%s", strings.Join(candidates, "\n")).Fix("Use the ID of an entry. 'trash list' shows all of them.")
}

// NodesOf returns the nodes on which entries have storage, possibly with duplicates.
func NodesOf(w *model.World, ids ...string) (nodes []string) {
	for _, id := range ids {
		if e, ok := w.Trash.Get(id); ok {
			for k := range e.AllDisks {
				nodes = append(nodes, k.Node)
			}
		}
	}
	return nodes
}
