package redundancy

import (
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Property keys of auto-diskful, which adds a disk to a diskless replica that is in use.
const (
	keyAutoDiskful = "DrbdOptions/auto-diskful"
	keyCleanup     = "DrbdOptions/auto-diskful-allow-cleanup"
)

// AutoDiskful adds disks to the diskless replicas that have been in use long enough, and removes surplus
// replicas once such a disk is UpToDate. It returns log messages that describe its actions.
func AutoDiskful(tx *model.Tx, definition string) []string {
	d, ok := tx.Definitions.Get(definition)
	if !ok || !NeedsAutoDiskful(tx.World, d) {
		return nil
	}
	return Meet(tx, autoDiskfulNeeds(tx.World, d, tx.Now)).Log
}

func autoDiskfulNeeds(w *model.World, d *model.Definition, now time.Time) (needs []Need) {
	for _, r := range replica.Replicas(w, d.Name) {
		if at, scheduled := diskDueAt(w, d, r); scheduled && !now.Before(at) {
			needs = append(needs,
				Need{Reason: kindAutoDiskful, Resource: d.Name, Adds: true, Targets: []string{r.Node}})
		}
		if !causesSurplus(w, d, r) {
			continue
		}
		isKept := func(o *model.Resource) bool { return o.Node == r.Node || retentionRank(o) == rankRequested }
		if node := surplusNode(w, d, isKept); node != "" {
			needs = append(needs, Need{Reason: kindAutoDiskful, Resource: d.Name, From: node})
		}
	}
	return needs
}

// NeedsAutoDiskful reports whether AutoDiskful may have something to do, now or after some time.
func NeedsAutoDiskful(w *model.World, d *model.Definition) bool {
	if d.Deleting != nil || !replica.IsReplicated(d) {
		return false
	}
	return slices.ContainsFunc(replica.Replicas(w, d.Name), func(r *model.Resource) bool {
		_, scheduled := diskDueAt(w, d, r)
		wasAdded := r.Props[replica.KeyDiskfulBy] == replica.ByAutoDiskful
		return scheduled || (wasAdded && replica.EventualDiskfulCount(w, d.Name) > replica.DesiredCount(w, d))
	})
}

// diskDueAt returns when a diskless replica gets a disk if it stays in use.
func diskDueAt(w *model.World, d *model.Definition, r *model.Resource) (at time.Time, scheduled bool) {
	diskless := r.Diskless != model.Diskful && r.Toggle == model.ToggleNone
	active := r.Deleting == nil && !r.Inactive
	if !diskless || !active || replica.IsNodeVacating(w, r.Node) {
		return at, false
	}
	st, ok := w.ResourceStatus.Get(d.Name, r.Node)
	if !ok || st.InUseSince == nil || !replica.IsInUse(w, r) {
		return at, false
	}
	v, _ := prop.Get(keyAutoDiskful, w.ExtendScopeToReplica(w.Scope(d), r.Node, r.Props).AutoDiskfulOptions()...)
	minutes, err := strconv.Atoi(v)
	return st.InUseSince.Add(time.Duration(minutes) * time.Minute), err == nil && minutes > 0
}

// causesSurplus reports whether r is a complete automatic disk in exchange for which another disk is removed.
func causesSurplus(w *model.World, d *model.Definition, r *model.Resource) bool {
	if r.Props[replica.KeyDiskfulBy] != replica.ByAutoDiskful || !isComplete(w, r) {
		return false
	}
	cleansUp := prop.Bool(keyCleanup, true, w.ExtendScopeToReplica(w.Scope(d), r.Node, r.Props).AutoDiskfulOptions()...)
	want := replica.DesiredCount(w, d)
	return cleansUp && want > 0 && replica.EventualDiskfulCount(w, d.Name) > want
}
