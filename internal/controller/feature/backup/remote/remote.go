// Package remote implements the endpoints for remotes, the destinations for backups outside the cluster.
//
// Invariant: keys and passphrases are only stored encrypted, and no response contains them.
package remote

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

const mask = v1.MaskRemote

// UseCheck returns an error if something outside of this package depends on a remote.
type UseCheck func(w *model.World, remote string) error

// Routes returns the remote endpoints.
func Routes(checkUnused UseCheck) []route.Route {
	return slices.Concat([]route.Route{
		route.Read("GET /v1/remotes", list, route.Spec{
			Name: "Remote.List", Access: authz.Readers,
			Summary: "List all remotes.",
		}),
		route.Command("DELETE /v1/remotes", checkUnused.remove, route.Spec{
			Access: authz.Administrators, Mask: mask | v1.MaskDelete, NoWait: true, Query: "remote_name",
			Summary: "Delete a remote.",
		}),
		route.Read("GET /v1/remotes/s3", listS3, route.Spec{
			Name: "Remote.ListS3", Access: authz.Readers,
			Summary: "List S3 remotes.",
		}),
		route.Write("POST /v1/remotes/s3", putS3, route.Spec{
			Name: "Remote.CreateS3", Access: authz.Provisioners, Mask: mask | v1.MaskCreate,
			ProbeRemote: bucketToProbe, NoWait: true,
			Summary: "Create an S3 remote.",
		}),
		route.Write("PUT /v1/remotes/s3/{remote}", putS3, route.Spec{
			Name: "Remote.ModifyS3", Access: authz.Provisioners,
			NeedsCatalogFor: func(r *route.Request) bool { return r.Body.(*v1.S3Remote).ForgetOldKeys },
			Mask:            mask | v1.MaskModify, ProbeRemote: bucketToProbe, NoWait: true,
			Summary: "Change an S3 remote.",
		}),
		route.Read("GET /v1/remotes/linstor", listLinstor, route.Spec{
			Name: "Remote.ListLinstor", Access: authz.Readers,
			Summary: "List the remotes that are other clusters.",
		}),
		route.Write("POST /v1/remotes/linstor", putLinstor, route.Spec{
			Name: "Remote.CreateLinstor", Access: authz.Provisioners, Mask: mask | v1.MaskCreate,
			ProbeCluster: clusterToProbe, NoWait: true,
			Summary: "Create a remote for another cluster.",
		}),
		route.Write("PUT /v1/remotes/linstor/{remote}", putLinstor, route.Spec{
			Name: "Remote.ModifyLinstor", Access: authz.Administrators, Mask: mask | v1.MaskModify,
			ProbeCluster: clusterToProbe, NoWait: true,
			Summary: "Change a remote for another cluster.",
		}),
	}, ebsRoutes())
}

func ebsRoutes() []route.Route {
	return []route.Route{
		route.Read("GET /v1/remotes/ebs", listEBS, route.Spec{
			Name: "Remote.ListEbs", Access: authz.Readers,
			Summary: "List Amazon EBS remotes.",
		}),
		route.Write("POST /v1/remotes/ebs", putEBS, route.Spec{
			Name: "Remote.CreateEbs", Access: authz.Administrators, Mask: mask | v1.MaskCreate, NoWait: true,
			Summary: "Create an Amazon EBS remote.",
		}),
		route.Write("PUT /v1/remotes/ebs/{remote}", putEBS, route.Spec{
			Name: "Remote.ModifyEbs", Access: authz.Administrators, Mask: mask | v1.MaskModify, NoWait: true,
			Summary: "Change an Amazon EBS remote.",
		}),
	}
}

// DisplayName returns the name of a remote for use in messages.
func DisplayName(n string) string { return "remote '" + n + "'" }

func list(w *model.World, _ *route.Request) (v1.RemoteList, error) { return render.Remotes(w), nil }

// Find returns the named remote, which must be of the given kind. An empty kind matches any remote.
func Find(w *model.World, n string, kind model.RemoteKind) (*model.Remote, error) {
	r, ok := w.Remotes.Get(n)
	if n == model.LocalRemote {
		r, ok = &model.Remote{Name: n, Kind: model.RemoteLinstor}, true
	}
	if !ok {
		// Clients recognize an unknown remote by this exact code.
		return nil, apierror.New(v1.FailInvalidRemoteName, "Remote '%s' not found.", n).
			Because("no remote has that name").
			Fix("See 'remote list', or create it with 'remote create'.").Ref("Remote", n)
	}
	if kind != "" && r.Kind != kind {
		return nil, apierror.New(v1.FailInvalidRemoteName, "Remote '%s' cannot be used for this operation.", r.Name).
			Because("its kind is %s, but kind %s is required", r.Kind, kind).
			Fix("See 'remote list'.").Ref("Remote", r.Name)
	}
	return r, nil
}

// findToModify is like Find, but reports an unknown remote with status 404.
func findToModify(w *model.World, n string, kind model.RemoteKind) (*model.Remote, error) {
	if _, ok := w.Remotes.Get(n); !ok && n != model.LocalRemote {
		return nil, apicall.NotFound(v1.FailNotFoundRemote, DisplayName(n), "Remote", n).Fix("See 'remote list'.")
	}
	return Find(w, n, kind)
}

// prepareRemote returns a modifiable copy of the remote that a request changes, or a new remote, and reports
// whether it is new.
func prepareRemote(
	tx *model.Tx, r *route.Request, newName string, kind model.RemoteKind,
) (*model.Remote, bool, error) {
	if old := r.Param("remote"); old != "" {
		existing, err := findToModify(tx.World, old, kind)
		if err != nil {
			return nil, false, err
		}
		if existing.Name == model.LocalRemote {
			return nil, false, apierror.New(v1.FailInvalidRemoteName, "Remote '%s' cannot be changed.", old).
				Because("it refers to this cluster").Fix("Create a remote with 'remote create linstor'.")
		}
		next := *existing
		return &next, false, nil
	}
	if f := name.CheckRemote(newName); f != nil {
		return nil, false, f
	}
	if _, exists := tx.Remotes.Get(newName); exists {
		return nil, false, apicall.AlreadyExists(v1.FailExistsRemote, DisplayName(newName)).
			Fix("Use another name, or change it with 'remote modify'.").Ref("Remote", newName)
	}
	return &model.Remote{Name: newName, UUID: tx.NewUUID(), Kind: kind, Created: tx.Now}, true, nil
}

// putRemote stores a remote and returns the response.
func putRemote(tx *model.Tx, r *model.Remote, created bool) []v1.ApiCallRc {
	tx.PutRemote(r)
	if created {
		return []v1.ApiCallRc{apicall.Created(DisplayName(r.Name), r.UUID, "Remote", r.Name)}
	}
	return []v1.ApiCallRc{apicall.Modified(DisplayName(r.Name), r.UUID, "Remote", r.Name)}
}

func (checkUnused UseCheck) remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	n := r.Query.Get("remote_name")
	if n == "" {
		return nil, apierror.New(v1.FailInvalidRequest, "The request does not specify which remote to delete.").
			Because("query parameter 'remote_name' is missing").Fix("Specify the remote.")
	}
	old, ok := tx.Remotes.Get(n)
	if !ok {
		return []v1.ApiCallRc{apicall.NothingToDelete(DisplayName(n), "Remote", n)}, nil
	}
	if err := cmp.Or(checkAdministrator(r, old, &model.Remote{}), checkUnused(tx.World, old.Name)); err != nil {
		return nil, err
	}
	for _, p := range ebsPools(tx.World, n) {
		return nil, apierror.New(v1.FailInUse, "Cannot delete remote '%s'.", old.Name).
			Because("it contains the volumes of storage pool '%s' on node '%s'", p.Name, p.Node).
			Fix("Delete the storage pool first.").Ref("Remote", old.Name)
	}
	for _, t := range slices.Collect(tx.Transfers.All) {
		if model.Key(t.Remote) != model.Key(n) {
			continue
		}
		if t.Phase == model.TransferCleaning {
			return nil, apierror.New(v1.FailInUse, "Cannot delete remote '%s'.", old.Name).
				Because("the partial data of a %s of resource '%s' is still being removed",
					route.TransferKindName(t.Kind), t.Definition).
				Fix("Repeat the command later. If the remote does not respond, "+
					"the cleanup is abandoned after ten minutes.").Ref("Remote", old.Name)
		}
		if t.Active() {
			return nil, apierror.New(v1.FailInUse, "Cannot delete remote '%s'.", old.Name).
				Because("a %s of resource '%s' is in progress", route.TransferKindName(t.Kind), t.Definition).
				Fix("Repeat the command when it has finished, or abort it with 'backup abort %s %s'.",
					old.Name, t.Definition).Ref("Remote", old.Name)
		}
		tx.DeleteTransfer(t)
	}
	tx.DeleteRemote(n)
	return []v1.ApiCallRc{apicall.Deleted(DisplayName(old.Name), old.UUID, "Remote", old.Name)}, nil
}

func listEBS(w *model.World, _ *route.Request) ([]v1.EbsRemote, error) {
	return render.Remotes(w).EbsRemotes, nil
}

func listS3(w *model.World, _ *route.Request) ([]v1.S3Remote, error) {
	return render.Remotes(w).S3Remotes, nil
}

func listLinstor(w *model.World, _ *route.Request) ([]v1.LinstorRemote, error) {
	return render.Remotes(w).LinstorRemotes, nil
}
