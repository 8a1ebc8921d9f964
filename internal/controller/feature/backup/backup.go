package backup

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/backingup"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup/remote"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	mask = v1.MaskBackup
	// maxOfferBytes limits a request that contains the manifest of a snapshot.
	maxOfferBytes = 2 << 20
)

func routes() []route.Route {
	return slices.Concat([]route.Route{
		route.Read("GET /v1/remotes/{remote}/backups", list, route.Spec{
			Access: authz.Readers, NeedsCatalog: true, Query: "rsc_name snap_name",
			Summary: "List the backups on a remote.",
		}),
		route.Write("POST /v1/remotes/{remote}/backups", create, route.Spec{
			Name: "Backup.Create", Access: authz.Operators, Status: 201, Mask: mask | v1.MaskCreate,
			NoWait:  true,
			Summary: "Start a backup.",
		}),
		route.Write("POST /v1/remotes/{remote}/backups/restore", restore, route.Spec{
			Name: "Backup.Restore", Access: authz.Operators, Status: 201, NeedsCatalog: true,
			Mask: mask | v1.MaskCreate, NoWait: true,
			Summary: "Start to restore a backup.",
		}),
		route.Write("POST /v1/remotes/{remote}/backups/verify", verify, route.Spec{
			Name: "Backup.Verify", Access: authz.Operators, Status: 201, NeedsCatalog: true,
			Mask: mask | v1.MaskCreate, NoWait: true,
			Summary: "Start a verification or a restore test.",
		}),
		route.Write("POST /v1/remotes/{remote}/backups/abort", abort, route.Spec{
			Name: "Backup.Abort", Access: authz.Operators, Mask: mask | v1.MaskModify, NoWait: true,
			Summary: "Abort the transfers of a resource.",
		}),
		route.Query("POST /v1/remotes/{remote}/backups/info", restoreInfo, route.Spec{
			Access: authz.Readers, NeedsCatalog: true,
			Summary: "Get the space that a restore needs.",
		}),
		route.Write("POST /v1/remotes/{remote}/backups/restore-all", restoreAll, route.Spec{
			Access: authz.Operators, Status: 201, NeedsCatalog: true, Mask: mask | v1.MaskCreate, NoWait: true,
			Summary: "Restore many resources.",
		}),
		route.Query("POST /v1/remotes/{remote}/backups/retention", previewRetention, route.Spec{
			Access: authz.Readers, NeedsCatalog: true,
			Summary: "Preview which backups a schedule keeps.",
		}),
		route.Command("DELETE /v1/remotes/{remote}/backups", remove, route.Spec{
			Access: authz.Provisioners, NeedsCatalog: true, Mask: mask | v1.MaskDelete, NoWait: true,
			Query: "id id_prefix s3key s3key_force timestamp resource_name node_name " +
				"all all_local_cluster cascading keep_snaps when_unused dryrun",
			Summary: "Delete backups.",
		}),
		route.Read("GET /v1/view/backup/queue", listQueue, route.Spec{
			Access: authz.Readers, Query: "nodes snapshots resources remotes snap_to_node",
			Summary: "List the backups that are waiting.",
		}),
	}, linstorRoutes(), shippingRoutes())
}

// shippingRoutes returns the endpoints for transfers between clusters.
func shippingRoutes() []route.Route {
	return []route.Route{
		route.Write("POST /v1/remotes/{remote}/backups/ship", send, route.Spec{
			Name: "Backup.Ship", Access: authz.Operators, Status: 201, Mask: mask | v1.MaskCreate, NoWait: true,
			Summary: "Start to send a snapshot to another cluster.",
		}),
		route.Write("POST /v1/internal/backups/receive", receive, route.Spec{
			Name: "Backup.Receive", Access: authz.Receivers, Status: 201, Mask: mask | v1.MaskCreate,
			MaxBodyBytes: maxOfferBytes, NoWait: true,
			Summary: "Prepare to receive a snapshot from another Holdfast cluster.",
		}),
		route.Read("GET /v1/internal/backups/receive/{id}", receiveStatus, route.Spec{
			Name: "Backup.ReceiveStatus", Access: authz.Receivers,
			Summary: "Get the state of an incoming transfer.",
		}),
		route.Command("DELETE /v1/internal/backups/receive/{id}", abortReceive, route.Spec{
			Name: "Backup.AbortReceive", Access: authz.Receivers, Mask: mask | v1.MaskDelete, NoWait: true,
			Summary: "Abort an incoming transfer.",
		}),
	}
}

// findS3Remote returns an S3 remote and checks that its credentials can be used.
func findS3Remote(w *model.World, name string) (*model.Remote, error) {
	rem, err := remote.Find(w, name, model.RemoteS3)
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
func abort(tx *model.Tx, r *route.Request, in *v1.BackupAbort) ([]v1.ApiCallRc, error) {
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
