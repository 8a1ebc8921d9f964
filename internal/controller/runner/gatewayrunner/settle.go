package gatewayrunner

import (
	"context"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// settleInterval is how often Settle checks the state of the target.
const settleInterval = 100 * time.Millisecond

// Settle waits until a target is in its desired state: served by a node, stopped on all nodes, or deleted.
// The error explains what prevents this.
func (g *Runner) Settle(ctx context.Context, kind model.TargetKind, id string) error {
	tick := time.NewTicker(settleInterval)
	defer tick.Stop()
	for {
		w := g.cfg.Engine.World()
		t, exists := w.Targets.Get(string(kind), id)
		if !exists || g.isInDesiredState(w, t) {
			return nil
		}
		if t.ShouldRun() && g.isRejectedByAll(w, t) {
			return g.notInDesiredStateError(t, "no node can serve it")
		}
		select {
		case <-ctx.Done():
			return g.notInDesiredStateError(t, "the operation timed out")
		case <-tick.C:
		}
	}
}

func (g *Runner) isInDesiredState(w *model.World, t *model.Target) bool {
	switch {
	case t.Deleting != nil:
		return false
	case t.Stopped:
		return g.isStoppedEverywhere(w, t)
	case slices.ContainsFunc(t.Volumes, func(v model.TargetVolume) bool { return !v.Ready }):
		return false // not served yet
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.servingNode(w, t) != ""
}

func (g *Runner) notInDesiredStateError(t *model.Target, cause string) error {
	state := "is not being served"
	switch {
	case t.Deleting != nil:
		state = "has not been deleted yet"
	case t.Stopped:
		state = "has not stopped yet"
	}
	if activeNode := gateway.ActiveNode(g.cfg.Engine.World(), t); activeNode != "" && !t.ShouldRun() {
		cause += "; node '" + activeNode +
			"' still uses its resource; the satellite log on that node shows which service does not stop"
	}
	problems := g.Problems(t)
	for _, n := range sortedNodes(problems) {
		cause += "; on node '" + n + "': " + strings.TrimSuffix(problems[n], ".")
	}
	return apierror.New(v1.FailUnknownError, "The %s %s.", gateway.DisplayName(t.Kind, t.ID), state).
		Because("%s", cause).
		Fix("Fix the problem; the nodes keep retrying.").WithStatus(500)
}

// Discard deletes a target that could not be created, together with its resource.
func (g *Runner) Discard(ctx context.Context, kind model.TargetKind, id string) error {
	_, err := g.cfg.Engine.Do(ctx, "gateway", func(tx *model.Tx) error {
		if t, ok := tx.Targets.Get(string(kind), id); ok {
			gateway.MarkDeleting(tx, t)
		}
		return nil
	})
	return err
}
