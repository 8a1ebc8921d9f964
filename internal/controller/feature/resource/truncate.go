package resource

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/definition"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/trash"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// truncate deletes all replicas of a resource, but keeps its snapshots.
func truncate(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	name := r.Param("resource")
	d, exists := tx.Definitions.Get(name)
	if !exists {
		return []v1.ApiCallRc{apicall.NothingToDelete(describe.DefinitionName(name), "RscDfn", name)}, nil
	}
	if b := definition.BusyReason(tx.World, d); b != nil {
		return nil, apierror.New(v1.FailInUse, "Resource '%s' cannot be truncated.", d.Name).
			Because("%s", b.Cause).Fix("%s", b.Correction).Ref("RscDfn", d.Name)
	}
	for _, res := range slices.Collect(tx.Resources.Under(d.Name)) {
		if err := checkDeletable(tx.World, res); err != nil {
			return nil, err
		}
		if res.Deleting != nil {
			replica.RetryDeletion(tx, res)
			r.AwaitReplicas = append(r.AwaitReplicas, [2]string{d.Name, res.Node})
		}
		replica.Delete(tx, res)
	}
	trash.Keep(tx, d.Name)
	next := *d
	next.Truncated = true
	tx.PutDefinition(&next)
	done := v1.ApiCallRc{RetCode: v1.Deleted, Message: "Resource '" + d.Name + "' truncated.",
		ObjRefs: map[string]string{"RscDfn": d.Name}}
	rcs := []v1.ApiCallRc{done}
	if r.Bool("delete_empty_resource_definition", false) {
		rcs = append(rcs, definition.RemoveIfEmpty(tx, r.Param("resource"))...)
	}
	return rcs, nil
}
