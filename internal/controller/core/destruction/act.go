// Package destruction is the gate that every destruction of data passes. It examines the difference that a
// transaction makes instead of the code that makes it, so it covers requests, timers, cancellations and side effects
// alike. The grants for the nodes are derived only from the marks that it examines; test/arch checks that.
//
// A request passes [Approve] and, with the responses of the nodes, [Confirm]. The engine calls [Enforce] for every
// transaction, and whatever has not been approved counts as automatic.
package destruction

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

type kind int

const (
	// kindResource is all data of a resource or of one of its volumes.
	kindResource kind = iota
	// kindDisk is the disk of a replica whose resource remains.
	kindDisk
	// kindOverwrite is data of a replica that is replaced with that of its peers.
	kindOverwrite
	kindSnapshot
	kindTrash
	kindBackup
)

// act is the destruction of one object. Its pointers refer to the state before the transaction.
type act struct {
	model.Destruction
	kind       kind
	definition *model.Definition
	replica    *model.Resource
	snapshot   *model.SnapshotDefinition
	// sources are the nodes whose data overwrites that of the replica.
	sources []string
	// isRepair is set if the scrub in the definition requests the overwrite.
	isRepair bool
}

// find returns the destructions that begin with a transaction, each with the reason that applies if it is automatic.
func find(tx *model.Tx) (acts []act) {
	if !tx.HasDurableChanges() {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(tx.Touched().Definitions)) {
		old, existed := tx.Base().Definitions.Get(key)
		if now, exists := tx.Definitions.Get(key); existed && exists && old.UUID == now.UUID {
			acts = append(acts, findInResource(tx, old, now)...)
			acts = append(acts, findRepairs(tx, old, now)...)
			acts = append(acts, findSnapshots(tx, old)...)
		}
	}
	return slices.Concat(acts, findTrash(tx), findBackups(tx))
}

func newAct(k kind, resource, object, reason string) act {
	return act{kind: k, Destruction: model.Destruction{Resource: resource, Object: object, Reason: reason}}
}

func findInResource(tx *model.Tx, old, now *model.Definition) (acts []act) {
	replicas := tx.Base().Resources.AppendUnder(nil, old.Name)
	if len(replicas) == 0 || old.Deleting != nil {
		return nil
	}
	addData := func(object string) {
		a := newAct(kindResource, old.Name, object, resourceReason(tx.Base(), old))
		a.definition = old
		acts = append(acts, a)
	}
	if now.Deleting != nil {
		addData("the data of " + old.Name)
		return acts
	}
	for _, vd := range old.Volumes {
		if v, _ := now.Volume(vd.Number); vd.Deleting == nil && v.Deleting != nil {
			addData(fmt.Sprintf("volume %d of %s", vd.Number, old.Name))
		}
	}
	for _, r := range replicas {
		if a, found := findInReplica(tx, old, r); found {
			a.Node, a.definition, a.replica = r.Node, old, r
			acts = append(acts, a)
		}
	}
	return acts
}

func findInReplica(tx *model.Tx, d *model.Definition, old *model.Resource) (a act, found bool) {
	now, exists := tx.Resources.Get(d.Name, old.Node)
	if !exists || now == old || now.UUID != old.UUID {
		return a, false
	}
	where := d.Name + " on " + old.Node
	isDeleted := ownsDisk(old) && old.Deleting == nil && now.Deleting != nil
	if isDeleted || (keepsDisk(old) && !keepsDisk(now)) {
		return newAct(kindDisk, d.Name, "the disk of "+where, diskReason(tx.Base(), d, old)), true
	}
	if old.DRBD == nil || now.DRBD == nil {
		return a, false
	}
	a = newAct(kindOverwrite, d.Name, "the diverged data of "+where, "it is replaced with the data of its peers")
	a.sources = slices.DeleteFunc(slices.Clone(now.DRBD.Discard), func(peer string) bool {
		return slices.Contains(old.DRBD.Discard, peer)
	})
	return a, len(a.sources) > 0 && ownsDisk(old)
}

func findRepairs(tx *model.Tx, old, now *model.Definition) (acts []act) {
	isRepairing := func(s *model.Scrub) bool { return s != nil && s.Phase == model.ScrubRepair }
	if isRepairing(old.RunningScrub()) || !isRepairing(now.RunningScrub()) {
		return nil
	}
	result := now.RunningScrub().Result
	for _, node := range result.Targets {
		a := newAct(kindOverwrite, old.Name, "the differing data of "+old.Name+" on "+node,
			"a scrub replaces it with that of "+result.Source)
		a.Node, a.definition, a.sources, a.isRepair = node, old, []string{result.Source}, true
		a.replica, _ = tx.Base().Resources.Get(old.Name, node)
		acts = append(acts, a)
	}
	return acts
}

func ownsDisk(r *model.Resource) bool {
	usesOtherStorage := r.BorrowedSharedSpace != "" || r.EBSInitiator
	return r.Diskless == model.Diskful && len(r.Volumes) > 0 && !usesOtherStorage
}

func keepsDisk(r *model.Resource) bool {
	return r.Diskless == model.Diskful && r.Deleting == nil && !replica.IsRemovingDisk(r)
}

func findSnapshots(tx *model.Tx, d *model.Definition) (acts []act) {
	for old := range tx.Base().UserSnapshots(d.Name) {
		now, exists := tx.Snapshots.Get(d.Name, old.Name)
		if !exists || now == old {
			continue
		}
		var nodes []string
		for _, part := range old.Nodes {
			hasData := part.Created != nil && part.Deleting == nil && !part.Incoming
			if next, _ := now.OnNode(part.Node); hasData && next.Deleting != nil {
				nodes = append(nodes, part.Node)
			}
		}
		if len(nodes) > 0 {
			object := "snapshot " + old.Name + " of " + d.Name + " on " + describe.List(nodes)
			a := newAct(kindSnapshot, d.Name, object, snapshotReason(now))
			a.snapshot = old
			acts = append(acts, a)
		}
	}
	return acts
}

func findTrash(tx *model.Tx) (acts []act) {
	for _, old := range tx.ChangedTrash() {
		var nodes []string
		for _, k := range old.Disks {
			if !isKept(tx, old, k) {
				nodes = append(nodes, k.Node)
			}
		}
		if name := old.Definition.Name; len(nodes) > 0 && !hasPurgeEvent(tx, name) {
			object := "the trash entry of " + name + " on " + describe.List(nodes)
			acts = append(acts, newAct(kindTrash, name, object, trashReason(tx, old)))
		}
	}
	return acts
}

// hasPurgeEvent reports whether the trash has recorded a purge as an operation, which is an event with its reason.
func hasPurgeEvent(tx *model.Tx, resource string) bool {
	return slices.ContainsFunc(tx.Touched().Operations, func(id string) bool {
		op, ok := tx.Operations.Get(id)
		isPurge := ok && op.Kind == "trash-purge" && !op.Scheduled
		return isPurge && slices.Contains(op.Resources, resource)
	})
}

// isKept reports whether a disk is still in the trash, or has been restored.
func isKept(tx *model.Tx, e *model.TrashEntry, k model.TrashDisk) bool {
	now, exists := tx.Trash.Get(e.ID)
	if exists && slices.ContainsFunc(now.Disks, func(o model.TrashDisk) bool { return o.UUID == k.UUID }) {
		return true
	}
	for key := range tx.Touched().Definitions {
		if r, ok := tx.Resources.Get(key, k.Node); ok && r.Deleting == nil && r.UUID == k.UUID {
			return true
		}
	}
	return false
}

func findBackups(tx *model.Tx) (acts []act) {
	for _, t := range tx.NewTransfers() {
		if t.Kind != model.TransferDelete {
			continue
		}
		for _, key := range t.Objects {
			if id, isManifest := strings.CutSuffix(key, ".meta"); isManifest {
				object := "backup " + id + " on remote " + t.Remote
				acts = append(acts, newAct(kindBackup, t.Definition, object, reasonExpired))
			}
		}
	}
	return acts
}
