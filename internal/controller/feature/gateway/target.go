package gateway

import (
	"slices"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/resource/resourcedefinition"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/reactor/gatewayconf"
)

const mask = v1.MaskResourceDefinition

// protocol implements the endpoints for one kind of target.
type protocol struct{ kind model.TargetKind }

func protocolOf(kind model.TargetKind) protocol { return protocol{kind} }

func (p protocol) list(w *model.World, _ *route.Request) ([]v1.GatewayTarget, error) {
	out := []v1.GatewayTarget{}
	for _, t := range allTargets(w) {
		if t.Kind == p.kind {
			out = append(out, renderWithProblems(w, t))
		}
	}
	return out, nil
}

func (p protocol) get(w *model.World, r *route.Request) (v1.GatewayTarget, error) {
	return Show(w, p.kind, r.Param("target"))
}

// Show returns a target in its API form.
func Show(w *model.World, kind model.TargetKind, id string) (v1.GatewayTarget, error) {
	t, err := Find(w, kind, id)
	if err != nil {
		return v1.GatewayTarget{}, err
	}
	return renderWithProblems(w, t), nil
}

func (p protocol) getVolume(w *model.World, r *route.Request) (v1.GatewayVolumeResponse, error) {
	return ShowVolume(w, p.kind, r.Param("target"), r.Param("volume"))
}

// ShowVolume returns a volume of a target in its API form.
func ShowVolume(w *model.World, kind model.TargetKind, id, volume string) (v1.GatewayVolumeResponse, error) {
	t, err := Find(w, kind, id)
	if err != nil {
		return v1.GatewayVolumeResponse{}, err
	}
	target := renderExternal(w, t)
	for i, v := range target.Volumes {
		if strconv.Itoa(v.Number) == volume {
			return v1.GatewayVolumeResponse{Volume: v, Status: target.Status.Volumes[i]}, nil
		}
	}
	return v1.GatewayVolumeResponse{}, apicall.NotFound(v1.FailNotFoundVolumeDefinition,
		"volume "+volume+" of "+DisplayName(kind, t.ID))
}

// change is like changeStored, but decrypts the password. It thereby rejects changes that could not be sent to
// the nodes because the master key is locked.
func (p protocol) change(tx *model.Tx, r *route.Request, f func(*model.Target) error) ([]v1.ApiCallRc, error) {
	return p.changeStored(tx, r, func(t *model.Target) error {
		decrypted, err := tx.DecryptTarget(t)
		if err != nil {
			return err
		}
		*t = *decrypted
		return f(t)
	})
}

// changeStored applies f to a copy of a target and stores the result. It rejects a target that is being deleted.
func (p protocol) changeStored(tx *model.Tx, r *route.Request, f func(*model.Target) error) ([]v1.ApiCallRc, error) {
	t, err := p.findOrAdopt(tx, r)
	if err != nil {
		return nil, err
	}
	if t.Deleting != nil {
		return nil, apierror.New(v1.FailInUse, "The %s is being deleted.", DisplayName(p.kind, t.ID)).
			Because("a deletion cannot be canceled").
			Fix("Wait until the deletion has finished, and create a new target.")
	}
	next := *t
	next.Volumes = slices.Clone(t.Volumes)
	if err := f(&next); err != nil {
		return nil, err
	}
	tx.PutTarget(&next)
	return []v1.ApiCallRc{apicall.Modified(DisplayName(p.kind, t.ID), t.UUID, "RscDfn", t.Definition)}, nil
}

func (p protocol) start(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	return p.change(tx, r, func(t *model.Target) error {
		t.Stopped, t.IsStopConfirmed = false, false
		return nil
	})
}

func (p protocol) stop(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	return p.changeStored(tx, r, func(t *model.Target) error {
		t.Stopped, t.StoppedGeneration = true, t.Generation+1 // see Start
		return nil
	})
}

// remove marks a target for deletion; see FinishDelete.
func (p protocol) remove(tx *model.Tx, r *route.Request) ([]v1.ApiCallRc, error) {
	t, err := p.findOrAdopt(tx, r)
	if f, ok := apierror.As(err); ok && f.Code == v1.FailNotFoundResourceDefinition {
		return []v1.ApiCallRc{apicall.NothingToDelete(DisplayName(p.kind, r.Param("target")))}, nil
	}
	if err != nil {
		return nil, err
	}
	for s := range tx.UserSnapshots(t.Definition) {
		return nil, apierror.New(v1.FailExistsSnapshotDefinition, "The %s has snapshots.",
			DisplayName(p.kind, t.ID)).
			Because("snapshot '%s' exists", s.Name).Fix("Delete the snapshots of resource '%s' first.",
			t.Definition).Ref("Snapshot", s.Name)
	}
	// The resource is deleted later, when no request can be refused anymore.
	if d, ok := tx.Definitions.Get(t.Definition); ok && t.Deleting == nil {
		if err := netoptions.CheckReconnection(tx.World, d); err != nil {
			return nil, err
		}
	}
	MarkDeleting(tx, t)
	return []v1.ApiCallRc{apicall.Deleted(DisplayName(p.kind, t.ID), t.UUID, "RscDfn", t.Definition)}, nil
}

// FinishDelete deletes the resource of a target that is no longer served, and then the target itself.
func FinishDelete(tx *model.Tx, t *model.Target) error {
	d, ok := tx.Definitions.Get(t.Definition)
	if !ok {
		tx.DeleteTarget(t.Kind, t.ID)
		return nil
	}
	if d.Deleting != nil {
		return nil
	}
	if snapshots := slices.Collect(tx.UserSnapshots(d.Name)); len(snapshots) > 0 {
		// A user cannot delete a target with snapshots, so these were taken later, or of a target that never started.
		for _, s := range snapshots {
			if s.ScheduledAt != nil && s.Deleting == nil {
				snapshotting.Abort(tx, s)
			}
		}
		return nil
	}
	_, err := resourcedefinition.Remove(tx, t.Definition)
	return err
}

// renderWithProblems adds the problems that nodes report for a target that Holdfast serves.
func renderWithProblems(w *model.World, t gatewayconf.ExternalTarget) v1.GatewayTarget {
	out := renderExternal(w, t)
	if own, ok := w.Targets.Get(string(t.Kind), t.ID); ok {
		out.Status.Problems = Problems(w, own)
	}
	return out
}
