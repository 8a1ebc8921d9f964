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

// safetyPrefix begins the names of the snapshots that keep what a rollback takes away.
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
			return nil, apierror.New(v1.FailInvalidRequest, "'%s' is no way to roll back.", in.ZfsRollbackStrategy).
				Because("field 'zfs_rollback_strategy' has an unknown value").Fix("Use rollback, clone or dynamic, or leave it out.")
		}
	}
	if d, ok := tx.Definitions.Get(s.Definition); ok && rollback.IsReversible(d) && s.Name == d.Rollback.Safety {
		return cancelRollback(tx, d, s, r)
	}
	return RollBack(tx, s, r)
}

// cancelRollback serves a rollback to the safety snapshot of a rollback that is still waiting.
func cancelRollback(tx *model.Tx, d *model.Definition, safety *model.SnapshotDefinition, r *routes.Request) ([]v1.ApiCallRc, error) {
	if err := rollback.Cancel(tx, d, safety); err != nil {
		return nil, err
	}
	refillWhenCleared(r, d.Name)
	return []v1.ApiCallRc{{RetCode: v1.Modified, ObjRefs: map[string]string{"RscDfn": d.Name},
		Message: "The rollback of resource '" + d.Name + "' is cancelled; it gets its previous data back."}}, nil
}

func refillWhenCleared(r *routes.Request, definition string) {
	r.When = func(w *model.World) bool { return rollback.OldReplicasRemoved(w, definition) }
	r.Last = func(tx *model.Tx) ([]v1.ApiCallRc, error) { return rollback.Continue(tx, definition) }
}

// RollBack takes a resource back to one of its snapshots. What is there is kept in a safety snapshot
// until the replicas have been made anew. The request is told what is to be taken, and what comes then.
func RollBack(tx *model.Tx, s *model.SnapshotDefinition, r *routes.Request) ([]v1.ApiCallRc, error) {
	d, err := resourcedefinition.Find(tx.World, s.Definition)
	if err != nil {
		return nil, err
	}
	if err := rollback.Check(tx.World, d, s); err != nil {
		return nil, err
	}
	safety := snapshotting.FreeName(tx.World, d.Name, safetyPrefix+strings.ReplaceAll(tx.NewUUID(), "-", "")[:10])
	r.TakeSnapshots = tx.NewUUID()
	_, notes, err := Order(tx, v1.Snapshot{ResourceName: d.Name, Name: safety}, r.TakeSnapshots)
	if err != nil {
		return nil, err
	}
	ordered, _ := tx.Snapshots.Get(d.Name, safety)
	marked := *ordered
	marked.Safety = &model.Safety{Target: s.Name}
	tx.PutSnapshot(&marked)
	r.Then = func(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
		return nil, giveWay(tx, d.Name, s.Name, safety, r.Taken.InUse[model.Key(d.Name)])
	}
	r.Undo = func(tx *model.Tx) error {
		if unused, ok := tx.Snapshots.Get(d.Name, safety); ok {
			rollback.DiscardUnused(tx, unused)
		}
		return nil
	}
	refillWhenCleared(r, d.Name)
	rc := v1.ApiCallRc{RetCode: v1.Modified, Message: "Resource '" + d.Name + "' goes back to snapshot '" + s.Name + "'.",
		Details: "What was written since is lost then; snapshot '" + safety + "' keeps it until all replicas are there.", ObjRefs: map[string]string{"RscDfn": d.Name, "Snapshot": s.Name}}
	return append([]v1.ApiCallRc{rc}, notes...), nil
}

// giveWay begins the rollback, with both snapshots as they are by then.
func giveWay(tx *model.Tx, definition, name, safety string, used []string) error {
	d, err := resourcedefinition.Find(tx.World, definition)
	if err != nil {
		return err
	}
	s, ok := tx.Snapshots.Get(definition, name)
	kept, taken := tx.Snapshots.Get(definition, safety)
	if !ok || !taken {
		return apicall.NotFound(v1.FailNotFoundSnapshot, describe.SnapshotName(definition, name), "RscDfn", definition, "Snapshot", name)
	}
	return rollback.Start(tx, d, s, kept, used)
}
