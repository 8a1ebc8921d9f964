package node

import (
	"cmp"
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// evacuateSnapshots makes the snapshots on a node follow their replicas, and warns about those that cannot.
func evacuateSnapshots(tx *model.Tx, node string) {
	n, _ := tx.Nodes.Get(node)
	mayFollow := !prop.IsFalse(cmp.Or(n.Props[prop.KeyEvacuateSnapshots], tx.Props()[prop.KeyEvacuateSnapshots]))
	reason := "It has no replica to follow, or cannot be transferred"
	if !mayFollow {
		reason = "Property " + prop.KeyEvacuateSnapshots + " is false"
	}
	for _, s := range snapshotting.LiveOnNode(tx.World, node) {
		if snapshotting.IsTemporary(tx.World, s) {
			continue
		}
		part, _ := s.OnNode(node)
		if mayFollow && backingup.CanMove(tx.World, part) && hasDestination(tx.World, s) {
			backingup.SetMoving(tx, s, node, true)
			tx.Note(v1.ApiCallRc{RetCode: v1.MaskInfo, ObjRefs: snapshotRefs(s, node),
				Message: fmt.Sprintf("Snapshot '%s' of resource '%s' will follow its replica.", s.Name, s.Definition),
				Details: "The move starts when the new replica is up to date; see 'operation list'."})
			continue
		}
		rc := v1.ApiCallRc{RetCode: v1.WarnNotEvacuating, ObjRefs: snapshotRefs(s, node),
			Message: fmt.Sprintf("Snapshot '%s' of resource '%s' remains on node '%s'.", s.Name, s.Definition, node),
			Cause:   reason + ". Another node also has this snapshot.",
			Correction: fmt.Sprintf("Delete it on this node with 'snapshot delete %s %s -n %s'.", s.Definition,
				s.Name, node)}
		if isOnlyOn(tx.World, s, node) {
			rc.Cause = reason + ", and no other node has its data."
			options := "--snapshot " + s.Name
			if replica.UnreplicatedSnapshotNodes(s) != nil {
				options += " --node " + node
			}
			rc.Correction = fmt.Sprintf("To keep the data, back it up with 'backup create REMOTE %s %s', "+
				"or restore it into a new resource on another node. ", s.Definition, options) + rc.Correction
		} else if other := lastingCopy(tx.World, s); other != "" {
			rc.ObjRefs[v1.RefSnapshotAlsoOn] = other
		}
		tx.Note(rc)
	}
}

// deleteSnapshots deletes the snapshots on a node of which another node keeps a trusted copy.
func deleteSnapshots(tx *model.Tx, node string) {
	for _, s := range snapshotting.LiveOnNode(tx.World, node) {
		if snapshotting.IsTemporary(tx.World, s) {
			continue
		}
		others := *s
		others.Nodes = slices.DeleteFunc(slices.Clone(s.Nodes),
			func(n model.SnapshotNode) bool { return n.Node == node })
		isRedundant := !isOnlyOn(tx.World, s, node) && lastingCopy(tx.World, &others) != ""
		if isRedundant && !backingup.IsNeeded(tx.World, s, node) {
			snapshotting.Delete(tx, s, node)
			continue
		}
		tx.Note(v1.ApiCallRc{RetCode: v1.MaskWarn, ObjRefs: snapshotRefs(s, node),
			Message:    fmt.Sprintf("Snapshot '%s' of resource '%s' remains on node '%s'.", s.Name, s.Definition, node),
			Cause:      "It is in use, or no other online node has a trusted copy.",
			Correction: fmt.Sprintf("To delete it, use 'snapshot delete %s %s -n %s'.", s.Definition, s.Name, node)})
	}
}

// hasDestination reports whether a resource has, or is getting, a replica on a node without the snapshot.
func hasDestination(w *model.World, s *model.SnapshotDefinition) bool {
	return slices.ContainsFunc(replica.Replicas(w, s.Definition), func(r *model.Resource) bool {
		_, hasSnapshot := s.OnNode(r.Node)
		hasDisk := r.Diskless == model.Diskful || replica.IsAddingDisk(r)
		return hasDisk && !hasSnapshot && !replica.IsNodeVacating(w, r.Node)
	})
}

// warnLostSnapshots warns about each snapshot whose last replica is on a node that is declared lost.
func warnLostSnapshots(tx *model.Tx, node string) {
	for _, s := range snapshotting.LiveOnNode(tx.World, node) {
		part, _ := s.OnNode(node)
		for _, reader := range part.Readers {
			tx.Note(v1.ApiCallRc{RetCode: v1.WarnNotFound, ObjRefs: snapshotRefs(s, node),
				Message:    fmt.Sprintf("The copy to resource '%s' loses its source on node '%s'.", reader, node),
				Cause:      "Unless all data has been read, the copy fails and its replicas are deleted.",
				Correction: "Repeat the clone or the restore."})
		}
		if !isOnlyOn(tx.World, s, node) {
			continue
		}
		tx.Note(v1.ApiCallRc{RetCode: v1.WarnNotFound | v1.MaskNode | v1.MaskDelete, ObjRefs: snapshotRefs(s, node),
			Message: fmt.Sprintf("Snapshot '%s' of resource '%s' is lost with node '%s'.", s.Name, s.Definition, node),
			Cause:   "No other node has its data.",
			Correction: "If the disks of the host can still be read, save the snapshot before they are wiped. " +
				"Otherwise only a backup has this data."})
	}
}

// isOnlyOn reports whether no other node has the data that a snapshot has on the given node.
func isOnlyOn(w *model.World, s *model.SnapshotDefinition, node string) bool {
	return replica.UnreplicatedSnapshotNodes(s) != nil ||
		!slices.ContainsFunc(s.Nodes, func(n model.SnapshotNode) bool {
			return isComplete(w, s, n) && model.Key(n.Node) != model.Key(node)
		})
}

func isComplete(w *model.World, s *model.SnapshotDefinition, n model.SnapshotNode) bool {
	return n.Created != nil && n.Deleting == nil && !w.SnapshotLost(s, n)
}

// lastingCopy returns an online node that has a trusted copy of a snapshot and stays in the cluster, or "".
func lastingCopy(w *model.World, s *model.SnapshotDefinition) string {
	for _, n := range s.Nodes {
		if isComplete(w, s, n) && n.Suspicion == "" && w.Online(n.Node) && !replica.IsNodeVacating(w, n.Node) {
			return n.Node
		}
	}
	return ""
}

func snapshotRefs(s *model.SnapshotDefinition, node string) map[string]string {
	return map[string]string{"RscDfn": s.Definition, "Snapshot": s.Name, "Node": node}
}
