package backup

import (
	"errors"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/restoring"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/rollback"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// A forced restore downloads the backup as a snapshot of the resource and then rolls the resource back to it.
// The old data therefore remains until all of the new data has arrived, and a resource that is in use is not
// changed.

// keyAllowForce is the property that allows a restore to replace the data of a resource.
const keyAllowForce = "BackupShipping/AllowForceRestore"

// hasReplicas reports whether a resource definition has any replicas.
func hasReplicas(w *model.World, definition string) bool {
	for range w.Resources.Under(definition) {
		return true
	}
	return false
}

// checkReplaceable performs, before the download, the checks that the rollback would perform after it.
func checkReplaceable(tx *model.Tx, d *model.Definition, s *model.SnapshotDefinition) error {
	if err := restoring.CheckVolumes(s, d); err != nil || !hasReplicas(tx.World, d.Name) {
		return err
	}
	rejection := apierror.New(v1.FailExistsResource, "Cannot replace the data of resource '%s'.",
		d.Name).Ref("RscDfn", d.Name)
	if allowed, _ := tx.Prop(d, keyAllowForce); !strings.EqualFold(allowed, "true") {
		return rejection.Because("property %s is not true", keyAllowForce).
			Fix("Use 'resource-definition set-property %s %s true'.", d.Name, keyAllowForce)
	}
	n := s.Nodes[0]
	if r, ok := tx.Resources.Get(d.Name, n.Node); ok && r.Diskless == model.Diskful && !slices.Equal(r.Stack, n.Stack) {
		return rejection.Because("it has the layers %v, but the backup has %v", r.Stack, n.Stack).
			Fix("Restore the backup into a new resource.")
	}
	n.Created, n.Incoming = &tx.Now, false
	downloaded := *s
	downloaded.Nodes = []model.SnapshotNode{n}
	return rollback.Check(tx.World, d, &downloaded)
}

// replicaNode returns an online node with a diskful replica of a resource, or "".
func replicaNode(w *model.World, definition string) string {
	for r := range w.Resources.Under(definition) {
		if r.Diskless == model.Diskful && r.Deleting == nil && w.Online(r.Node) {
			return r.Node
		}
	}
	return ""
}

// Replace starts the rollback of a forced restore whose snapshot has been downloaded, unless it is running. It
// returns an error if the rollback has failed before it changed anything. A rollback that was merely
// interrupted is repeated.
func Replace(tx *model.Tx, t *model.Transfer) error {
	if op, ok := tx.Operations.Get(t.Rollback); ok && !op.Interrupted {
		return operation.ErrorOf(op)
	}
	s, ok := tx.Snapshots.Get(t.Definition, t.Snapshot)
	if !ok || s.UUID != t.SnapshotUUID {
		return errors.New("its snapshot was deleted in the meantime")
	}
	// The resource may have got its first replicas, or lost the permission, during the download.
	if d, exists := tx.Definitions.Get(t.Definition); exists {
		if err := checkReplaceable(tx, d, s); err != nil {
			return err
		}
	}
	next := *t
	next.Rollback = tx.NewUUID()
	tx.PutTransfer(&next)
	_, err := snapshot.RollBack(tx, s, next.Rollback, t.ID)
	return err
}

// replacementFailure returns why the rollback of a forced restore does not take effect, or "".
func replacementFailure(w *model.World, t *model.Transfer) string {
	op, ok := w.Operations.Get(t.Rollback)
	switch {
	case ok && op.Problem != nil:
		return "the data of the resource was not replaced: " + op.Problem.Cause
	case ok && op.Canceled:
		return "the replacement of the data was canceled"
	case isReverted(w, t):
		return "no replica could be created from the backup, and the resource was reverted to its previous data; " +
			"'holdfast status' shows the reason"
	}
	return ""
}

// isReverted reports whether the rollback of a forced restore has reverted to the old data.
func isReverted(w *model.World, t *model.Transfer) bool {
	d, ok := w.Definitions.Get(t.Definition)
	rollingBack := ok && t.Replace && d.Rollback != nil
	return rollingBack && d.Rollback.Snapshot == d.Rollback.SafetySnapshot
}

// isIrrevocable reports whether the old replicas of a forced restore are already being deleted.
func isIrrevocable(t *model.Transfer) bool { return t.Replace && t.Phase == model.TransferRestoring }
