// Package rules derives the consequences of a change: it removes objects that are no longer needed and
// records facts that were observed for the first time. A rule is pure, examines only what the change has
// touched, and writes nothing if it has nothing to do. The engine repeats the rules until none of them writes
// anything.
package rules

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/all"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/gateway"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/redundancy"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/lifecycle"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// All returns all rules. They run until none of them has anything to write. Their order reduces the number of
// rounds and affects the notes for the user, but not the resulting state.
func All() []engine.Rule {
	return slices.Concat([]engine.Rule{
		forEach("skip failed disks", affectedLiveDRBDDefinitions, skipFailedDisks),
		forEach("arbitrate between two Primaries", affectedDRBDDefinitions, arbitratePrimaries),
		forEach("isolate former Primaries", affectedDRBDDefinitions, reviewTakeovers),
		forEach("track unseen writes", affectedLiveDRBDDefinitions, trackUnseenWrites),
		forEach("decide membership", affectedDRBDDefinitions, decideMembership),
	}, workflowRules(), []engine.Rule{
		forEach("track the lone disk", affectedLiveDRBDDefinitions, trackLoneDisk),
		forEach("resume activations", affectedLiveDRBDDefinitions, resumeActivations),
		forEach("mark unreliable peers", affectedLiveDRBDDefinitions, markUnreliablePeers),
		forEach("reconcile the tiebreaker", tiebreakerDefinitions, reconcileTiebreaker),
		forEach("withhold votes in tied zones", affectedLiveDRBDDefinitions, withholdVotes),
		forEach("reconcile the quorum option", affectedLiveDRBDDefinitions, reconcileQuorum),
		forEach("track the quorum setting", affectedLiveDRBDDefinitions, trackQuorumSetting),
		forEach("choose the verify algorithm", affectedLiveDRBDDefinitions, chooseVerifyAlg),
		forEach("adjust options to the storage", affectedLiveDRBDDefinitions, adjustStorageOptions),
		forEach("review day-0 bitmaps", affectedLiveDRBDDefinitions, drbdalloc.ReviewDay0Bitmaps),
		forEach("adopt volume identities", touchedDefinitions, adoptIdentities),
		forEach("record the names of NVMe initiators", touchedDefinitions, recordHostNQNs),
		forEach("stop devices before their deletion", touchedOrOnChangedNode, stopBeforeDeletion),
		forEach("restore the replica count", touchedLiveDefinitions, redundancy.RestoreCount),
		forEach("export kept volumes again", touchedDefinitions, gateway.RestoreExports),
		forEach("record creation", touchedDefinitions, recordCreation),
		forEach("compare new encrypted volumes", touchedDefinitions, compareBlankVolumes),
		forEach("remove deleted replicas", touchedOrOnChangedNode, reapResources),
		forEach("forget former peers", touchedDefinitions, forgetPeers),
		forEach("retire ports", touchedDefinitions, retirePorts),
		forEach("reset volumes without data", touchedLiveDefinitions, lifecycle.ResetLostVolumes),
		forEach("record the loss of the last disk", touchedLiveDefinitions, recordDataLoss),
		forEach("remove deleted volumes", touchedDefinitions, reapVolumes),
		forEach("remove deleted definitions", touchedDefinitions, reapDefinition),
		{Name: "prepare the nodes for TLS", Apply: netoptions.RecordUseOfTLS},
		{Name: "remove deleted nodes", Apply: reapNodes},
		{Name: "reconcile the trash", Apply: trash.Reconcile},
		{Name: "reconcile encryption keys", Apply: reconcileKeys},
		{Name: "encrypt CHAP passwords", Apply: encryptTargetPasswords},
	})
}

// workflowRules returns the rules that advance the multi-phase workflows.
func workflowRules() []engine.Rule {
	var out []engine.Rule
	for _, f := range all.Workflows() {
		switch {
		case f.Advance == nil: // the feature has no workflow
		case f.DependsOnOnline:
			out = append(out, forEach(f.Name, touchedOrOnChangedNode, f.Advance))
		default:
			out = append(out, forEach(f.Name, touchedDefinitions, f.Advance))
		}
	}
	return out
}

// forEach returns a rule that calls apply for each definition that selector returns.
func forEach(
	name string, selector func(*model.Tx) []*model.Definition, apply func(*model.Tx, *model.Definition),
) engine.Rule {
	return engine.Rule{Name: name, Apply: func(tx *model.Tx) {
		for _, d := range selector(tx) {
			apply(tx, d)
		}
	}}
}

// replicas returns the replicas of a definition. The caller may modify tx while it iterates over the result.
func replicas(tx *model.Tx, definition string) []*model.Resource {
	// A definition usually has two or three replicas, and most rules call this function.
	return tx.Resources.AppendUnder(make([]*model.Resource, 0, 4), definition)
}

// recordCreation records when a replica was first reported ready and which of its volumes have been seen.
// This ends the grants to create or take over those volumes.
func recordCreation(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.Deleting != nil {
			recordDeletion(tx, r)
			continue
		}
		if !isCreationUnrecorded(r) {
			continue
		}
		// A report about an earlier replica with the same name says nothing about the current replica.
		if st, ok := replica.CurrentStatus(tx.World, r); ok && st.Progress == model.ProgressReady {
			recordReady(tx, r, st)
		}
	}
}

// isCreationUnrecorded reports whether any part of a replica's creation has yet to be recorded.
func isCreationUnrecorded(r *model.Resource) bool {
	return r.Created == nil || slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
		return !v.Created || v.TakeOver
	})
}

func recordReady(tx *model.Tx, r *model.Resource, st *model.ResourceStatus) {
	next := *r
	changed := false
	// Without the grant, a reported device is not the replica's own volume: a diskless replica that is
	// waiting for its disk reports the DRBD device that its peers serve.
	granted := desired.MayCreateVolumes(r)
	for i, v := range r.Volumes {
		vs, ok := st.Volume(v.Number)
		recorded := v.Created && !v.TakeOver
		exists := ok && vs.UsableKiB != 0 && isMetadataReady(r, &vs)
		// The cache set is identified only when the layers are brought up.
		unidentified := v.TakeOver && r.Inactive && model.HasLayer(r.Stack, v1.LayerTypeBcache)
		exists = exists && !v.IsCopying() && !unidentified
		if !granted || recorded || !exists {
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

// isMetadataReady reports whether a replica's DRBD metadata is on its disk, if it needs any. A reported size
// does not prove that: without metadata, for example while SkipDisk is set, the replica reports the DRBD
// device that its peers serve.
func isMetadataReady(r *model.Resource, vs *model.VolumeStatus) bool {
	if r.DRBD == nil || membership.IsDiskless(r) {
		return true
	}
	return vs.DRBD != nil && vs.DRBD.MetaReady
}

// recordDeletion counts a newly requested deletion and renews the grant to create the replica's volumes. If
// the deletion is canceled, the satellite may have to recreate volumes that it has already destroyed.
//
// A deletion that is deferred after it has begun counts as well. Otherwise, once it resumes, a late report about
// the first attempt would remove the record of a replica that the satellite has recreated in the meantime. So does the
// end of a deferral: if the deletion is canceled later, a report from before must not confirm the destroyed volumes.
func recordDeletion(tx *model.Tx, r *model.Resource) {
	if r.Stopping {
		return // the node has no grant yet
	}
	deletions := 1
	if old, ok := tx.Base().Resources.Get(r.Definition, r.Node); ok && old.UUID == r.UUID {
		hasChangedPhase := membership.IsDeletionDeferred(r) != membership.IsDeletionDeferred(old) || old.Stopping
		if old.Deleting != nil && !hasChangedPhase {
			return
		}
		deletions = old.DeletionCount + 1
	}
	if r.DeletionCount == deletions && !slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return v.Created }) {
		return
	}
	next := *r
	next.DeletionCount = deletions
	next.Volumes = slices.Clone(r.Volumes)
	for i := range next.Volumes {
		next.Volumes[i].Created = false
	}
	tx.PutResource(&next)
}

// reapResources removes the replicas whose satellite has reported them as deleted.
func reapResources(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.Deleting == nil {
			continue
		}
		// A node's first report precedes its coming online. Without this replica, quorum would be turned off before the
		// node can get the tiebreaker.
		if !tx.Online(r.Node) && replica.DepartingVoter(tx.World, d.Name) == r.Node {
			continue
		}
		if st, ok := replica.CurrentStatus(tx.World, r); ok && st.Progress == model.ProgressDeleted {
			trash.Confirm(tx, r, st)
			tx.DeleteResource(r.Definition, r.Node)
		}
	}
}

// reapVolumes removes the deleted volume definitions that no replica holds anymore.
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
		st, ok := replica.CurrentStatus(tx.World, r)
		if !ok {
			return
		}
		if v, ok := st.Volume(number); !ok || !v.Deleted {
			return
		}
	}
	for _, r := range rs {
		next := *r
		next.Volumes = slices.DeleteFunc(slices.Clone(r.Volumes), func(v model.Volume) bool {
			return v.Number == number
		})
		if len(next.Volumes) != len(r.Volumes) {
			tx.PutResource(&next)
		}
	}
	d, _ := tx.Definitions.Get(definition)
	next := *d
	next.Volumes = slices.DeleteFunc(slices.Clone(d.Volumes), func(v model.VolumeDefinition) bool {
		return v.Number == number
	})
	tx.PutDefinition(&next)
}

// reapDefinition removes a definition that is being deleted and has no replicas or snapshots left.
func reapDefinition(tx *model.Tx, d *model.Definition) {
	deleted := d.Deleting != nil && d.Rollback == nil
	if deleted && len(replicas(tx, d.Name)) == 0 && !hasSnapshots(tx, d.Name) {
		tx.DeleteDefinition(d.Name)
	}
}

func hasSnapshots(tx *model.Tx, definition string) bool {
	for range tx.Snapshots.Under(definition) {
		return true
	}
	return false
}

// reapNodes removes the nodes that are being deleted and have no replicas or snapshots left.
func reapNodes(tx *model.Tx) {
	withTrash := trash.NodesOf(tx.Base(), tx.Touched().Trash...)
	for _, name := range slices.AppendSeq(withTrash, maps.Values(tx.Touched().Nodes)) {
		n, ok := tx.Nodes.Get(name)
		if !ok || n.Deleting == nil || trash.IsPurgingOn(tx.World, name) {
			continue
		}
		empty := true
		for range tx.ResourcesOn(name) {
			empty = false
			break
		}
		if empty && len(snapshotting.OnNode(tx.World, name)) == 0 {
			tx.DeleteNode(name)
		}
	}
}
