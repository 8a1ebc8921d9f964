package gateway

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/apicall"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// all lists the stored targets, and after them the targets in external files of LINSTOR Gateway.
func all(w *model.World) (out []gatewayconf.External) {
	for t := range w.Targets.All {
		out = append(out, gatewayconf.External{Target: t})
	}
	return append(out, gatewayconf.Externals(w)...)
}

// Find finds a target, whether it is stored or in an external file.
func Find(w *model.World, kind model.TargetKind, id string) (gatewayconf.External, error) {
	for _, t := range all(w) {
		if t.Kind == kind && model.Key(t.ID) == model.Key(id) {
			return t, nil
		}
	}
	return gatewayconf.External{}, apicall.NotFound(v1.FailNotFoundResourceDefinition, Inline(kind, id))
}

func showExternal(w *model.World, t gatewayconf.External) v1.GatewayTarget {
	out := Show(w, t.Target)
	if t.Err != nil {
		out.Status.Problems = map[string]string{"controller": t.Err.Error()}
	}
	return out
}

// own finds a target that is to be changed, and takes it over where it is in an external file.
func (p protocol) own(tx *model.Tx, r *routes.Request) (*model.Target, error) {
	if t, ok := tx.Targets.Get(string(p.kind), r.Param("target")); ok {
		return t, nil
	}
	t, err := Find(tx.World, p.kind, r.Param("target"))
	if err != nil {
		return nil, err
	}
	if t.Err != nil {
		return nil, apierror.New(v1.FailInvalidExternalFile, "The %s cannot be taken over.", Inline(p.kind, t.ID)).Because("%v", t.Err).
			Fix("Nothing was changed. Correct the file, or go on managing it, with 'file modify %s'.", gatewayconf.Path(t.Target))
	}
	gatewayconf.Adopt(tx, t.Target)
	return t.Target, nil
}

func (p protocol) upgrade(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	return p.change(tx, r, func(*model.Target) error { return nil })
}

func (p protocol) handBack(tx *model.Tx, r *routes.Request) ([]v1.ApiCallRc, error) {
	t, ok := tx.Targets.Get(string(p.kind), r.Param("target"))
	if !ok {
		_, err := Find(tx.World, p.kind, r.Param("target"))
		return nil, err
	}
	if t.Deleting != nil || slices.ContainsFunc(t.Volumes, func(v model.TargetVolume) bool { return !v.Ready }) {
		return nil, apierror.New(v1.FailInUse, "The %s cannot be handed back now.", Inline(p.kind, t.ID)).
			Because("its volumes are being made or deleted").Fix("Repeat the command afterwards.")
	}
	gatewayconf.Revert(tx, t)
	return []v1.ApiCallRc{apicall.Modified(Inline(p.kind, t.ID), t.UUID, "RscDfn", t.Definition)}, nil
}
