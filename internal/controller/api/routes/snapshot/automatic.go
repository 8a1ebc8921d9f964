package snapshot

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Properties of automatic snapshots, on a resource definition, its group or the controller.
const (
	keyEvery  = "AutoSnapshot/RunEvery"
	keyPrefix = "AutoSnapshot/Prefix"
	keyNext   = "AutoSnapshot/NextAutoId"
	keyKeep   = "AutoSnapshot/Keep"

	defaultPrefix = "autoSnap"
	defaultKeep   = 10
)

// spans are the lengths of time of which the newest snapshot each is kept, by the property that
// says for how many of them.
func spans() map[string]time.Duration {
	return map[string]time.Duration{"AutoSnapshot/KeepHourly": time.Hour, "AutoSnapshot/KeepDaily": 24 * time.Hour, "AutoSnapshot/KeepWeekly": 7 * 24 * time.Hour}
}

// setting reads a number that the closest level counts of.
func setting(w *model.World, d *model.Definition, key string, missing int) int {
	text, ok := w.Prop(d, key)
	if !ok {
		return missing // without the cost of an error: this is asked of every definition
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return missing
	}
	return n
}

// automatics are the automatic snapshots of a definition that stay, oldest first.
func automatics(w *model.World, definition string) (out []*model.SnapshotDefinition) {
	for s := range w.Snapshots.Under(definition) {
		if s.Automatic != nil && s.Deleting == nil {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b *model.SnapshotDefinition) int { return a.Automatic.Compare(*b.Automatic) })
	return out
}

// Due are the resource definitions of which an automatic snapshot is due. The first one is due
// as soon as the user asks for them.
func Due(w *model.World, now time.Time) (out []string) {
	for d := range w.Definitions.All {
		every := setting(w, d, keyEvery, 0)
		if every <= 0 || d.Deleting != nil || d.Rollback != nil || len(d.Volumes) == 0 || !placed(w, d.Name) {
			continue
		}
		made := automatics(w, d.Name)
		if len(made) == 0 || !now.Before(made[len(made)-1].Automatic.Add(time.Duration(every)*time.Minute)) {
			out = append(out, d.Name)
		}
	}
	return out
}

func placed(w *model.World, definition string) bool {
	for r := range w.Resources.Under(definition) {
		if r.Created != nil && r.Diskless == model.Diskful && r.Deleting == nil {
			return true
		}
	}
	return false
}

// Automatic orders the automatic snapshot of a resource that is due, in a group of its own.
func Automatic(tx *model.Tx, definition, group string) error {
	d, err := resourcedefinition.Find(tx.World, definition)
	if err != nil {
		return err
	}
	prefix, ok := tx.Prop(d, keyPrefix)
	if !ok {
		prefix = defaultPrefix
	}
	id := setting(tx.World, d, keyNext, 0)
	wanted := fmt.Sprintf("%s%05d", prefix, id)
	if name.CheckSnapshot(wanted) != nil {
		wanted = fmt.Sprintf("%s%05d", defaultPrefix, id)
	}
	next := *d
	next.Props = replica.WithProp(d.Props, keyNext, strconv.Itoa(id+1))
	tx.PutDefinition(&next)
	free := snapshotting.FreeName(tx.World, d.Name, wanted)
	if _, _, err := Order(tx, v1.Snapshot{ResourceName: d.Name, Name: free}, group); err != nil {
		return err
	}
	s, _ := tx.Snapshots.Get(d.Name, free)
	due := *s
	now := tx.Now
	due.Automatic = &now
	tx.PutSnapshot(&due)
	return nil
}

// Missed notes why an automatic snapshot was not taken.
func Missed(tx *model.Tx, definition, why string) {
	d, ok := tx.Definitions.Get(definition)
	if !ok || d.AutoSnapshotFailure != nil {
		return
	}
	next := *d
	next.AutoSnapshotFailure = &model.AutoSnapshotFailure{Since: tx.Now, Reason: why}
	tx.PutDefinition(&next)
}

// Expired are the automatic snapshots of a definition that nobody wants to be kept: they are
// neither among the newest, nor the newest of an hour, a day or a week that counts.
func Expired(w *model.World, d *model.Definition, now time.Time) []*model.SnapshotDefinition {
	all := automatics(w, d.Name)
	keep := setting(w, d, keyKeep, defaultKeep)
	if keep <= 0 || len(all) <= keep {
		return nil
	}
	old := all[:len(all)-keep]
	wanted := map[string]bool{}
	for key, span := range spans() {
		first := now.Add(-time.Duration(setting(w, d, key, 0)) * span)
		newest := map[int64]string{}
		for _, s := range all {
			if s.Automatic.After(first) {
				newest[s.Automatic.UnixNano()/int64(span)] = s.Name
			}
		}
		for _, n := range newest {
			wanted[n] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(old), func(s *model.SnapshotDefinition) bool { return wanted[s.Name] })
}

// Taken notes that an automatic snapshot was taken, and deletes what has expired by it. What
// something needs stays until the next one was taken.
func Taken(tx *model.Tx, definition string) (deleted []string) {
	d, ok := tx.Definitions.Get(definition)
	if !ok {
		return nil
	}
	if d.AutoSnapshotFailure != nil {
		next := *d
		next.AutoSnapshotFailure = nil
		tx.PutDefinition(&next)
	}
	for _, s := range Expired(tx.World, d, tx.Now) {
		var nodes []string
		for _, n := range s.Nodes {
			nodes = append(nodes, n.Node)
		}
		if inUse(tx.World, s, nodes) == nil {
			snapshotting.Delete(tx, s, nodes...)
			deleted = append(deleted, s.Name)
		}
	}
	return deleted
}
