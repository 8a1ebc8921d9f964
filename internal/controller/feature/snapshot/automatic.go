package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/clockskew"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Properties for automatic snapshots. They can be set on a resource definition, its resource group or the
// controller.
const (
	keyIntervalMinutes = "AutoSnapshot/RunEvery"
	keyPrefix          = "AutoSnapshot/Prefix"
	keyNextID          = "AutoSnapshot/NextAutoId"
	keyKeep            = "AutoSnapshot/Keep"

	defaultPrefix = "autoSnap"
	defaultKeep   = 10
)

// retentionPeriods maps each retention property to its period. The property sets the number of
// periods for which the newest snapshot is kept.
func retentionPeriods() map[string]snapshotting.Period {
	return map[string]snapshotting.Period{
		"AutoSnapshot/KeepHourly": snapshotting.Hour,
		"AutoSnapshot/KeepDaily":  snapshotting.Day,
		"AutoSnapshot/KeepWeekly": snapshotting.Week,
	}
}

// intProp returns an integer property from the most specific level that sets it, or fallback.
func intProp(w *model.World, d *model.Definition, key string, fallback int) int {
	text, ok := w.Prop(d, key)
	if !ok {
		return fallback // avoid allocating a parse error for every definition
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return fallback
	}
	return n
}

// automaticSnapshots returns the automatic snapshots of a resource definition that are not being deleted,
// oldest first.
func automaticSnapshots(w *model.World, definition string) (out []*model.SnapshotDefinition) {
	for s := range w.Snapshots.Under(definition) {
		if s.ScheduledAt != nil && s.Deleting == nil {
			out = append(out, s)
		}
	}
	// The times are out of order if the clock was changed.
	slices.SortFunc(out, func(a, b *model.SnapshotDefinition) int {
		return cmp.Or(cmp.Compare(snapshotting.Sequence(a), snapshotting.Sequence(b)),
			a.ScheduledAt.Compare(*b.ScheduledAt))
	})
	return out
}

// NextAutomatic returns when the next automatic snapshot of a resource is due, if it takes any. The first
// snapshot is due as soon as automatic snapshots are enabled, and so is the first after the clock was set back.
func NextAutomatic(w *model.World, d *model.Definition, now time.Time) (at time.Time, enabled bool) {
	intervalMinutes := intProp(w, d, keyIntervalMinutes, 0)
	ready := d.Deleting == nil && d.Rollback == nil && len(d.Volumes) > 0
	if intervalMinutes <= 0 || !ready || !hasDiskful(w, d.Name) {
		return at, false
	}
	if t, ok := w.TargetOf(d.Name); ok && t.Deleting != nil {
		return at, false // a snapshot would block the deletion
	}
	if existing := automaticSnapshots(w, d.Name); len(existing) > 0 {
		if last := *existing[len(existing)-1].ScheduledAt; !clockskew.IsFuture(last, now) {
			at = last.Add(time.Duration(intervalMinutes) * time.Minute)
		}
	}
	return at, true
}

func hasDiskful(w *model.World, definition string) bool {
	for r := range w.Resources.Under(definition) {
		if r.Created != nil && r.Diskless == model.Diskful && r.Deleting == nil {
			return true
		}
	}
	return false
}

// RequestAutomatic starts the operation with ID group, which takes the next automatic snapshot of a resource.
func RequestAutomatic(tx *model.Tx, definition, group string) error {
	d, err := apicall.FindDefinition(tx.World, definition)
	if err != nil {
		return err
	}
	prefix, ok := tx.Prop(d, keyPrefix)
	if !ok {
		prefix = defaultPrefix
	}
	id := intProp(tx.World, d, keyNextID, 0)
	preferred := fmt.Sprintf("%s%05d", prefix, id)
	if name.CheckSnapshot(preferred) != nil {
		preferred = fmt.Sprintf("%s%05d", defaultPrefix, id)
	}
	next := *d
	next.Props = replica.WithProp(d.Props, keyNextID, strconv.Itoa(id+1))
	tx.PutDefinition(&next)
	freeName := snapshotting.FreeName(tx.World, d.Name, preferred)
	if _, _, err := Request(tx, v1.Snapshot{ResourceName: d.Name, Name: freeName}, group); err != nil {
		return err
	}
	s, _ := tx.Snapshots.Get(d.Name, freeName)
	marked := *s
	now := tx.Now
	marked.ScheduledAt = &now
	tx.PutSnapshot(&marked)
	snapshotting.Start(tx, group, v1.Snapshot{ResourceName: d.Name, Name: freeName})
	return nil
}

// RecordMissed records why an automatic snapshot was not taken.
func RecordMissed(tx *model.Tx, definition, reason string) {
	d, ok := tx.Definitions.Get(definition)
	if !ok || d.AutoSnapshotFailure != nil {
		return
	}
	next := *d
	next.AutoSnapshotFailure = &model.AutoSnapshotFailure{Since: tx.Now, Reason: reason}
	tx.PutDefinition(&next)
}

// ExpiredAutomatic returns the automatic snapshots of a resource definition that no retention setting keeps.
// They are neither among the newest snapshots nor the newest of a retained hour, day or week in the zone.
func ExpiredAutomatic(w *model.World, d *model.Definition, zone *time.Location) []*model.SnapshotDefinition {
	all := automaticSnapshots(w, d.Name)
	keep := intProp(w, d, keyKeep, defaultKeep)
	if keep <= 0 || len(all) <= keep {
		return nil
	}
	old := all[:len(all)-keep]
	retained := map[string]bool{}
	interval := time.Duration(intProp(w, d, keyIntervalMinutes, 0)) * time.Minute
	var times []time.Time
	for _, s := range all {
		times = append(times, s.ScheduledAt.In(zone))
	}
	for key, period := range retentionPeriods() {
		for _, i := range snapshotting.Retained(times, intProp(w, d, key, 0), period, interval) {
			retained[all[i].Name] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(old), func(s *model.SnapshotDefinition) bool { return retained[s.Name] })
}

// RecordTaken records that an automatic snapshot was taken and deletes the snapshots that have expired as a
// result. An expired snapshot that is in use or protected is kept until the next snapshot is taken.
func RecordTaken(tx *model.Tx, definition string) (deleted []string) {
	d, ok := tx.Definitions.Get(definition)
	if !ok {
		return nil
	}
	if d.AutoSnapshotFailure != nil {
		next := *d
		next.AutoSnapshotFailure = nil
		tx.PutDefinition(&next)
	}
	for _, s := range ExpiredAutomatic(tx.World, d, tx.Now.Location()) {
		var nodes []string
		for _, n := range s.Nodes {
			nodes = append(nodes, n.Node)
		}
		if !snapshotting.OutlastsRetention(tx.World, s) && checkDeletable(tx.World, s, nodes) == nil {
			snapshotting.Delete(tx, s, nodes...)
			deleted = append(deleted, s.Name)
		}
	}
	return deleted
}
