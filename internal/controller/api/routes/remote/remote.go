// Package remote is the API of the places outside the cluster that backups go to.
//
// Invariant: keys and passphrases are stored encrypted or not at all, and are in no answer.
package remote

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

const mask = v1.MaskRemote

// Routes lists the calls of the object.
func Routes() []routes.Route {
	create, modify := mask|v1.MaskCreate, mask|v1.MaskModify
	return []routes.Route{
		{Method: "GET", Path: "/remotes", Read: list},
		{Method: "DELETE", Path: "/remotes", Mask: mask | v1.MaskDelete, Write: remove, NoWait: true},
		{Method: "GET", Path: "/remotes/s3", Read: func(w *model.World, _ *routes.Request) (any, error) { return shown(w).S3Remotes, nil }},
		{Method: "POST", Path: "/remotes/s3", Mask: create, Body: routes.New[v1.S3Remote], Reach: reachS3, Write: putS3, NoWait: true},
		{Method: "PUT", Path: "/remotes/s3/{remote}", Mask: modify, Body: routes.New[v1.S3Remote], Reach: reachS3, Write: putS3, NoWait: true},
		{Method: "GET", Path: "/remotes/linstor", Read: func(w *model.World, _ *routes.Request) (any, error) { return shown(w).LinstorRemotes, nil }},
		{Method: "POST", Path: "/remotes/linstor", Mask: create, Body: routes.New[v1.LinstorRemote], Meet: meetCluster, Write: putLinstor, NoWait: true},
		{Method: "PUT", Path: "/remotes/linstor/{remote}", Mask: modify, Body: routes.New[v1.LinstorRemote], Meet: meetCluster, Write: putLinstor, NoWait: true},
		{Method: "GET", Path: "/remotes/ebs", Read: func(w *model.World, _ *routes.Request) (any, error) { return shown(w).EbsRemotes, nil }},
		{Method: "POST", Path: "/remotes/ebs", Mask: create, Body: routes.New[v1.EbsRemote], Write: putEBS, NoWait: true},
		{Method: "PUT", Path: "/remotes/ebs/{remote}", Mask: modify, Body: routes.New[v1.EbsRemote], Write: putEBS, NoWait: true},
	}
}

// Inline is what messages call a remote.
func Inline(n string) string { return "remote '" + n + "'" }

// shown has all remotes without their secrets.
func shown(w *model.World) v1.RemoteList {
	out := v1.RemoteList{S3Remotes: []v1.S3Remote{}, LinstorRemotes: []v1.LinstorRemote{}, EbsRemotes: []v1.EbsRemote{}}
	for r := range w.Remotes.All {
		switch r.Kind {
		case model.RemoteS3:
			out.S3Remotes = append(out.S3Remotes, v1.S3Remote{RemoteName: r.Name, Endpoint: r.Endpoint, Bucket: r.Bucket, Region: r.Region, UsePathStyle: r.PathStyle,
				CACertificate: ifSet(r.CA), RemoteLimits: limitsOf(r)})
		case model.RemoteLinstor:
			out.LinstorRemotes = append(out.LinstorRemotes, v1.LinstorRemote{RemoteName: r.Name, URL: r.Endpoint, ClusterID: r.Cluster, Fingerprint: r.Fingerprint, RemoteLimits: limitsOf(r)})
		case model.RemoteEBS:
			out.EbsRemotes = append(out.EbsRemotes, v1.EbsRemote{RemoteName: r.Name, Endpoint: r.Endpoint, Region: r.Region, AvailabilityZone: r.Zone})
		}
	}
	return out
}

func list(w *model.World, _ *routes.Request) (any, error) { return shown(w), nil }

// Find finds a remote of a kind; an empty kind takes any.
func Find(w *model.World, n string, kind model.RemoteKind) (*model.Remote, error) {
	r, ok := w.Remotes.Get(n)
	if n == model.LocalRemote {
		r, ok = &model.Remote{Name: n, Kind: model.RemoteLinstor}, true
	}
	if !ok {
		// Clients tell an unknown remote by this very code.
		return nil, apierror.New(v1.FailInvalidRemoteName, "Remote '%s' not found.", n).Because("there is no remote of that name").
			Fix("See 'remote list', or create it with 'remote create'.").Ref("Remote", n)
	}
	if kind != "" && r.Kind != kind {
		return nil, apierror.New(v1.FailInvalidRemoteName, "Remote '%s' cannot be used for that.", r.Name).
			Because("it is of kind %s, and one of kind %s is needed", r.Kind, kind).Fix("See 'remote list'.").Ref("Remote", r.Name)
	}
	return r, nil
}

// begun gives the remote that a request makes or changes: a copy of the caller's own, and
// whether it is new.
func begun(tx *model.Tx, r *routes.Request, wanted string, kind model.RemoteKind) (*model.Remote, bool, error) {
	if old := r.Param("remote"); old != "" {
		known, err := Find(tx.World, old, kind)
		if err != nil {
			return nil, false, err
		}
		if known.Name == model.LocalRemote {
			return nil, false, apierror.New(v1.FailInvalidRemoteName, "Remote '%s' cannot be changed.", old).Because("it stands for this cluster itself").Fix("Create a remote with 'remote create linstor'.")
		}
		next := *known
		return &next, false, nil
	}
	if f := name.CheckRemote(wanted); f != nil {
		return nil, false, f
	}
	if _, taken := tx.Remotes.Get(wanted); taken {
		return nil, false, apicall.Exists(v1.FailExistsRemote, Inline(wanted)).Fix("Use another name, or change it with 'remote modify'.").Ref("Remote", wanted)
	}
	return &model.Remote{Name: wanted, UUID: tx.NewUUID(), Kind: kind, Created: tx.Now}, true, nil
}

// stored stores a remote and answers so.
func stored(tx *model.Tx, r *model.Remote, created bool) []v1.ApiCallRc {
	tx.PutRemote(r)
	if created {
		return []v1.ApiCallRc{apicall.Created(Inline(r.Name), r.UUID, "Remote", r.Name)}
	}
	return []v1.ApiCallRc{apicall.Modified(Inline(r.Name), r.UUID, "Remote", r.Name)}
}

func remove(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	n := r.Query.Get("remote_name")
	if n == "" {
		return nil, apierror.New(v1.FailInvalidRequest, "The request does not say which remote is to be deleted.").
			Because("query parameter 'remote_name' is missing").Fix("Name the remote.")
	}
	old, ok := tx.Remotes.Get(n)
	if !ok {
		return []v1.ApiCallRc{apicall.Missing(Inline(n), "Remote", n)}, nil
	}
	for _, p := range volumesAt(tx.World, n) {
		return nil, apierror.New(v1.FailInUse, "Remote '%s' is not deleted.", old.Name).Because("the volumes of storage pool '%s' on node '%s' are there", p.Name, p.Node).
			Fix("Delete the storage pool first.").Ref("Remote", old.Name)
	}
	for _, t := range slices.Collect(tx.Transfers.All) {
		if model.Key(t.Remote) != model.Key(n) {
			continue
		}
		if t.Phase == model.TransferCleaning {
			return nil, apierror.New(v1.FailInUse, "Remote '%s' is not deleted.", old.Name).Because("what a %s of resource '%s' has left there is still being removed", t.Kind, t.Definition).
				Fix("Repeat the command in a while: if the other end does not answer, that is given up after ten minutes.").Ref("Remote", old.Name)
		}
		if t.Active() {
			return nil, apierror.New(v1.FailInUse, "Remote '%s' is not deleted.", old.Name).Because("a %s of resource '%s' is under way there", t.Kind, t.Definition).
				Fix("Repeat the command when it has ended, or end it with 'backup abort %s %s'.", old.Name, t.Definition).Ref("Remote", old.Name)
		}
		tx.DeleteTransfer(t)
	}
	tx.DeleteRemote(n)
	return []v1.ApiCallRc{apicall.Deleted(Inline(old.Name), old.UUID, "Remote", old.Name)}, nil
}
