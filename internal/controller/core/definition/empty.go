package definition

import (
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// BusyReason returns the gateway target or operation that needs the replicas of a resource, or nil if there is none.
// Operations that only read a snapshot do not need them.
func BusyReason(w *model.World, d *model.Definition) *replica.Blocker {
	if t, ok := w.TargetOf(d.Name); ok {
		return replica.Blocked(fmt.Sprintf("it holds the data of the %s target '%s'", t.Kind, t.ID),
			"Delete the target with 'holdfast gateway'.")
	}
	isCloning := d.Clone != nil && d.Clone.Snapshot != ""
	if isCloning || d.Rollback != nil {
		return replica.Blocked("it is being cloned or rolled back",
			"Wait for the operation, or cancel it; see 'operation list'.")
	}
	return nil
}

// RemoveIfEmpty deletes a definition if all of its replicas and snapshots are deleted or being deleted.
func RemoveIfEmpty(tx *model.Tx, definition string) []v1.ApiCallRc {
	d, exists := tx.Definitions.Get(definition)
	if !exists || d.Deleting != nil {
		return nil
	}
	cause := BusyReason(tx.World, d).Problem()
	for res := range tx.Resources.Under(d.Name) {
		if res.Deleting == nil {
			cause = "it has replicas"
		}
	}
	for s := range tx.UserSnapshots(d.Name) {
		if s.Deleting == nil {
			cause = "it has snapshots"
		}
	}
	if cause != "" {
		return []v1.ApiCallRc{apicall.Info(v1.InfoNoop, "Resource definition '"+d.Name+"' is kept: "+cause+".")}
	}
	next := *d
	next.Deleting = new(tx.Now)
	tx.PutDefinition(&next)
	return []v1.ApiCallRc{apicall.Deleted(describe.DefinitionName(d.Name), d.UUID, "RscDfn", d.Name)}
}
