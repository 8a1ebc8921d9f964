package snapshot

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// safetyPrefix is the name prefix of safety snapshots, which preserve the data that a rollback replaces.
const safetyPrefix = "safety-snap-"

func rollBack(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	s, err := find(tx.World, r)
	if err != nil {
		return nil, err
	}
	if in, _ := r.Body.(*v1.SnapshotRollback); in != nil {
		switch strings.ToLower(in.ZfsRollbackStrategy) {
		case "", "rollback", "clone", "dynamic":
		default:
			return nil, apierror.New(v1.FailInvalidRequest, "'%s' is not a valid rollback strategy.",
				in.ZfsRollbackStrategy).
				Because("field 'zfs_rollback_strategy' has an unknown value").
				Fix("Use rollback, clone or dynamic, or omit the field.")
		}
	}
	if d, ok := tx.Definitions.Get(s.Definition); ok && rollback.IsReversible(d) &&
		s.Name == d.Rollback.SafetySnapshot {
		return cancelRollback(tx, d, s, r)
	}
	return RollBack(tx, s, r)
}

// cancelRollback cancels a rollback that is still waiting. The user requests that by rolling back to its
// safety snapshot.
func cancelRollback(
	tx *model.Tx, d *model.Definition, safety *model.SnapshotDefinition, r *routes.Request,
) ([]v1.ApiCallRc, error) {
	if err := rollback.Cancel(tx, d, safety); err != nil {
		return nil, err
	}
	continueAfterRemoval(r, d.Name)
	return []v1.ApiCallRc{{
		RetCode: v1.Modified,
		ObjRefs: map[string]string{"RscDfn": d.Name},
		Message: "The rollback of resource '" + d.Name +
			"' was canceled. The resource returns to the data that it had before the rollback.",
	}}, nil
}

func continueAfterRemoval(r *routes.Request, definition string) {
	r.CanFinish = func(w *model.World) bool { return rollback.OldReplicasRemoved(w, definition) }
	r.Finish = func(tx *model.Tx) ([]v1.ApiCallRc, error) { return rollback.Continue(tx, definition) }
}

// RollBack rolls a resource back to one of its snapshots. The current data is kept in a safety snapshot until
// the replicas have been recreated. RollBack sets r.SnapshotGroup and the follow-up steps in r, which the
// caller must execute.
func RollBack(tx *model.Tx, s *model.SnapshotDefinition, r *routes.Request) ([]v1.ApiCallRc, error) {
	d, err := resourcedefinition.Find(tx.World, s.Definition)
	if err != nil {
		return nil, err
	}
	if err := rollback.Check(tx.World, d, s); err != nil {
		return nil, err
	}
	safety := snapshotting.FreeName(tx.World, d.Name, safetyPrefix+strings.ReplaceAll(tx.NewUUID(), "-", "")[:10])
	r.SnapshotGroup = tx.NewUUID()
	_, notes, err := Request(tx, v1.Snapshot{ResourceName: d.Name, Name: safety}, r.SnapshotGroup)
	if err != nil {
		return nil, err
	}
	requested, _ := tx.Snapshots.Get(d.Name, safety)
	marked := *requested
	marked.Safety = &model.SafetyInfo{Target: s.Name}
	tx.PutSnapshot(&marked)
	r.AfterSnapshots = func(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
		return nil, startRollback(tx, d.Name, s.Name, safety, r.SnapshotResult.InUse[model.Key(d.Name)])
	}
	r.Undo = func(tx *model.Tx) error {
		if unused, ok := tx.Snapshots.Get(d.Name, safety); ok {
			rollback.DiscardUnused(tx, unused)
		}
		return nil
	}
	continueAfterRemoval(r, d.Name)
	rc := v1.ApiCallRc{
		RetCode: v1.Modified,
		Message: "Resource '" + d.Name + "' is being rolled back to snapshot '" + s.Name + "'.",
		Details: "All data written since then will be lost; snapshot '" + safety +
			"' preserves it until all replicas have been recreated.",
		ObjRefs: map[string]string{"RscDfn": d.Name, "Snapshot": s.Name},
	}
	return append([]v1.ApiCallRc{rc}, notes...), nil
}

// startRollback starts the rollback with the current state of both snapshots.
func startRollback(tx *model.Tx, definition, name, safety string, inUseOn []string) error {
	d, err := resourcedefinition.Find(tx.World, definition)
	if err != nil {
		return err
	}
	s, ok := tx.Snapshots.Get(definition, name)
	safetySnapshot, hasSafety := tx.Snapshots.Get(definition, safety)
	if !ok || !hasSafety {
		return apicall.NotFound(v1.FailNotFoundSnapshot, describe.SnapshotName(definition, name), "RscDfn", definition,
			"Snapshot", name)
	}
	return rollback.Start(tx, d, s, safetySnapshot, inUseOn)
}
