package gatewayrunner

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/gateway"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// settleEvery is how often a waiting call looks.
const settleEvery = 100 * time.Millisecond

// Settle waits until a target is as it shall be: served on a node, on none where it is
// stopped, or gone. The error says what is in the way.
func (k *Keeper) Settle(ctx context.Context, kind model.TargetKind, id string) error {
	tick := time.NewTicker(settleEvery)
	defer tick.Stop()
	for {
		w := k.cfg.Engine.World()
		t, there := w.Targets.Get(string(kind), id)
		if !there || k.asWanted(w, t) {
			return nil
		}
		if t.ShouldRun() && k.refusedByAll(w, t) {
			return k.unsettled(t, "no node can serve it")
		}
		select {
		case <-ctx.Done():
			return k.unsettled(t, "it took too long")
		case <-tick.C:
		}
	}
}

func (k *Keeper) asWanted(w *model.World, t *model.Target) bool {
	switch {
	case t.Deleting != nil:
		return false
	case t.Stopped:
		return k.released(w, t)
	case slices.ContainsFunc(t.Volumes, func(v model.TargetVolume) bool { return !v.Ready }):
		return false // nobody serves it yet
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.serving(w, t) != ""
}

func (k *Keeper) unsettled(t *model.Target, why string) error {
	what := "is not served"
	switch {
	case t.Deleting != nil:
		what = "is not gone yet"
	case t.Stopped:
		what = "has not stopped yet"
	}
	if on := gateway.Active(k.cfg.Engine.World(), t); on != "" && !t.ShouldRun() {
		why += "; node '" + on + "' still uses its resource, and the log of that satellite says which service does not stop"
	}
	problems := k.Problems(t)
	for _, n := range nodesOf(problems) {
		why += "; on node '" + n + "': " + strings.TrimSuffix(problems[n], ".")
	}
	return apierror.New(v1.FailUnknownError, "The %s %s.", gateway.Inline(t.Kind, t.ID), what).Because("%s", why).
		Fix("Mend the cause; the nodes go on trying.").WithStatus(500)
}

// GiveUp deletes a target that has come to nothing, with its resource.
func (k *Keeper) GiveUp(ctx context.Context, kind model.TargetKind, id string) error {
	_, err := k.cfg.Engine.Do(ctx, "gateway", func(tx *model.Tx) error {
		if t, ok := tx.Targets.Get(string(kind), id); ok {
			gateway.Abandon(tx, t)
		}
		return nil
	})
	return err
}
