package snapshot

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// safetyPrefix is the name prefix of safety snapshots, which preserve the data that a rollback replaces.
const safetyPrefix = "safety-snap-"

func rollBack(tx *model.Tx, r *route.Request, in *v1.SnapshotRollback) ([]v1.ApiCallRc, error) {
	s, err := find(tx.World, r, v1.FailNotFoundSnapshotDefinition)
	if err != nil {
		return nil, err
	}
	if in != nil {
		switch strings.ToLower(in.ZfsRollbackStrategy) {
		case "", "rollback", "clone", "dynamic": // valid
		default:
			return nil, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid rollback strategy.",
				in.ZfsRollbackStrategy).
				Because("field 'zfs_rollback_strategy' has an unknown value").
				Fix("Use rollback, clone or dynamic, or omit the field.")
		}
	}
	if d, ok := tx.Definitions.Get(s.Definition); ok && rollback.IsReversible(d) &&
		s.Name == d.Rollback.SafetySnapshot {
		return cancelRollback(tx, d, r)
	}
	r.Operation = tx.NewUUID()
	return RollBack(tx, s, r.Operation, "")
}

// cancelRollback cancels a rollback that is still waiting. The user requests that by rolling back to its
// safety snapshot.
func cancelRollback(tx *model.Tx, d *model.Definition, r *route.Request) ([]v1.ApiCallRc, error) {
	if err := rollback.Cancel(tx, d); err != nil {
		return nil, err
	}
	r.Operation = d.Rollback.Operation
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		ObjRefs: map[string]string{"RscDfn": d.Name},
		Message: "The rollback of resource '" + d.Name +
			"' was canceled. The resource returns to the data that it had before the rollback.",
	}}, nil
}

// RollBack rolls a resource back to one of its snapshots. The current data is kept in a safety snapshot until
// the replicas have been recreated. The parameter id names the new operation; for transfer, see rollback.Start.
func RollBack(tx *model.Tx, s *model.SnapshotDefinition, id, transfer string) ([]v1.ApiCallRc, error) {
	d, err := apicall.FindDefinition(tx.World, s.Definition)
	if err != nil {
		return nil, err
	}
	if err := rollback.Check(tx.World, d, s); err != nil {
		return nil, err
	}
	if err := checkRecreatable(tx.World, s); err != nil {
		return nil, err
	}
	safety := snapshotting.FreeName(tx.World, d.Name, safetyPrefix+strings.ReplaceAll(tx.NewUUID(), "-", "")[:10])
	_, notes, err := request(tx, v1.Snapshot{ResourceName: d.Name, Name: safety}, id, sourceOptions{acceptsStale: true})
	if err != nil {
		return nil, err
	}
	requested, _ := tx.Snapshots.Get(d.Name, safety)
	marked := *requested
	marked.Safety = &model.SafetyInfo{Target: s.Name}
	tx.PutSnapshot(&marked)
	rollback.Start(tx, &marked, transfer)
	rc := v1.ApiCallRc{
		RetCode: v1.Modified,
		Message: "Resource '" + d.Name + "' is being rolled back to snapshot '" + s.Name + "'.",
		Details: "All data written since then will be lost; snapshot '" + safety +
			"' preserves it at least until all replicas have been recreated.",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Snapshot": s.Name},
	}
	return slices.Concat([]v1.ApiCallRc{rc}, rollback.VolumeWarnings(d, s), notes), nil
}

// checkRecreatable rejects a rollback if an online node could not create its replica again. The other replicas
// would be deleted anyway, and the resource could be left without data or without quorum.
func checkRecreatable(w *model.World, s *model.SnapshotDefinition) error {
	for r := range w.Resources.Under(s.Definition) {
		if r.Diskless != model.Diskful || !w.Online(r.Node) {
			continue
		}
		reject := func(code v1.Code, reason, fix string) *apierror.Error {
			return apierror.New(code, "Cannot roll back resource '%s' to snapshot '%s'.", s.Definition, s.Name).
				Because("its replica on node '%s' could not be created again: %s", r.Node, reason).
				Fix("%s", fix).
				Ref("RscDfn", s.Definition).Ref("Snapshot", s.Name).Ref("Node", r.Node)
		}
		if r.Deleting == nil && replica.IsNodeVacating(w, r.Node) {
			return reject(v1.FailEvacuating, "the node is being evacuated or deleted",
				"Wait until the replica has moved, delete it, or return the node to service with 'node restore'.")
		}
		if err := checkPools(w, r, reject); err != nil {
			return err
		}
	}
	return nil
}
