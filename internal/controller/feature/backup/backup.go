// Package backup implements the backup endpoints and the state transitions of backup transfers. A backup is a
// snapshot that was shipped to a remote; a restore downloads it as a snapshot and creates replicas from that
// snapshot.
//
// Invariants: a transfer is committed before any work for it starts. It ends either successfully or, after
// its partial data has been removed, with the reason for its failure. A backup is never deleted while an
// incremental backup that depends on it remains.
package backup

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	path = "/remotes/{remote}/backups"
	mask = v1.MaskBackup
	// maxOfferBytes limits a request that contains the manifest of a snapshot.
	maxOfferBytes = 2 << 20
)

// Routes returns the backup endpoints.
func Routes() []route.Route {
	return slices.Concat(linstorRoutes(), shippingRoutes(), []route.Route{
		{Method: "GET", Path: path, NeedsCatalog: true, Read: list},
		{
			Method:  "POST",
			Path:    path,
			Success: 201,
			Mask:    mask | v1.MaskCreate,
			Body:    route.New[v1.BackupCreate],
			Write:   create,
			NoWait:  true,
		},
		{
			Method:       "POST",
			Path:         path + "/restore",
			Success:      201,
			NeedsCatalog: true,
			Mask:         mask | v1.MaskCreate,
			Body:         route.New[v1.BackupRestore],
			Write:        restore,
			NoWait:       true,
		},
		{
			Method:       "POST",
			Path:         path + "/verify",
			Success:      201,
			NeedsCatalog: true,
			Mask:         mask | v1.MaskCreate,
			Body:         route.New[v1.BackupVerify],
			Write:        verify,
			NoWait:       true,
		},
		{
			Method: "POST",
			Path:   path + "/abort",
			Mask:   mask | v1.MaskModify,
			Body:   route.New[v1.BackupAbort],
			Write:  abort,
			NoWait: true,
		},
		{
			Method:       "POST",
			Path:         path + "/info",
			NeedsCatalog: true,
			Body:         route.New[v1.BackupInfoRequest],
			Read:         restoreInfo,
		},
		{Method: "POST", Path: path + "/restore-all", Success: 201, NeedsCatalog: true, Mask: mask | v1.MaskCreate,
			Body: route.New[v1.BackupRestoreAll], Write: restoreAll, NoWait: true},
		{Method: "POST", Path: path + "/retention", NeedsCatalog: true, Body: route.New[v1.RetentionRequest],
			Read: previewRetention},
		{Method: "DELETE", Path: path, NeedsCatalog: true, Mask: mask | v1.MaskDelete, Write: remove, NoWait: true},
		{Method: "GET", Path: "/view/backup/queue", Read: listQueue},
	})
}

// shippingRoutes returns the endpoints for transfers between clusters.
func shippingRoutes() []route.Route {
	return []route.Route{
		{
			Method:  "POST",
			Path:    path + "/ship",
			Success: 201,
			Mask:    mask | v1.MaskCreate,
			Body:    route.New[v1.BackupShip],
			Write:   send,
			NoWait:  true,
		},
		{
			Method:       "POST",
			Path:         receivePath,
			Success:      201,
			Mask:         mask | v1.MaskCreate,
			Body:         route.New[v1.BackupReceive],
			MaxBodyBytes: maxOfferBytes,
			Write:        receive,
			NoWait:       true,
		},
		{Method: "GET", Path: receivePath + "/{id}", Read: receiveStatus},
		{Method: "DELETE", Path: receivePath + "/{id}", Mask: mask | v1.MaskDelete, Write: abortReceive, NoWait: true},
	}
}

// findS3Remote returns the S3 remote named in a request and checks that its credentials can be used.
func findS3Remote(w *model.World, r *route.Request) (*model.Remote, error) {
	rem, err := remote.Find(w, r.Param("remote"), model.RemoteS3)
	if err != nil {
		return nil, err
	}
	_, err = remote.S3Settings(w, rem)
	return rem, err
}

// allTransfers returns all transfers as a slice, so that the caller may modify the Tx while iterating.
func allTransfers(w *model.World) []*model.Transfer { return slices.Collect(w.Transfers.All) }

// transfersOf returns the transfers of one kind for a resource definition and a remote.
func transfersOf(w *model.World, definition, rem string, kind model.TransferKind) []*model.Transfer {
	var out []*model.Transfer
	for t := range w.Transfers.Under(definition) {
		if t.Kind == kind && model.Key(t.Remote) == model.Key(rem) {
			out = append(out, t)
		}
	}
	return out
}

// abort cancels the running backups and restores of a resource.
func abort(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.BackupAbort)
	rem, err := remote.Find(tx.World, r.Param("remote"), "")
	if err != nil {
		return nil, err
	}
	if in.RscName == "" {
		return nil, apierror.New(v1.FailInvalidRequest, "The request does not specify which backup to abort.").
			Because("field 'rsc_name' is missing").Fix("Specify the resource.")
	}
	var out []v1.ApiCallRc
	for _, t := range slices.Collect(tx.Transfers.Under(in.RscName)) {
		abortable := t.Active() && t.Phase != model.TransferCleaning && !isIrrevocable(t)
		if !abortable || !matchesAbort(t, in) || model.Key(t.Remote) != model.Key(rem.Name) {
			continue
		}
		backingup.Fail(tx, t, "it was aborted", true)
		out = append(out, v1.ApiCallRc{
			RetCode: v1.Modified,
			Message: "The " + route.TransferKindName(t.Kind) + " of resource '" + t.Definition + "' was aborted.",
			Details: "Its partial data is being removed.",
			ObjRefs: map[string]string{"RscDfn": t.Definition, "Snapshot": t.Snapshot, "Remote": rem.Name},
		})
	}
	if len(out) == 0 {
		return []v1.ApiCallRc{{
			RetCode: v1.InfoNoop,
			Message: "No backup or restore of resource '" + in.RscName + "' is in progress on remote '" +
				rem.Name + "'.",
		}}, nil
	}
	return out, nil
}

// matchesAbort reports whether an abort request selects a transfer by its snapshot and its kind.
func matchesAbort(t *model.Transfer, in *v1.BackupAbort) bool {
	if in.Snapshot != "" && model.Key(t.Snapshot) != model.Key(in.Snapshot) {
		return false
	}
	allKinds := in.Create == in.Restore
	if t.Kind == model.TransferBackup {
		return allKinds || in.Create
	}
	if t.Kind == model.TransferRestore {
		return allKinds || in.Restore
	}
	return allKinds && isVerification(t)
}

// isVerification reports whether a transfer is a verification or a restore test.
func isVerification(t *model.Transfer) bool {
	return t.Kind == model.TransferVerify || t.Kind == model.TransferRestoreTest
}
