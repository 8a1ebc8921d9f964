package backup

import (
	"errors"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/rollback"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A forced restore fetches the backup as a snapshot of the resource, and rolls the resource back to
// it. So the old data stays until all of the new data is there, and a resource in use is left alone.

// keyAllowForce is the property by which a resource lets a restore replace its data.
const keyAllowForce = "BackupShipping/AllowForceRestore"

// deployed tells whether a definition has replicas.
func deployed(w *model.World, definition string) bool {
	for range w.Resources.Under(definition) {
		return true
	}
	return false
}

// replaceable refuses now what would be refused once the snapshot of a backup has arrived.
func replaceable(tx *model.Tx, d *model.Definition, s *model.SnapshotDefinition) error {
	if !deployed(tx.World, d.Name) {
		return restoring.CheckVolumes(s, d)
	}
	refused := apierror.New(v1.FailExistsResource, "The data of resource '%s' is not replaced.", d.Name).Ref("RscDfn", d.Name)
	if allowed, _ := tx.Prop(d, keyAllowForce); !strings.EqualFold(allowed, "true") {
		return refused.Because("property %s is not true", keyAllowForce).Fix("Use 'resource-definition set-property %s %s true'.", d.Name, keyAllowForce)
	}
	n := s.Nodes[0]
	if r, ok := tx.Resources.Get(d.Name, n.Node); ok && r.Diskless == model.Diskful && !slices.Equal(r.Stack, n.Stack) {
		return refused.Because("it has the layers %v, and the backup has %v", r.Stack, n.Stack).Fix("Restore the backup into a new resource.")
	}
	n.Created, n.Incoming = &tx.Now, false
	arrived := *s
	arrived.Nodes = []model.SnapshotNode{n}
	return rollback.Check(tx.World, d, &arrived)
}

// replicaNode is an online node on which a resource has a disk; empty for none.
func replicaNode(w *model.World, definition string) string {
	for r := range w.Resources.Under(definition) {
		if r.Diskless == model.Diskful && r.Deleting == nil && w.Online(r.Node) {
			return r.Node
		}
	}
	return ""
}

// errEnded is a transfer that was aborted while something was done for it.
var errEnded = errors.New("the restore has been ended")

// Replace begins the rollback of a forced restore whose snapshot has arrived. The request is told
// what snapshot is to be taken, and what comes then.
func Replace(tx *model.Tx, t *model.Transfer, r *routes.Request) error {
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	if !ok || s.UUID != t.SnapshotUUID {
		return errors.New("its snapshot was deleted in the meantime")
	}
	if _, err := snapshot.RollBack(tx, s, r); err != nil {
		return err
	}
	giveWay := r.Then
	r.Then = func(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
		now, ok := tx.Transfers.Get(t.Definition, t.ID)
		if !ok || now.Phase != model.TransferReplacing {
			return nil, errEnded
		}
		next := *now
		next.Phase = model.TransferRestoring
		tx.PutTransfer(&next)
		return giveWay(tx, r)
	}
	return nil
}

// undone tells whether the rollback of a forced restore has turned back to the old data.
func undone(w *model.World, t *model.Transfer) bool {
	d, ok := w.Definitions.Get(t.Definition)
	return ok && t.Replace && d.Rollback != nil && d.Rollback.Snapshot == d.Rollback.Safety
}

// irrevocable tells whether the old replicas of a forced restore are being removed already.
func irrevocable(t *model.Transfer) bool { return t.Replace && t.Phase == model.TransferRestoring }
