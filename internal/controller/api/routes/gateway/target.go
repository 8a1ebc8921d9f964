// Package gateway is the API of the gateway: resources that clients outside the cluster reach
// by iSCSI, NVMe/TCP or NFS. Its calls and bodies are those of LINSTOR Gateway.
//
// Invariant: a target is made with its resource in one change, or not at all. What a user
// writes reaches agents only after it was checked to be a name, an address or a password.
package gateway

import (
	"slices"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const mask = v1.MaskResourceDefinition

// Routes lists the calls; their paths are below /api/v2.
func Routes() (out []routes.Route) {
	for _, kind := range []model.TargetKind{model.TargetISCSI, model.TargetNVMe, model.TargetNFS} {
		k, path := of(kind), "/"+string(kind)
		out = append(out,
			routes.Route{Method: "GET", Path: path, Read: k.list},
			routes.Route{Method: "POST", Path: path, Success: 201, Mask: mask | v1.MaskCreate, Body: routes.New[v1.GatewayTarget], Write: k.create},
			routes.Route{Method: "GET", Path: path + "/{target}", Read: k.get},
			routes.Route{Method: "PUT", Path: path + "/{target}", Mask: mask | v1.MaskModify, Body: routes.New[v1.GatewayTarget], Write: k.modify},
			routes.Route{Method: "DELETE", Path: path + "/{target}", Mask: mask | v1.MaskDelete, Write: k.remove},
			routes.Route{Method: "POST", Path: path + "/{target}/start", Mask: mask | v1.MaskModify, Write: k.start},
			routes.Route{Method: "POST", Path: path + "/{target}/stop", Mask: mask | v1.MaskModify, Write: k.stop},
			routes.Route{Method: "POST", Path: path + "/{target}/upgrade", Mask: mask | v1.MaskModify, Write: k.upgrade},
			routes.Route{Method: "POST", Path: path + "/{target}/revert", Mask: mask | v1.MaskModify, Write: k.handBack, Files: true},
			routes.Route{Method: "GET", Path: path + "/{target}/{volume}", Read: k.getVolume},
			routes.Route{Method: "PUT", Path: path + "/{target}/{volume}", Mask: mask | v1.MaskModify, Body: routes.New[v1.GatewayVolume], Write: k.putVolume},
			routes.Route{Method: "DELETE", Path: path + "/{target}/{volume}", Mask: mask | v1.MaskModify, Write: k.removeVolume})
	}
	return out
}

// protocol has the calls of one kind of target.
type protocol struct{ kind model.TargetKind }

func of(kind model.TargetKind) protocol { return protocol{kind} }

// Inline is what messages call a target.
func Inline(kind model.TargetKind, id string) string { return string(kind) + " target '" + id + "'" }

func (p protocol) list(w *model.World, _ *routes.Request) (any, error) {
	out := []v1.GatewayTarget{}
	for _, t := range all(w) {
		if t.Kind == p.kind {
			out = append(out, showExternal(w, t))
		}
	}
	return out, nil
}

func (p protocol) get(w *model.World, r *routes.Request) (any, error) {
	t, err := Find(w, p.kind, r.Param("target"))
	if err != nil {
		return nil, err
	}
	return showExternal(w, t), nil
}

func (p protocol) getVolume(w *model.World, r *routes.Request) (any, error) {
	t, err := Find(w, p.kind, r.Param("target"))
	if err != nil {
		return nil, err
	}
	shown := showExternal(w, t)
	for i, v := range shown.Volumes {
		if strconv.Itoa(v.Number) == r.Param("volume") {
			return v1.GatewayVolumeResponse{Volume: v, Status: shown.Status.Volumes[i]}, nil
		}
	}
	return nil, apicall.NotFound(v1.FailNotFoundVolumeDefinition, "volume "+r.Param("volume")+" of "+Inline(p.kind, t.ID))
}

// change stores a changed copy of a target that is not being deleted.
func (p protocol) change(tx *model.Tx, r *routes.Request, f func(*model.Target) error) ([]v1.ApiCallRc, error) {
	t, err := p.own(tx, r)
	if err != nil {
		return nil, err
	}
	if t.Deleting != nil {
		return nil, apierror.New(v1.FailInUse, "The %s is being deleted.", Inline(p.kind, t.ID)).
			Because("its deletion has begun and is not taken back").Fix("Wait until it is gone, and make a new one.")
	}
	next := *t
	next.Volumes = slices.Clone(t.Volumes)
	if err := f(&next); err != nil {
		return nil, err
	}
	tx.PutTarget(&next)
	return []v1.ApiCallRc{apicall.Modified(Inline(p.kind, t.ID), t.UUID, "RscDfn", t.Definition)}, nil
}

func (p protocol) start(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	return p.change(tx, r, func(t *model.Target) error { t.Stopped = false; return nil })
}

func (p protocol) stop(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	return p.change(tx, r, func(t *model.Target) error { t.Stopped = true; return nil })
}

// remove marks a target for deletion; see Finish.
func (p protocol) remove(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	t, err := p.own(tx, r)
	if f, ok := apierror.As(err); ok && f.Code == v1.FailNotFoundResourceDefinition {
		return []v1.ApiCallRc{apicall.Missing(Inline(p.kind, r.Param("target")))}, nil
	}
	if err != nil {
		return nil, err
	}
	for s := range tx.Snapshots.Under(t.Definition) {
		return nil, apierror.New(v1.FailExistsSnapshotDefinition, "The %s has snapshots.", Inline(p.kind, t.ID)).
			Because("snapshot '%s' exists", s.Name).Fix("Delete the snapshots of resource '%s' first.", t.Definition).Ref("Snapshot", s.Name)
	}
	Abandon(tx, t)
	return []v1.ApiCallRc{apicall.Deleted(Inline(p.kind, t.ID), t.UUID, "RscDfn", t.Definition)}, nil
}

// Abandon marks a target for deletion.
func Abandon(tx *model.Tx, t *model.Target) {
	next, now := *t, tx.Now
	if next.Deleting == nil {
		next.Deleting = &now
	}
	tx.PutTarget(&next)
}

// Finish deletes the resource of a target that no node serves any more, and then the target.
func Finish(tx *model.Tx, t *model.Target) error {
	d, ok := tx.Definitions.Get(t.Definition)
	if !ok {
		tx.DeleteTarget(t.Kind, t.ID)
		return nil
	}
	if d.Deleting != nil {
		return nil
	}
	_, err := resourcedefinition.Remove(tx, &routes.Request{Path: map[string]string{"resource": t.Definition}})
	return err
}
