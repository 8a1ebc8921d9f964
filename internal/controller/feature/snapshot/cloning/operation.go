package cloning

import (
	"cmp"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/controller/core/quota"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// KindName is the kind of the operation.
	KindName = "clone"
)

func kind() operation.Kind {
	return operation.Kind{Name: KindName, Step: step, Undo: undo, Cancel: cancel, Phase: restoring.Phase,
		Progress: restoring.CopyProgress}
}

// Start starts the operation for a new clone whose snapshot has been requested.
func Start(tx *model.Tx, d *model.Definition, in *v1.ResourceDefinitionCloneRequest) error {
	s, _ := tx.Snapshots.Get(d.Clone.Source, d.Clone.Snapshot)
	keys, err := restoring.NewKeys(tx, s, d.Stack, in.VolumePassphrases)
	if err != nil {
		return err
	}
	op := model.Operation{
		ID:        d.Clone.Operation,
		Kind:      KindName,
		Resources: []string{d.Clone.Source, d.Name},
		Subject:   d.Clone.Source + " to " + d.Name,
		Effect:    model.EffectTakeSnapshots,
	}
	for _, node := range in.TargetNodes {
		if _, exists := tx.Nodes.Get(node); !exists {
			return apierror.New(v1.FailNotFoundNode, "Node '%s' not found.", node).
				Because("field 'target_nodes' names a node that does not exist").
				Fix("Choose nodes from 'node list'.").Ref("Node", node)
		}
	}
	op.Params.Clone = model.CloneParams{Pool: cmp.Or(in.StoragePool, groupPool(tx.World, s, d, in.TargetNodes)),
		Nodes: in.TargetNodes, Passphrases: keys, SizesKiB: map[int]int64{}}
	if err := addSizes(op.Params.Clone.SizesKiB, s, in.VolumeSizes); err != nil {
		return err
	}
	operation.Start(tx, op)
	// Refuse a pool or layers that cannot work before I/O is suspended for a snapshot.
	trial := tx.Trial()
	_, err = kind().Resume(trial, op.ID, operation.EffectResult{Simulated: true})
	if f, ok := apierror.As(err); ok && f.Code == v1.FailNotConnected && tx.Online(f.Refs["Node"]) {
		return nil // the size of the data may be known only from the snapshot
	}
	if err != nil {
		return err
	}
	if err := quota.Check(trial); err != nil {
		return err
	}
	return placement.CheckSpaceForLargerClone(tx.World, trial.World, d.Name, s)
}

// groupPool returns the storage pool for a clone in another resource group than its source, if that group does
// not allow the source's pool, and otherwise "". It prefers a pool that all of the clone's nodes have, which
// default to those of the snapshot.
func groupPool(w *model.World, s *model.SnapshotDefinition, d *model.Definition, nodes []string) string {
	source, _ := w.Definitions.Get(s.Definition)
	g, ok := w.Groups.Get(d.Group)
	if !ok || model.Key(source.Group) == model.Key(d.Group) {
		return ""
	}
	pools := restoring.GroupPools(g)
	current := model.Key(s.Nodes[0].Devices[0].Pool)
	if slices.ContainsFunc(pools, func(p string) bool { return model.Key(p) == current }) {
		return ""
	}
	mayMove, elsewhere := len(nodes) == 0, ""
	if mayMove {
		nodes = restoring.NodeNames(s.Nodes)
	}
	for _, pool := range pools {
		hasPool := func(node string) bool { _, exists := w.Pools.Get(node, pool); return exists }
		if !slices.ContainsFunc(nodes, func(node string) bool { return !hasPool(node) }) {
			return pool
		}
		for n := range w.Nodes.All {
			if mayMove && hasPool(n.Name) {
				elsewhere = cmp.Or(elsewhere, pool)
			}
		}
	}
	return elsewhere
}

// addSizes validates the requested volume sizes and stores them by volume number.
func addSizes(byNumber map[int]int64, s *model.SnapshotDefinition, sizesKiB []int64) error {
	invalid := apierror.New(v1.FailInvalidVolumeSize, "Field 'volume_sizes' does not fit resource '%s'.", s.Definition)
	if len(sizesKiB) > 0 && len(sizesKiB) != len(s.Volumes) {
		return invalid.Because("sizes: %d, volumes: %d", len(sizesKiB), len(s.Volumes)).
			Fix("Specify one size for each volume; 0 keeps its size.")
	}
	for i, kib := range sizesKiB {
		v := s.Volumes[i]
		if kib != 0 && kib < v.SizeKiB {
			return invalid.Because("volume %d has %d KiB and cannot shrink to %d KiB", v.Number, v.SizeKiB, kib).
				Fix("Specify a larger size, or 0 to keep the size.")
		}
		byNumber[v.Number] = kib
	}
	return nil
}

// cloneOf returns the definition that an operation creates, or nil if it has been deleted.
func cloneOf(w *model.World, op *model.Operation) *model.Definition {
	if d, ok := w.Definitions.Get(op.Destination()); ok && d.Clone != nil && d.Clone.Operation == op.ID {
		return d
	}
	return nil
}

// step creates the replicas once the snapshot has been taken. The rest is up to the nodes and to advance.
func step(tx *model.Tx, op *model.Operation, result *operation.EffectResult) (time.Duration, error) {
	if result == nil {
		return 0, restoring.AdvanceCopy(tx, op.Destination())
	}
	d := cloneOf(tx.World, op)
	if d == nil {
		return 0, notClonedError(op.Destination(), "it was deleted in the meantime")
	}
	if err := snapshotting.CompleteGroup(tx, op.ID, result, d.Clone.Source); err != nil {
		return 0, err
	}
	s, _ := tx.Snapshots.Get(d.Clone.Source, d.Clone.Snapshot)
	p := op.Params.Clone
	next, started := *d, *d.Clone
	started.Copying, next.Clone = true, &started
	tx.PutDefinition(&next)
	rcs, err := restoring.CreateReplicas(tx, restoring.Request{Snapshot: s, To: &next, Keys: p.Passphrases,
		SizesKiB: p.SizesKiB, Pool: p.Pool, Nodes: slices.Clone(p.Nodes), MayCopy: true})
	for _, rc := range rcs {
		tx.Note(rc)
	}
	if len(restoring.CopyingReplicas(tx.World, d.Name)) > 0 {
		d = cloneOf(tx.World, op)
		next, copying := *d, *d.Clone
		copying.BlockCopy, next.Clone = true, &copying
		tx.PutDefinition(&next)
	}
	operation.Update(tx, op.ID, func(op *model.Operation) { op.Background = true })
	return 0, err
}

func notClonedError(name, cause string) error {
	return apierror.New(v1.FailNotFoundResourceDefinition, "Resource '%s' was not cloned.", name).Because("%s", cause).
		Fix("Repeat the command if you still need the clone.").Ref("RscDfn", name)
}

// undo deletes the definition of a clone, unless a user has given it replicas in the meantime.
func undo(tx *model.Tx, op *model.Operation) {
	snapshotting.AbortGroup(tx, op)
	d := cloneOf(tx.World, op)
	if d == nil {
		return
	}
	if len(restoring.CopyingReplicas(tx.World, d.Name)) > 0 {
		deleteClone(tx, d)
		return
	}
	if len(tx.Resources.AppendUnder(nil, d.Name)) == 0 {
		tx.DeleteDefinition(d.Name)
		return
	}
	next, failed := *d, *d.Clone
	failed.Snapshot, failed.Failed, next.Clone = "", true, &failed
	tx.PutDefinition(&next)
}

// cancel deletes a clone that cannot have been used yet.
func cancel(tx *model.Tx, op *model.Operation) error {
	d := cloneOf(tx.World, op)
	if isUsable(tx.World, d) {
		return operation.TooLateError(op, "one of its replicas is complete and may be in use")
	}
	deleteClone(tx, d)
	return nil
}

func deleteClone(tx *model.Tx, d *model.Definition) {
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		replica.Delete(tx, r)
	}
	next := *d
	next.Deleting = &tx.Now
	tx.PutDefinition(&next)
}

// isUsable reports whether a clone has a usable replica with all of its data.
func isUsable(w *model.World, d *model.Definition) bool {
	for r := range w.Resources.Under(d.Name) {
		if r.Deleting == nil && r.Diskless == model.Diskful &&
			!slices.ContainsFunc(r.Volumes, func(v model.Volume) bool { return !v.Created }) {
			return replica.UnusableReason(w, r) == "" && !replica.AreConnecting(w, d.Name)
		}
	}
	return false
}
