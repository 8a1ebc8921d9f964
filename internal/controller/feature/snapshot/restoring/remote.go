package restoring

import (
	"iter"
	"reflect"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A copy between nodes has three steps. The new resource becomes a reader of a snapshot part, whose node then
// reports an offer. The offer is stored in the new volumes, whose nodes then read the data. Once no volume is
// copying, the reader is removed, which ends the offer.

// checkRemoteCopy rejects a copy between two nodes that cannot work.
func checkRemoteCopy(w *model.World, in Request, to destination) error {
	reject := func(code v1.Code) *apierror.Error { return copyRefusal(code, in, to.node) }
	switch {
	case replica.IsNodeVacating(w, to.node):
		return reject(v1.FailEvacuating).Because("the node is being evacuated or deleted, or has been evicted").
			Fix("Choose another node, or return this node to service with 'node restore'.")
	case !w.Online(to.node):
		return reject(v1.FailNotConnected).Because("the node is not online: %s", describe.OfflineReason(w, to.node)).
			Fix("Bring its satellite back online, or choose another node.")
	case model.HasLayer(to.from.Stack, v1.LayerTypeLuks) && !model.HasLayer(in.stackOf(to.from), v1.LayerTypeLuks):
		return reject(v1.FailInvalidLayerStack).Because("data can be decrypted only on a node that has it").
			Fix("Restore or clone it with its own layers first, and then clone the result with --layer-list.")
	}
	return nil
}

// remoteVolumes yields the volumes of a definition that are being copied from another node, as their replica and
// their index in it.
func remoteVolumes(w *model.World, definition string) iter.Seq2[*model.Resource, int] {
	return func(yield func(*model.Resource, int) bool) {
		for _, r := range CopyingReplicas(w, definition) {
			for i, v := range r.Volumes {
				if v.IsCopying() && v.From.Copy.Node != "" && !yield(r, i) {
					return
				}
			}
		}
	}
}

// readerOf returns a replica of a definition that is copying a snapshot part from another node, or nil.
func readerOf(w *model.World, definition string, part model.SnapshotNode) *model.Resource {
	for r, i := range remoteVolumes(w, definition) {
		if isPartOf(r.Volumes[i].From, part) {
			return r
		}
	}
	return nil
}

func isPartOf(from *model.Origin, part model.SnapshotNode) bool {
	return slices.ContainsFunc(part.Devices, func(dev model.SnapshotDevice) bool { return dev.UUID == from.UUID })
}

// sourceReport returns the report about the snapshot part that a volume is copied from. exists is false if the
// part has been deleted or lost.
func sourceReport(w *model.World, from *model.Origin) (rep link.SnapshotReport, exists bool) {
	s, ok := w.Snapshots.Get(from.Definition, from.Snapshot)
	if !ok {
		return rep, false
	}
	part, _ := s.OnNode(from.Copy.Node)
	st, _ := w.SnapshotStatus.Get(s.Definition, part.Node)
	rep, _ = st.Snapshot(part.UUID)
	return rep, isPartOf(from, part) && part.Deleting == nil && !w.SnapshotLost(s, part)
}

// updateReaders records which snapshot parts a definition is reading, after its replicas may have changed.
func updateReaders(tx *model.Tx, definition string) {
	for _, w := range []*model.World{tx.Base(), tx.World} {
		for r, i := range remoteVolumes(w, definition) {
			from := r.Volumes[i].From
			if s, ok := tx.Snapshots.Get(from.Definition, from.Snapshot); ok {
				updateReader(tx, s, definition)
			}
		}
	}
}

func updateReader(tx *model.Tx, s *model.SnapshotDefinition, definition string) {
	next, changed := *s, false
	next.Nodes = slices.Clone(s.Nodes)
	for i, part := range s.Nodes {
		readers := slices.DeleteFunc(slices.Clone(part.Readers), func(name string) bool { return name == definition })
		if readerOf(tx.World, definition, part) != nil {
			readers = append(readers, definition)
		}
		next.Nodes[i].Readers, changed = readers, changed || len(readers) != len(part.Readers)
	}
	if changed {
		tx.PutSnapshot(&next)
	}
}

// AdvanceCopy passes the offers of other nodes to the replicas of a definition. It returns why the copy cannot
// succeed, or nil. The nodes retry after other problems.
func AdvanceCopy(tx *model.Tx, definition string) error {
	d, _ := tx.Definitions.Get(definition)
	for r, i := range remoteVolumes(tx.World, definition) {
		if isCopied(tx.World, d, r) {
			continue
		}
		from, c := *r.Volumes[i].From, *r.Volumes[i].From.Copy
		rep, exists := sourceReport(tx.World, &from)
		source, nodeExists := tx.Nodes.Get(c.Node)
		if !exists || !nodeExists {
			return sourceLostError(definition, r.Node)
		}
		if rep.Offer == nil {
			continue
		}
		offer := *rep.Offer
		offer.Addresses = source.Addresses()
		if !reflect.DeepEqual(c.Offer, &offer) {
			current, _ := tx.Resources.Get(definition, r.Node)
			next := *current
			next.Volumes = slices.Clone(current.Volumes)
			c.Offer, from.Copy, next.Volumes[i].From = &offer, &c, &from
			tx.PutResource(&next)
		}
	}
	return copyError(tx.World, definition)
}

func sourceLostError(definition, node string) error {
	return apierror.New(v1.FailNotFoundSnapshot, "The data was not copied to resource '%s' on node '%s'.",
		definition, node).Because("the snapshot was lost on the node that it was read from").
		Fix("Repeat the command if another node has the data.").Ref("RscDfn", definition).Ref("Node", node)
}

// sourceProblem returns why a node that a definition is copied from does not send its data, or "".
func sourceProblem(w *model.World, definition string) string {
	for r, i := range remoteVolumes(w, definition) {
		from := r.Volumes[i].From
		if !w.Online(from.Copy.Node) {
			return "source node '" + from.Copy.Node + "' is offline; the copy resumes when it returns"
		}
		if rep, _ := sourceReport(w, from); rep.Problem != nil {
			return "source node '" + from.Copy.Node + "' is retrying: " + rep.Problem.Cause
		}
	}
	return ""
}
