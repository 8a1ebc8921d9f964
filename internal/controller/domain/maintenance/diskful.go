package maintenance

import (
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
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
func AutoDiskful(tx *model.Tx, definition string) (out []string) {
	d, ok := tx.Definitions.Get(definition)
	if !ok || !NeedsAutoDiskful(tx.World, d) {
		return nil
	}
	for _, r := range replica.Replicas(tx.World, d.Name) {
		switch at, scheduled := diskDueAt(tx.World, d, r); {
		case scheduled && !tx.Now.Before(at):
			out = append(out, addDisk(tx, d, r)...)
		case r.Props[replica.KeyDiskfulBy] == replica.ByAutoDiskful:
			out = append(out, removeSurplus(tx, d, r)...)
		}
	}
	return out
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

func addDisk(tx *model.Tx, d *model.Definition, r *model.Resource) []string {
	one := v1.FlexInt(1)
	filter := v1.AutoSelectFilter{AdditionalPlaceCount: &one, NodeNameList: []string{r.Node}}
	if _, err := placement.Autoplace(tx, nil, d.Name, &filter, nil); err != nil {
		return nil
	}
	if updated, ok := tx.Resources.Get(d.Name, r.Node); ok {
		replica.SetProp(tx, updated, replica.KeyDiskfulBy, replica.ByAutoDiskful)
	}
	return []string{
		"adding a disk to resource '" + d.Name + "' on node '" + r.Node +
			"', which has been in use without a disk for longer than the auto-diskful time",
	}
}

// removeSurplus removes one surplus replica once an automatically added disk is UpToDate. It never removes a
// replica that a user created.
func removeSurplus(tx *model.Tx, d *model.Definition, r *model.Resource) []string {
	scope := tx.ExtendScopeToReplica(tx.Scope(d), r.Node, r.Props)
	if v, ok := prop.Get(keyCleanup, scope.AutoDiskfulOptions()...); ok &&
		!prop.IsTrue(v) {
		return nil
	}
	want := replica.DesiredCount(tx.World, d)
	if want == 0 || !replica.HasActiveDisk(r) || !replica.IsUpToDate(tx.World, r) {
		return nil
	}
	if replica.EventualDiskfulCount(tx.World, d.Name) <= want {
		return nil
	}
	for _, o := range removalCandidates(tx.World, d, r) {
		blocker, _ := replica.RemovalBlocker(tx.World, d.Name, o.Node)
		if blocker == "" && replica.OtherUpToDate(tx.World, d.Name, o.Node) != nil {
			replica.Delete(tx, o)
			return []string{"removing resource '" + d.Name + "' on node '" + o.Node + "': node '" + r.Node +
				"' is now UpToDate, and the place count is " +
				strconv.Itoa(want)}
		}
	}
	return nil
}

// removalCandidates returns the replicas that may be removed. Replicas that became diskful as a side effect
// of being used come first.
func removalCandidates(w *model.World, d *model.Definition, keep *model.Resource) []*model.Resource {
	var out []*model.Resource
	for _, o := range replica.Replicas(w, d.Name) {
		automatic := o.Node != keep.Node && retentionRank(o) < rankNeverRemove
		idle := !replica.IsInUse(w, o) && o.Props[replica.KeyMigrateFrom] == ""
		if automatic && replica.HasActiveDisk(o) && idle {
			out = append(out, o)
		}
	}
	slices.SortStableFunc(out, func(a, b *model.Resource) int { return retentionRank(a) - retentionRank(b) })
	return out
}

// Retention ranks. Replicas with a lower rank are removed first.
const (
	rankRemoveFirst = iota
	rankRemoveSecond
	rankNeverRemove // created by a user
)

// retentionRank ranks a replica by what made it diskful.
func retentionRank(r *model.Resource) int {
	switch r.Props[replica.KeyDiskfulBy] {
	case replica.ByAutoDiskful, replica.ByMakeAvailable:
		return rankRemoveFirst
	case replica.ByAutoPlacer:
		return rankRemoveSecond
	}
	return rankNeverRemove
}
