package replica

import (
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/sharedpool"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// This file decides which disks hold the same data. Only DRBD replicates: without that layer, every
// disk of a resource is a separate volume that merely shares the name.

// HoldSameData reports whether two diskful replicas of a resource are meant to hold the same data: DRBD
// replicates between them, or they are the same volumes in a shared pool.
func HoldSameData(w *model.World, a, b *model.Resource) bool {
	if hasDRBD(a.Stack) && hasDRBD(b.Stack) {
		return true
	}
	return slices.ContainsFunc(sharedpool.Siblings(w, a), func(o *model.Resource) bool { return o.Node == b.Node })
}

// UnreplicatedNodes returns the nodes on which a resource has disks, if these disks do not all hold the same
// data. It returns nil for a replicated resource and for a resource with a single disk.
func UnreplicatedNodes(w *model.World, definition string) []string {
	var buf [8]*model.Resource
	return UnreplicatedNodesAmong(w.Resources.AppendUnder(buf[:0], definition))
}

// UnreplicatedNodesAmong is like UnreplicatedNodes, for callers that have already looked up the replicas.
func UnreplicatedNodesAmong(replicas []*model.Resource) []string {
	if !slices.ContainsFunc(replicas, func(r *model.Resource) bool { return !hasDRBD(r.Stack) }) {
		return nil
	}
	var disks diskSet
	for _, r := range replicas {
		// An inactive replica in a shared pool and an EBS initiator use the storage of another replica.
		ownStorage := r.Diskless == model.Diskful && r.BorrowedSharedSpace == "" && !r.EBSInitiator
		if ownStorage && r.Deleting == nil {
			disks.add(r.Node, r.Stack)
		}
	}
	return disks.unreplicatedNodes()
}

// UnreplicatedSnapshotNodes is like UnreplicatedNodes, for the nodes that hold a snapshot.
func UnreplicatedSnapshotNodes(s *model.SnapshotDefinition) []string {
	var disks diskSet
	for _, n := range s.Nodes {
		if n.Deleting == nil {
			disks.add(n.Node, n.Stack)
		}
	}
	return disks.unreplicatedNodes()
}

// NodeRequiredError returns the error for an operation that must read one of several unreplicated disks when
// the request does not select one. option is the command-line option that selects the node.
func NodeRequiredError(definition string, nodes []string, option string) *apierror.Error {
	return apierror.New(v1.FailInvalidRequest, "Resource '%s' is not replicated, so a node must be specified.",
		definition).
		Because("its layer list has no DRBD: %s each have different data", describe.NodeNames(nodes)).
		Fix("Specify the node that has the data with %s.", option).Ref("RscDfn", definition)
}

// CanReplicate reports whether an additional disk of a resource would be a replica of its other disks.
func CanReplicate(w *model.World, d *model.Definition) bool { return hasDRBD(Stack(w, d, nil)) }

// PlaceCommand returns the command that creates empty disks for a resource that has none.
func PlaceCommand(w *model.World, d *model.Definition) string {
	count := 1
	if CanReplicate(w, d) {
		count = max(DesiredCount(w, d), 1)
	}
	return "resource create " + d.Name + " --auto-place " + strconv.Itoa(count)
}

// DeletedOfflineDisk returns a deleted disk that still exists because its node is offline, or nil. If it was the last
// disk, PlaceCommand is refused until it is gone.
func DeletedOfflineDisk(w *model.World, d *model.Definition) *model.Resource {
	for _, r := range Replicas(w, d.Name) {
		isDeletedDisk := r.Deleting != nil && r.DRBD != nil && r.Diskless == model.Diskful
		if isDeletedDisk && !w.Online(r.Node) && d.Deleting == nil {
			return r
		}
	}
	return nil
}

// UndeleteCommands returns the commands that cancel the deletion of a replica.
func UndeleteCommands(w *model.World, r *model.Resource) (commands []string) {
	if n, ok := w.Nodes.Get(r.Node); ok && n.Evicted {
		// The node would be evicted again at once, because it is still offline.
		commands = []string{"node set-property " + r.Node + " " + keyEvictAllow + " false", "node restore " + r.Node}
	}
	return append(commands, "resource create "+r.Node+" "+r.Definition)
}

// AdviceForDeletedDisk says how to keep or give up a DeletedOfflineDisk.
func AdviceForDeletedDisk(w *model.World, r *model.Resource) string {
	return "To keep the data, run '" + strings.Join(UndeleteCommands(w, r), "', then '") +
		"' before the node returns. New, empty replicas can be created once it has, or after 'node lost " +
		r.Node + "'."
}

// warnUnreplicated adds a warning if a new disk is not a replica of the resource's other disks.
func warnUnreplicated(tx *model.Tx, r *model.Resource) {
	if !slices.Contains(UnreplicatedNodes(tx.World, r.Definition), r.Node) {
		return
	}
	tx.Note(v1.ApiCallRc{RetCode: v1.WarnInvalidConfig,
		Message: "Resource '" + r.Definition + "' has disks on several nodes, but is not replicated.",
		Cause:   "Its layer list has no DRBD. Data that is written on one node does not reach the other nodes.",
		Correction: "For redundancy, create the resource with --layer-list drbd,storage. Otherwise use --place-count " +
			"1.",
		ObjRefs: map[string]string{"RscDfn": r.Definition}})
}

func hasDRBD(stack []v1.LayerType) bool { return model.HasLayer(stack, v1.LayerTypeDrbd) }

// diskSet collects the nodes that have a disk of one resource or snapshot.
type diskSet struct {
	nodes []string
	// hasNonDRBDDisk is set if one of the disks has no DRBD layer.
	hasNonDRBDDisk bool
}

func (d *diskSet) add(node string, stack []v1.LayerType) {
	d.nodes = append(d.nodes, node)
	d.hasNonDRBDDisk = d.hasNonDRBDDisk || !hasDRBD(stack)
}

func (d *diskSet) unreplicatedNodes() []string {
	if !d.hasNonDRBDDisk || len(d.nodes) < 2 {
		return nil
	}
	return d.nodes
}
