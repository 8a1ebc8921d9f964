package recovery

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A restored database cannot tell which of its objects are outdated: an import changes its revision, and a damaged
// database has gaps. The records describe what the nodes run, so they replace whatever differs from them.

func isSafeMode(w *model.World) bool { return w.ControllerStatus().SafeModeReason != "" }

// isBeingAdopted reports whether the database was converted from LINSTOR and has never controlled a node. Any records
// are then left over from an adoption that was reverted.
func isBeingAdopted(w *model.World) bool {
	found := false
	for r := range w.Resources.All {
		for _, v := range r.Volumes {
			if r.Diskless == model.Diskful && r.BorrowedSharedSpace == "" && !v.TakeOver {
				return false
			}
			found = found || v.TakeOver
		}
	}
	return found && w.Lineage() == 0
}

func (m *merge) hasOwnRecords(a Answer) bool { return hasOwnRecords(m.before, a) }

// hasOwnRecords reports whether a node has records of this cluster that may be newer than the database.
func hasOwnRecords(w *model.World, a Answer) bool {
	n, ok := w.Nodes.Get(a.Node)
	if !ok || a.Err != nil {
		return false
	}
	records, isPending := pendingRecords(w, n, a.Inventory)
	return isPending && records.Cluster == w.Props()[keyClusterID]
}

func (m *merge) hasOwnWitnesses() bool {
	return len(m.witnesses) > 0 && m.witnesses[0].cluster == m.before.Props()[keyClusterID]
}

// isStale reports whether the records take precedence over all objects in the database.
func (m *merge) isStale() bool { return isSafeMode(m.before) && m.hasOwnWitnesses() }

// mayBeOutdated reports whether most nodes of a resource have had no instructions from this database yet.
func (m *merge) mayBeOutdated(name string) bool {
	if isSafeMode(m.before) {
		return true
	}
	members, late := Members(m.before, name), 0
	for _, node := range members {
		if n, ok := m.before.Nodes.Get(node); ok && n.AwaitsRecovery {
			late++
		}
	}
	return m.hasOwnWitnesses() && (2*late > len(members) || len(members) == 0)
}

// removeOutdated removes the resources that the nodes do not confirm, and returns their replacements. All are removed
// before any is stored, because minor numbers and ports may have changed hands.
func (m *merge) removeOutdated(all ballots[*resource]) (elected []*resource) {
	if isBeingAdopted(m.before) {
		return nil
	}
	for d := range m.before.Definitions.All {
		if !m.mayBeOutdated(d.Name) {
			continue
		}
		stored, votes := recordedResource(m.before, d), all[model.Key(d.Name)]
		var next *resource
		switch {
		case len(votes) > 0 && !contains(m.req.SkipResources, d.Name):
			next = m.electNewer(stored, votes)
		case m.wasDeleted(stored):
			m.remove(stored)
			m.found("Resource '%s' has been deleted from its nodes, and is removed from the database.", d.Name)
		case m.isUnverifiable(stored) && len(m.disarm(stored.clone())) > 0:
			next = stored.clone()
		}
		if next != nil {
			m.remove(stored)
			elected = append(elected, next)
		}
	}
	return elected
}

// isUnverifiable reports whether a resource without a usable record is about to be sent to one of its nodes.
func (m *merge) isUnverifiable(r *resource) bool {
	return isSafeMode(m.before) &&
		slices.ContainsFunc(r.members(), func(node string) bool { return contains(m.answered, node) })
}

func (r *resource) clone() *resource {
	out := new(resource)
	_ = json.Unmarshal(encode(r), out) // it has just been encoded
	return out
}

// electNewer returns the record that replaces a resource, or nil.
func (m *merge) electNewer(stored *resource, votes []vote[*resource]) *resource {
	if len(m.req.Trust) == 0 && isEqual(newest(votes).value, stored) && isCommon(votes, stored) {
		return nil
	}
	object := "resource '" + stored.Definition.Name + "'"
	r, holders := elect(m, object, votes, func(r *resource) []string {
		return append(m.remainingMembers(stored), r.members()...)
	})
	if holders == nil || isEqual(r, stored) || !m.checkMembers(r) {
		return nil
	}
	if !m.confirm(object, holders, changedSettings(stored, r)) {
		return nil
	}
	m.found("Found changes of %s: %s.", object, strings.Join(differences(stored, r), ", "))
	return r.clone()
}

// isCommon reports whether at least half of the votes have a value. The database then breaks a tie.
func isCommon[T any](votes []vote[T], value T) bool {
	others := slices.DeleteFunc(slices.Clone(votes), func(v vote[T]) bool { return isEqual(v.value, value) })
	return 2*len(others) <= len(votes)
}

// remainingMembers returns the nodes of a resource, except those that have neither a record nor a volume of it.
// A volume in the trash has another name.
func (m *merge) remainingMembers(r *resource) []string {
	out, name := r.members(), r.Definition.Name
	for _, w := range m.witnesses {
		remains := w.resources[model.Key(name)] != nil || !m.hasOwnWitnesses()
		if replica, ok := m.before.Resources.Get(name, w.name); ok {
			for _, v := range replica.Volumes {
				remains = remains || w.deviceNames[v.UUID] == fmt.Sprintf("%s_%05d", name, v.Number)
			}
		}
		if !remains {
			out = slices.DeleteFunc(out, func(node string) bool { return node == w.name })
		}
	}
	return out
}

// wasDeleted reports whether most nodes of a resource no longer have it, and the others are unreachable.
func (m *merge) wasDeleted(r *resource) bool {
	remaining := m.remainingMembers(r)
	return 2*len(remaining) < len(r.members()) &&
		!slices.ContainsFunc(remaining, func(node string) bool { return contains(m.answered, node) })
}

// differences names the parts in which two versions of a resource differ.
func differences(old, next *resource) (out []string) {
	if old.Definition.UUID != next.Definition.UUID {
		return []string{"it was deleted, and another resource has its name"}
	}
	add := func(part string, a, b any) {
		if !isEqual(a, b) {
			out = append(out, part)
		}
	}
	var nodes []string
	for _, r := range next.Replicas {
		nodes = append(nodes, r.Node)
	}
	add("replicas (now on "+cmp.Or(strings.Join(nodes, ", "), "no node")+")", old.Replicas, next.Replicas)
	add("volumes", old.Definition.Volumes, next.Definition.Volumes)
	add("snapshots", old.Snapshots, next.Snapshots)
	add("connections", old.Connections, next.Connections)
	add("gateway target", old.Target, next.Target)
	add("external files", old.Files, next.Files)
	rest := old.Definition
	rest.Volumes = next.Definition.Volumes
	add("settings", rest, next.Definition)
	return out
}

// remove deletes a resource and its operations from the database. That gives the nodes no grant to destroy anything.
func (m *merge) remove(r *resource) {
	name := r.Definition.Name
	m.replaced[model.Key(name)] = true
	for _, replica := range r.Replicas {
		m.tx.DeleteResource(name, replica.Node)
	}
	for _, s := range r.Snapshots {
		m.tx.DeleteSnapshot(name, s.Name)
	}
	if r.Target != nil {
		m.tx.DeleteTarget(r.Target.Kind, r.Target.ID)
	}
	m.tx.DeleteDefinition(name)
}

// putNewer stores the replacement of a resource, with the parts of the old version that no record has.
func (m *merge) putNewer(r *resource) {
	name := r.Definition.Name
	for _, node := range r.members() {
		keys := keysOf(m.before, name, node)
		r.eachKey(func(owner, uuid string, key, former *string) {
			if owner == node {
				*key, *former = keys[uuid][0], keys[uuid][1]
			}
		})
	}
	for _, replica := range r.Replicas {
		n, ok := m.tx.Nodes.Get(replica.Node)
		old, existed := m.before.Resources.Get(name, replica.Node)
		hasReturned := replica.Deleting == nil && (!existed || old.Deleting != nil)
		if ok && n.Evicted && hasReturned {
			next := *n
			next.Evicted = false
			m.tx.PutNode(&next)
			m.found("Node '%s' is no longer evicted.", n.Name)
		}
	}
	for _, f := range r.Files {
		m.tx.PutFile(&f)
	}
	if !m.putDisarmed(r) {
		return
	}
	old, _ := m.before.Definitions.Get(name)
	for t := range m.before.Transfers.Under(name) {
		// A failure may have been retried since.
		if !t.Active() && t.Problem == "" && old.UUID == r.Definition.UUID {
			m.tx.PutTransfer(t)
		}
	}
}

// finishCatchUp removes what refers to the discarded versions of resources.
func (m *merge) finishCatchUp() {
	for t := range m.before.Transfers.All {
		// No record shows whether a deletion of backups is still wanted.
		isUnverifiable := t.Kind == model.TransferDelete && isSafeMode(m.before)
		if t.Active() && (m.replaced[model.Key(t.Definition)] || isUnverifiable) {
			m.tx.DeleteTransfer(t)
			m.endOperation(t.Operation)
			m.endOperation(t.Batch)
		}
	}
	for op := range m.before.Operations.All {
		// The last resource is the one that the operation writes to.
		if n := len(op.Resources); n > 0 && m.replaced[model.Key(op.Resources[n-1])] {
			m.endOperation(op.ID)
		}
	}
	for d := range m.before.Definitions.All {
		if !m.replaced[model.Key(d.Name)] {
			continue
		}
		m.tx.AssumeApplied(d.Name)
		if d.Moves != nil {
			// The operation continues with its other resources, but must not report success.
			m.updateOperation(d.Moves.Operation, nil)
		}
	}
	m.removeOutdatedTrash()
	m.removeDeletedPools()
}

// removeOutdatedTrash removes the records of disks that have been restored or purged since, or whose deletion is no
// longer pending.
func (m *merge) removeOutdatedTrash() {
	if !m.hasOwnWitnesses() {
		return
	}
	live := map[string]bool{}
	for r := range m.tx.Resources.All {
		live[model.Key(r.Node, r.UUID)] = r.Deleting == nil
	}
	isOutdated := func(k model.TrashDisk) bool {
		isLive, exists := live[model.Key(k.Node, k.UUID)]
		if !k.Stored {
			return isLive || !exists
		}
		mayExist := func(v model.Volume) bool { return !m.isAbsent(k.Node, v.UUID) }
		return isLive || !slices.ContainsFunc(k.Volumes, mayExist)
	}
	for _, e := range values(m.tx.Trash.All) {
		if !slices.ContainsFunc(e.Disks, isOutdated) {
			continue
		}
		e.Disks = slices.DeleteFunc(slices.Clone(e.Disks), isOutdated)
		m.tx.PutTrash(&e)
		if len(e.Disks)+len(e.Purging) == 0 {
			m.tx.DeleteTrash(e.ID)
		}
		m.found("The trash entry of resource '%s' loses the disks that were restored or purged since.",
			e.Definition.Name)
	}
}

// endOperation ends an operation without undoing it, because its result may be in use.
func (m *merge) endOperation(id string) { m.updateOperation(id, &m.tx.Now) }

func (m *merge) updateOperation(id string, ended *time.Time) {
	op, ok := m.tx.Operations.Get(id)
	if !ok || !op.Running() {
		return
	}
	next := *op
	if ended != nil {
		next.Ended, next.Effect, next.Params, next.Retry = ended, "", model.OperationParams{}, nil
	}
	next.NoAlert = true
	next.Problem = &v1.ApiCallRc{RetCode: v1.FailUnknownError,
		Message:    fmt.Sprintf("The %s of %s is not resumed.", op.Kind, op.Subject),
		Cause:      "it was running when the database was backed up, and may have completed since",
		Correction: "Check its result, and repeat the command if it is still needed."}
	m.tx.PutOperation(&next)
	m.warn(next.Problem.Message, next.Problem.Cause, next.Problem.Correction)
}
