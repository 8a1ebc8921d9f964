package runtime

import (
	"context"
	"errors"
	"log/slog"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/link"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Env is what the effects of every feature may use.
type Env struct {
	Engine     *engine.Engine
	Satellites Satellites
	Operations *Runner
	Requests   Requests
	Log        *slog.Logger
}

// World returns the current state.
func (e *Env) World() *model.World { return e.Engine.World() }

// Satellites is the part of the satellite link that features use.
type Satellites interface {
	Peer(node string) (link.Peer, bool)
	Fence() wire.Fence
	Reconnect(node string)
	// Rescan makes a node scan its replica of a resource again and report the result.
	Rescan(node, definition string)
}

// Requests lets an endpoint with I/O change the state exactly as a pure endpoint does. Package request implements it.
type Requests interface {
	// Submit checks and commits a change, and waits for the nodes. For a dry run, it returns the plan instead.
	Submit(ctx context.Context, r *route.Request, write route.WriteFunc) (v1.Plan, error)
	// Preview checks a change, and returns the state after it.
	Preview(r *route.Request, write route.WriteFunc) (*model.World, error)
}

// SatelliteError passes on an error that a satellite reported and wraps any other error.
func SatelliteError(node string, err error) error {
	if r, ok := errors.AsType[*link.RefusedError](err); ok {
		p := r.Problem
		return &apierror.Error{
			Code:       p.RetCode,
			Message:    p.Message,
			Cause:      p.Cause,
			Correction: p.Correction,
			Details:    p.Details,
			Refs:       map[string]string{"Node": node},
		}
	}
	return apierror.New(v1.FailUnknownError, "Satellite '%s' did not respond.", node).Because("%v", err).
		Fix("Check the node's state with 'node list' and try again.").Ref("Node", node).Wrap(err)
}
