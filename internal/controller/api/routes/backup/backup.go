// Package backup is the API of backups at remotes, and what follows from how far nodes are with
// them. A backup is a snapshot that was shipped; restoring makes a snapshot again, and
// replicas of it.
//
// Invariant: a transfer is stored before anything is done for it, and ends as a success or
// with a reason; what it has left by then is removed. Nothing that another backup rests on is
// deleted without it.
package backup

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/remote"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	path = "/remotes/{remote}/backups"
	mask = v1.MaskBackup
)

// Routes lists the calls of the object.
func Routes() []routes.Route {
	return append(linstorRoutes(), []routes.Route{
		{Method: "GET", Path: path, Catalogue: true, Read: list},
		{Method: "POST", Path: path, Success: 201, Mask: mask | v1.MaskCreate, Body: routes.New[v1.BackupCreate], Write: create, NoWait: true},
		{Method: "POST", Path: path + "/restore", Success: 201, Catalogue: true, Mask: mask | v1.MaskCreate, Body: routes.New[v1.BackupRestore], Write: restore, NoWait: true},
		{Method: "POST", Path: path + "/verify", Success: 201, Catalogue: true, Mask: mask | v1.MaskCreate, Body: routes.New[v1.BackupVerify], Write: verify, NoWait: true},
		{Method: "POST", Path: path + "/ship", Success: 201, Mask: mask | v1.MaskCreate, Body: routes.New[v1.BackupShip], Write: send, NoWait: true},
		{Method: "POST", Path: receivePath, Success: 201, Mask: mask | v1.MaskCreate, Body: routes.New[v1.BackupReceive], Write: receive, NoWait: true},
		{Method: "GET", Path: receivePath + "/{id}", Read: received},
		{Method: "DELETE", Path: receivePath + "/{id}", Mask: mask | v1.MaskDelete, Write: endReceive, NoWait: true},
		{Method: "POST", Path: path + "/abort", Mask: mask | v1.MaskModify, Body: routes.New[v1.BackupAbort], Write: abort, NoWait: true},
		{Method: "POST", Path: path + "/info", Catalogue: true, Body: routes.New[v1.BackupInfoRequest], Read: info},
		{Method: "DELETE", Path: path, Catalogue: true, Mask: mask | v1.MaskDelete, Write: remove, NoWait: true},
		{Method: "GET", Path: "/view/backup/queue", Read: queue},
	}...)
}

// bucket finds the remote of a call, and makes sure that its keys can be used.
func bucket(w *model.World, r *routes.Request) (*model.Remote, error) {
	rem, err := remote.Find(w, r.Param("remote"), model.RemoteS3)
	if err != nil {
		return nil, err
	}
	_, err = remote.Open(w, rem)
	return rem, err
}

// all lists the transfers; the tx may change while the caller walks over the list.
func all(w *model.World) []*model.Transfer { return slices.Collect(w.Transfers.All) }

// of lists the transfers of a kind that a remote has of a definition.
func of(w *model.World, definition, rem string, kind model.TransferKind) []*model.Transfer {
	var out []*model.Transfer
	for t := range w.Transfers.Under(definition) {
		if t.Kind == kind && model.Key(t.Remote) == model.Key(rem) {
			out = append(out, t)
		}
	}
	return out
}

// abort ends the backups and restores of a resource that are under way.
func abort(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	in := r.Body.(*v1.BackupAbort)
	rem, err := remote.Find(tx.World, r.Param("remote"), "")
	if err != nil {
		return nil, err
	}
	if in.RscName == "" {
		return nil, apierror.New(v1.FailInvalidRequest, "The request does not say which backup is to be ended.").
			Because("field 'rsc_name' is missing").Fix("Name the resource.")
	}
	var out []v1.ApiCallRc
	for _, t := range slices.Collect(tx.Transfers.Under(in.RscName)) {
		both := in.Create == in.Restore
		wanted := t.Kind == model.TransferBackup && (both || in.Create) || t.Kind == model.TransferRestore && (both || in.Restore) ||
			both && (t.Kind == model.TransferVerify || t.Kind == model.TransferRestoreTest)
		if !t.Active() || t.Phase == model.TransferCleaning || irrevocable(t) || !wanted || model.Key(t.Remote) != model.Key(rem.Name) ||
			in.Snapshot != "" && model.Key(t.Snapshot) != model.Key(in.Snapshot) {
			continue
		}
		Fail(tx, t, "it was aborted", true)
		out = append(out, v1.ApiCallRc{RetCode: v1.Modified, Message: "The " + string(t.Kind) + " of resource '" + t.Definition + "' was aborted.",
			Details: "What is left of it is being removed.", ObjRefs: map[string]string{"RscDfn": t.Definition, "Snapshot": t.Snapshot, "Remote": rem.Name}})
	}
	if len(out) == 0 {
		return []v1.ApiCallRc{{RetCode: v1.WarnNotFound, Message: "No backup or restore of resource '" + in.RscName + "' is under way at remote '" + rem.Name + "'."}}, nil
	}
	return out, nil
}
