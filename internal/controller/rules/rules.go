// Package rules holds what follows from a change: what has become unnecessary is
// removed, what was observed for the first time is written down. A rule is pure, looks only at
// what the change has touched, and writes nothing where it has nothing to do: the engine
// repeats the rules until that is so for all of them.
package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	flows "github.com/holdfast-storage/holdfast/internal/controller/workflow/all"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/initialsync"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// All is the list of rules. They run until none of them has anything to write; their order
// saves rounds, and decides about notes for the user, not about what comes out.
func All() []engine.Rule {
	return slices.Concat([]engine.Rule{
		each("skip failed disks", replicated, skipFailedDisks),
		each("decide who may meet whom", affected, decideMembership),
	}, phases(), []engine.Rule{
		each("keep a tiebreaker", replicated, keepTiebreaker),
		each("keep the quorum", replicated, keepQuorum),
		each("choose the verify algorithm", replicated, chooseVerify),
		each("fit options to the storage", replicated, fitStorage),
		each("take identities over", touched, takeIdentities),
		each("record what was created", touched, recordCreation),
		each("remove replicas that are gone", touched, reapResources),
		each("forget former peers", touched, forgetPeers),
		each("forget data that is gone", staying, initialsync.Forget),
		each("record the loss of the last disk", staying, recordDataLoss),
		each("remove volumes that are gone", touched, reapVolumes),
		each("remove definitions that are gone", touched, reapDefinition),
		{Name: "remove nodes that are empty", Apply: reapNodes},
		{Name: "make and forget keys", Apply: tendKeys},
	})
}

// phases are the rules that take the steps of changes in phases.
func phases() []engine.Rule {
	var out []engine.Rule
	for _, f := range flows.Flows() {
		switch {
		case f.Advance == nil:
		case f.Online:
			out = append(out, each(f.Name, concerned, f.Advance))
		default:
			out = append(out, each(f.Name, touched, f.Advance))
		}
	}
	return out
}

// each makes a rule of what is to be done for each definition of a selection.
func each(name string, of func(*model.Tx) []*model.Definition, apply func(*model.Tx, *model.Definition)) engine.Rule {
	return engine.Rule{Name: name, Apply: func(tx *model.Tx) {
		for _, d := range of(tx) {
			apply(tx, d)
		}
	}}
}

// replicas lists the replicas of a definition; the tx may change while the caller
// walks over the list.
func replicas(tx *model.Tx, definition string) []*model.Resource {
	// Mostly there are two or three, and most rules ask for them.
	return tx.Resources.AppendUnder(make([]*model.Resource, 0, 4), definition)
}

// recordCreation notes when a replica was first reported ready, and which of its
// volumes have been seen: the grants to make them, or to take them over, end with that.
func recordCreation(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.Deleting != nil {
			beginDeletion(tx, r)
			continue
		}
		if !unrecorded(r) {
			continue
		}
		// A report about an earlier replica of that name says nothing of the present replica.
		if st, ok := replica.Reported(tx.World, r); ok && st.Progress == model.ProgressReady {
			recordReady(tx, r, st)
		}
	}
}

// unrecorded tells whether anything about the making of a replica is still to be noted.
func unrecorded(r *model.Resource) bool {
	return r.Created == nil || slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return !v.Created || v.TakeOver })
}

func recordReady(tx *model.Tx, r *model.Resource, st *model.ResourceStatus) {
	next := *r
	changed := false
	// Where no grant was given, what is seen is not what was granted: a diskless replica
	// that waits for its disk shows the device of its peers.
	granted := desired.MayMake(r)
	for i, v := range r.Volumes {
		vs, ok := st.Volume(v.Number)
		if !granted || v.Created && !v.TakeOver || !ok || vs.UsableKiB == 0 || !metaReady(r, &vs) {
			continue
		}
		if !changed {
			next.Volumes = slices.Clone(r.Volumes)
		}
		next.Volumes[i].Created, next.Volumes[i].TakeOver, next.Volumes[i].From, changed = true, false, nil, true
	}
	if r.Created == nil {
		now := tx.Now
		next.Created, changed = &now, true
	}
	if changed {
		tx.PutResource(&next)
	}
}

// metaReady tells whether DRBD's metadata is on the disk of a replica, if it needs any:
// without it, as while its disk is skipped, it shows the device of its peers.
func metaReady(r *model.Resource, vs *model.VolumeStatus) bool {
	return r.DRBD == nil || membership.Diskless(r) || vs.DRBD != nil && vs.DRBD.MetaReady
}

// beginDeletion counts a deletion that was just ordered, and gives the replica the
// grant to make its volumes again: nobody knows how much is gone when the deletion
// is taken back.
func beginDeletion(tx *model.Tx, r *model.Resource) {
	deletions := 1
	if old, ok := tx.Base().Resources.Get(r.Definition, r.Node); ok && old.UUID == r.UUID {
		if old.Deleting != nil {
			return
		}
		deletions = old.Deletions + 1
	}
	if r.Deletions == deletions && !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.Created }) {
		return
	}
	next := *r
	next.Deletions = deletions
	next.Volumes = slices.Clone(r.Volumes)
	for i := range next.Volumes {
		next.Volumes[i].Created = false
	}
	tx.PutResource(&next)
}

// reapResources removes replicas whose satellite has reported them gone.
func reapResources(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.Deleting == nil {
			continue
		}
		if st, ok := replica.Reported(tx.World, r); ok && st.Progress == model.ProgressGone {
			tx.DeleteResource(r.Definition, r.Node)
		}
	}
}

// reapVolumes removes volume definitions that no replica holds any more.
func reapVolumes(tx *model.Tx, d *model.Definition) {
	for _, vd := range d.Volumes {
		if vd.Deleting != nil {
			reapVolume(tx, d.Name, vd.Number)
		}
	}
}

func reapVolume(tx *model.Tx, definition string, number int) {
	rs := replicas(tx, definition)
	for _, r := range rs {
		if _, has := r.Volume(number); !has {
			continue
		}
		st, ok := replica.Reported(tx.World, r)
		if !ok {
			return
		}
		if v, ok := st.Volume(number); !ok || !v.Gone {
			return
		}
	}
	for _, r := range rs {
		next := *r
		next.Volumes = slices.DeleteFunc(slices.Clone(r.Volumes), func(v model.Volume) bool { return v.Number == number })
		if len(next.Volumes) != len(r.Volumes) {
			tx.PutResource(&next)
		}
	}
	d, _ := tx.Definitions.Get(definition)
	next := *d
	next.Volumes = slices.DeleteFunc(slices.Clone(d.Volumes), func(v model.VolumeDefinition) bool { return v.Number == number })
	tx.PutDefinition(&next)
}

// reapDefinition removes a definition that is being deleted and has nothing left.
func reapDefinition(tx *model.Tx, d *model.Definition) {
	if d.Deleting != nil && d.Rollback == nil && len(replicas(tx, d.Name)) == 0 && !hasSnapshots(tx, d.Name) {
		tx.DeleteDefinition(d.Name)
	}
}

func hasSnapshots(tx *model.Tx, definition string) bool {
	for range tx.Snapshots.Under(definition) {
		return true
	}
	return false
}

// reapNodes removes nodes that are being deleted and hold nothing any more.
func reapNodes(tx *model.Tx) {
	for _, name := range tx.Touched().Nodes {
		n, ok := tx.Nodes.Get(name)
		if !ok || n.Deleting == nil {
			continue
		}
		empty := true
		for range tx.ResourcesOn(name) {
			empty = false
			break
		}
		if empty && len(snapshotting.On(tx.World, name)) == 0 {
			tx.DeleteNode(name)
		}
	}
}
