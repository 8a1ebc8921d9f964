package trash

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const reasonExpired = "expired"

// Purge has the nodes destroy the disks that e lists, if they are still in the trash. They may be a part of the stored
// entry. If no user has asked for that, reason says why, and is recorded as a finished operation.
func Purge(tx *model.Tx, e *model.TrashEntry, reason string) {
	current, ok := tx.Trash.Get(e.ID)
	if !ok {
		return
	}
	next := *current
	next.Disks, next.Purging = nil, slices.Clone(current.Purging)
	for _, k := range current.Disks {
		switch {
		case !isListed(e, k):
			next.Disks = append(next.Disks, k)
		case k.Stored:
			next.Purging = append(next.Purging, k)
		default:
			setEntry(tx, &k.Resource, "") // its deletion destroys it under either name
		}
	}
	if len(next.Disks) == len(current.Disks) {
		return
	}
	put(tx, &next)
	if reason != "" {
		recordPurge(tx, e, reason)
	}
}

func recordPurge(tx *model.Tx, e *model.TrashEntry, reason string) {
	name := e.Definition.Name
	tx.PutOperation(&model.Operation{ID: tx.NewUUID(), Kind: "trash-purge", Subject: name + " (" + reason + ")",
		Resources: []string{name}, Requester: tx.Actor, Scheduled: reason == reasonExpired, Rev: tx.Rev,
		Started: tx.Now, Ended: &tx.Now})
}

// onNode returns an entry reduced to its disk on a node.
func onNode(e *model.TrashEntry, node string) *model.TrashEntry {
	part := *e
	part.Disks = slices.DeleteFunc(slices.Clone(e.Disks), func(k model.TrashDisk) bool {
		return !strings.EqualFold(k.Node, node)
	})
	return &part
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

// entriesIn returns the entries that have storage in a pool, each reduced to the disk on that node.
func entriesIn(w *model.World, at model.Location) (out []*model.TrashEntry) {
	for e := range w.TrashIn(at) {
		out = append(out, onNode(e, at.Node))
	}
	return out
}

// PurgeIn purges the disks in a pool that is being given up. Their entries keep their other disks.
func PurgeIn(tx *model.Tx, at model.Location) {
	for _, e := range entriesIn(tx.World, at) {
		if len(e.Disks) > 0 {
			Purge(tx, e, at.String()+" was removed")
			tx.Note(v1.ApiCallRc{RetCode: v1.MaskInfo, ObjRefs: map[string]string{v1.RefPlanDetail: "purge"},
				Message: "Resource '" + e.Definition.Name + "' is purged from the trash on node '" + at.Node + "'."})
		}
	}
}

// PurgeOn purges the disks on a node that is being deleted.
func PurgeOn(tx *model.Tx, node string) {
	for _, p := range slices.Collect(tx.Pools.Under(node)) {
		PurgeIn(tx, p.Location())
	}
}

// AssumePurged simulates the completion of PurgeIn. The transaction must not be committed.
func AssumePurged(tx *model.Tx, pools []model.Location) {
	for _, at := range pools {
		PurgeIn(tx, at)
		for _, e := range entriesIn(tx.World, at) {
			leavePool(tx, e.ID, at)
		}
	}
}

// OccupiedError is wrapped by the error of a change that gives up pools whose trash must be purged first.
type OccupiedError struct{ Pools []model.Location }

// Error describes the obstacle.
func (*OccupiedError) Error() string { return "the trash has not been purged" }

// Vacate prepares for pools to be given up. It fails with an OccupiedError while their node can still purge something.
func Vacate(tx *model.Tx, pools ...model.Location) error {
	for _, at := range pools {
		ForgetUnreachable(tx, at)
		for e := range tx.TrashIn(at) {
			return apierror.New(v1.FailInUse, "Storage pool '%s' on node '%s' is in use.", at.Pool, at.Node).
				Because("the node has not purged resource '%s' from the trash yet", e.Definition.Name).
				Fix("Repeat the command.").Wrap(&OccupiedError{pools})
		}
	}
	return nil
}

// ForgetUnreachable removes the records of the disks in a pool that is being given up, if the node cannot destroy
// them. Their storage would be listed as orphans if it returned.
func ForgetUnreachable(tx *model.Tx, at model.Location) {
	causes := map[string]string{}
	for e, k := range tx.TrashIn(at) {
		causes[e.ID] = purgeObstacle(tx.World, k, at.Pool)
	}
	for _, e := range entriesIn(tx.World, at) {
		if cause := causes[e.ID]; cause != "" {
			Purge(tx, e, "") // the parts in other pools are of no use alone
			leavePool(tx, e.ID, at)
			noteLoss(tx, e, cause)
		}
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

// purgeObstacle returns why a node cannot destroy the storage of a disk in a pool now, or "".
func purgeObstacle(w *model.World, k *model.TrashDisk, pool string) string {
	p, exists := w.Pools.Get(k.Node, pool)
	switch {
	case !exists:
		return "its storage pool no longer exists"
	case !isReachable(w, p.Location()):
		return "storage pool " + p.Location().String() + " is offline or unusable"
	}
	return k.Problems[model.Key(pool)]
}

// PurgeObstacle returns why a node cannot destroy a disk now, or "".
func PurgeObstacle(w *model.World, k *model.TrashDisk) (cause string) {
	for _, pool := range slices.Sorted(maps.Keys(k.UsedKiB)) {
		cause = cmp.Or(cause, purgeObstacle(w, k, pool))
	}
	return cause
}

// IsPurgingOn reports whether a node is working on the destruction of a disk.
func IsPurgingOn(w *model.World, node string) bool {
	for e := range w.Trash.All {
		for i := range e.Purging {
			if k := &e.Purging[i]; strings.EqualFold(k.Node, node) && PurgeObstacle(w, k) == "" {
				return true
			}
		}
	}
	return false
}

// PurgeExpired purges the entries that have expired at the given time, and returns log messages.
func PurgeExpired(tx *model.Tx, now time.Time) (log []string) {
	for _, e := range slices.Collect(tx.Trash.All) {
		if len(e.Disks) > 0 && !now.Before(e.Expires) {
			Purge(tx, e, reasonExpired)
			log = append(log, "purged resource '"+e.Definition.Name+"' from the trash: its retention has ended")
		}
	}
	return log
}
