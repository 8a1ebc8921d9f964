package gateway

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

// allTargets returns the stored targets, followed by the targets that are defined in external files of
// LINSTOR Gateway.
func allTargets(w *model.World) (out []gatewayconf.ExternalTarget) {
	for t := range w.Targets.All {
		out = append(out, gatewayconf.ExternalTarget{Target: t})
	}
	return append(out, gatewayconf.ExternalTargets(w)...)
}

// Find returns a target, whether it is stored or defined in an external file.
func Find(w *model.World, kind model.TargetKind, id string) (gatewayconf.ExternalTarget, error) {
	for _, t := range allTargets(w) {
		if t.Kind == kind && model.Key(t.ID) == model.Key(id) {
			return t, nil
		}
	}
	return gatewayconf.ExternalTarget{}, apicall.NotFound(v1.FailNotFoundResourceDefinition,
		DisplayName(kind, id))
}

func renderExternal(w *model.World, t gatewayconf.ExternalTarget) v1.GatewayTarget {
	out := Render(w, t.Target)
	if t.Err != nil {
		out.Status.Problems = map[string]string{"controller": t.Err.Error()}
	}
	return out
}

// findOrAdopt returns a target that is about to be changed. A target that is defined in an external file is
// adopted first.
func (p protocol) findOrAdopt(tx *model.Tx, r *route.Request) (*model.Target, error) {
	if t, ok := tx.Targets.Get(string(p.kind), r.Param("target")); ok {
		return t, nil
	}
	t, err := Find(tx.World, p.kind, r.Param("target"))
	if err != nil {
		return nil, err
	}
	if t.Err != nil {
		return nil, apierror.New(v1.FailInvalidExternalFile, "Cannot adopt the %s.",
			DisplayName(p.kind, t.ID)).
			Because("%v", t.Err).
			Fix("Nothing was changed. Use 'file modify %s' to correct the file or to continue managing it manually.",
				gatewayconf.Path(t.Target))
	}
	gatewayconf.Adopt(tx, t.Target)
	return t.Target, nil
}

func (p protocol) upgrade(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	return p.change(tx, r, func(*model.Target) error { return nil })
}

func (p protocol) revert(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	t, ok := tx.Targets.Get(string(p.kind), r.Param("target"))
	if !ok {
		_, err := Find(tx.World, p.kind, r.Param("target"))
		return nil, err
	}
	if t.Deleting != nil || slices.ContainsFunc(t.Volumes, func(v model.TargetVolume) bool { return !v.Ready }) {
		return nil, apierror.New(v1.FailInUse, "Cannot revert the %s now.", DisplayName(p.kind, t.ID)).
			Because("its volumes are being created or deleted").Fix("Repeat the command when that has finished.")
	}
	// Only the deletion of a target removes its file from a node that has never seen it as an external file.
	for _, m := range replica.Replicas(tx.World, t.Definition) {
		if !tx.Online(m.Node) {
			return nil, apierror.New(v1.FailNotConnected, "Cannot revert the %s now.", DisplayName(p.kind, t.ID)).
				Because("node '%s' is offline, so it cannot take over the file", m.Node).
				Fix("Bring the node back online, with 'node restore' if it was evicted, or remove it with 'node lost'.")
		}
	}
	if err := gatewayconf.Revert(tx, t); err != nil {
		return nil, err
	}
	r.AwaitFile = gatewayconf.Path(t)
	return []v1.ApiCallRc{apicall.Modified(DisplayName(p.kind, t.ID), t.UUID, "RscDfn", t.Definition)}, nil
}
