package trash

import (
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/definition"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// pressurePercent is the usage of a thin pool's data or metadata space at which its trash is purged.
const pressurePercent = 85

const reasonExpired = "expired"

// Purge destroys the disks that e lists, if they are still in the trash. They may be a part of the stored entry.
// If no user has asked for that, reason says why, and is recorded as a finished operation.
func Purge(tx *model.Tx, e *model.TrashEntry, reason string) {
	current, ok := tx.Trash.Get(e.ID)
	if !ok {
		return
	}
	if name := e.Definition.Name; reason != "" {
		tx.PutOperation(&model.Operation{ID: tx.NewUUID(), Kind: "trash-purge", Subject: name + " (" + reason + ")",
			Resources: []string{name}, Requester: tx.Actor, Scheduled: reason == reasonExpired, Rev: tx.Rev,
			Started: tx.Now, Ended: &tx.Now})
	}
	for _, k := range current.Disks {
		if isListed(e, k) {
			destroy(tx, current, k)
		}
	}
	forget(tx, e)
}

// forget removes the records of the disks that e lists.
func forget(tx *model.Tx, e *model.TrashEntry) {
	if current, ok := tx.Trash.Get(e.ID); ok {
		dropDisks(tx, current, func(k model.TrashDisk) bool { return isListed(e, k) })
	}
}

func isListed(e *model.TrashEntry, k model.TrashDisk) bool {
	return slices.ContainsFunc(e.Disks, func(o model.TrashDisk) bool { return o.UUID == k.UUID })
}

// In returns the entries that have a disk in a pool, each reduced to that disk.
func In(w *model.World, at model.Location) (out []*model.TrashEntry) {
	for e, k := range w.TrashIn(at) {
		part := *e
		part.Disks = []model.TrashDisk{*k}
		out = append(out, &part)
	}
	return out
}

// ForgetUnreachable removes the records of the disks in a pool that is being given up, if the node cannot destroy
// them. Their storage would be listed as orphans if it returned.
func ForgetUnreachable(tx *model.Tx, at model.Location) {
	if isReachable(tx.World, at) {
		return
	}
	for _, e := range In(tx.World, at) {
		forget(tx, e)
		noteLoss(tx, e, "storage pool "+at.String()+" is offline or unusable")
	}
}

func noteLoss(tx *model.Tx, e *model.TrashEntry, cause string) {
	tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, Cause: cause,
		Message: "The trash has lost a replica of resource '" + e.Definition.Name + "'."})
}

func isReachable(w *model.World, at model.Location) bool {
	st, ok := w.PoolStatus.Get(at.Node, at.Pool)
	isBroken := ok && st.Problem != nil && !st.IsFull()
	return w.Online(at.Node) && !isBroken
}

// MakeRoom purges the entries that keep an automatic repair from succeeding. It does nothing until earlier purges have
// taken effect. The caller retries later.
func MakeRoom(tx *model.Tx, repair func(*model.Tx) error) {
	needed := InTheWay(tx, repair)
	if len(needed) == 0 {
		return
	}
	for r := range tx.Resources.All {
		if link.IsTrashName(r.Definition) && isDestroying(tx.World, r) {
			return
		}
	}
	for _, e := range needed {
		Purge(tx, e, "a repair needed its space")
	}
}

// PurgeOn destroys the disks on a node that is being deleted. Their entries keep their other disks.
func PurgeOn(tx *model.Tx, node string) {
	isOnNode := func(k model.TrashDisk) bool { return k.Node == node }
	for _, e := range slices.Collect(tx.Trash.All) {
		if i := slices.IndexFunc(e.Disks, isOnNode); i >= 0 {
			destroy(tx, e, e.Disks[i])
			dropDisks(tx, e, isOnNode)
			tx.Note(v1.ApiCallRc{RetCode: v1.MaskInfo,
				Message: "The node's replica of resource '" + e.Definition.Name + "' is purged from the trash."})
		}
	}
}

// destroy turns a stored disk into a resource that is being deleted, so that the usual grants, ownership checks,
// retries and alerts apply.
func destroy(tx *model.Tx, e *model.TrashEntry, k model.TrashDisk) {
	if !k.Stored {
		setEntry(tx, &k.Resource, "")
		return
	}
	name, stack := link.TrashName(k.UUID), []v1.LayerType{v1.LayerTypeStorage}
	definition.EnsureDefaultGroup(tx)
	d := &model.Definition{Name: name, UUID: tx.NewUUID(), Group: model.DefaultGroup, Stack: stack, Deleting: &tx.Now}
	r := &model.Resource{Definition: name, Node: k.Node, UUID: tx.NewUUID(), Stack: stack, Deleting: &tx.Now}
	for _, v := range k.Volumes {
		vd, _ := e.Definition.Volume(v.Number)
		d.Volumes = append(d.Volumes,
			model.VolumeDefinition{Number: v.Number, UUID: tx.NewUUID(), SizeKiB: vd.SizeKiB, Minor: -1})
		r.Volumes = append(r.Volumes, model.Volume{Number: v.Number, UUID: v.UUID, Pool: v.Pool, Parts: v.Parts})
	}
	if _, isImported := tx.Definitions.Get(name); !isImported {
		tx.PutDefinition(d)
		tx.PutResource(r)
	}
}

// IsBeingPurged reports whether an online node is still destroying the storage of a purged entry.
func IsBeingPurged(w *model.World, e *model.TrashEntry) bool {
	return slices.ContainsFunc(e.Disks, func(k model.TrashDisk) bool {
		r, exists := w.Resources.Get(link.TrashName(k.UUID), k.Node)
		return exists && isDestroying(w, r)
	})
}

func isDestroying(w *model.World, r *model.Resource) bool {
	st, reported := w.ResourceStatus.Get(r.Definition, r.Node)
	hasFailed := reported && st.Progress == model.ProgressFailed
	return r.Deleting != nil && w.Online(r.Node) && !hasFailed
}

// PurgeExpired purges the entries that have expired at the given time, and returns log messages.
func PurgeExpired(tx *model.Tx, now time.Time) (log []string) {
	for _, e := range slices.Collect(tx.Trash.All) {
		if !now.Before(e.Expires) {
			Purge(tx, e, reasonExpired)
			log = append(log, "purged resource '"+e.Definition.Name+"' from the trash: its retention has ended")
		}
	}
	return log
}

// PurgeUnderPressure purges the oldest entry in each thin pool that is nearly full, and returns log messages. It
// waits for the effect of earlier purges, because blocks may be shared with snapshots and clones.
func PurgeUnderPressure(tx *model.Tx) (log []string) {
	for _, p := range slices.Collect(tx.Pools.All) {
		if !isNearlyFull(tx.World, p) {
			continue
		}
		var oldest *model.TrashEntry
		for e, k := range tx.TrashIn(p.Location()) {
			if isOlder := oldest == nil || e.Deleted.Before(oldest.Deleted); isOlder && k.Stored {
				oldest = e
			}
		}
		isPurge := func(r *model.Resource) bool { return link.IsTrashName(r.Definition) && isDestroying(tx.World, r) }
		if oldest != nil && !slices.ContainsFunc(slices.Collect(tx.ResourcesIn(p.Node, p.Name)), isPurge) {
			Purge(tx, oldest, p.Location().String()+" was nearly full")
			log = append(log, fmt.Sprintf("purged resource '%s' from the trash: storage pool %s is nearly full",
				oldest.Definition.Name, p.Location()))
		}
	}
	return log
}

func isNearlyFull(w *model.World, p *model.Pool) bool {
	st, ok := w.PoolStatus.Get(p.Node, p.Name)
	if !ok || !p.Thin() || !w.Online(p.Node) {
		return false
	}
	if !st.Known || st.TotalKiB <= 0 {
		return st.IsFull()
	}
	return max(100-100*float64(st.FreeKiB)/float64(st.TotalKiB), st.MetaPercent) >= pressurePercent
}

// maxMinimized bounds the search of InTheWay. A change that needs more entries gets all older entries.
const maxMinimized = 64

// InTheWay returns the entries that must be purged for a change to succeed: as old as possible, and none that it
// can do without. The result is empty if the change succeeds anyway, or if no purge helps. tx is not changed.
func InTheWay(tx *model.Tx, change func(*model.Tx) error) (needed []*model.TrashEntry) {
	succeedsWithout := func(more []*model.TrashEntry) bool {
		purged := tx.Trial()
		AssumePurged(purged, slices.Concat(needed, more))
		return change(purged.Trial()) == nil
	}
	candidates := OldestFirst(tx.World)
	if len(candidates) == 0 || !succeedsWithout(candidates) {
		return nil
	}
	for {
		// The last entry of the shortest sufficient prefix is indispensable.
		n := sort.Search(len(candidates), func(n int) bool { return succeedsWithout(candidates[:n]) })
		if n == 0 || len(needed) == maxMinimized {
			return append(needed, candidates[:n]...)
		}
		needed, candidates = append(needed, candidates[n-1]), candidates[:n-1]
	}
}

// AssumePurged simulates the state after a purge. The transaction must not be committed.
func AssumePurged(tx *model.Tx, entries []*model.TrashEntry) {
	for _, e := range entries {
		forget(tx, e)
		for _, k := range e.Disks {
			for pool, kib := range k.UsedKiB {
				p, exists := tx.Pools.Get(k.Node, pool)
				freesNothing := exists && p.Thin() && e.SharesBlocks
				isFreed := k.Stored && tx.Online(k.Node) && !freesNothing
				if st, ok := tx.PoolStatus.Get(k.Node, pool); ok && isFreed {
					freed := *st
					freed.FreeKiB = min(st.FreeKiB+kib, st.TotalKiB)
					tx.SetPoolStatus(&freed)
				}
			}
		}
	}
}
