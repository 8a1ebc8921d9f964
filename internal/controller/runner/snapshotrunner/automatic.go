package snapshotrunner

import (
	"context"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/api/routes/snapshot"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// dueEvery is how often the controller looks for automatic snapshots that are due.
	dueEvery = 5 * time.Second
	// againAfter is how long it waits after one that could not be taken.
	againAfter = time.Minute
)

// Run takes automatic snapshots until the context ends: one after the other, so that many
// resources do not hold each other's writes back.
func (t *Taker) Run(ctx context.Context) {
	tick := time.NewTicker(dueEvery)
	defer tick.Stop()
	failed := map[string]time.Time{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		t.retryAborts(ctx)
		for _, name := range snapshot.Due(t.cfg.Engine.World(), time.Now()) {
			if time.Since(failed[name]) < againAfter || ctx.Err() != nil {
				continue
			}
			delete(failed, name)
			if err := t.automatic(ctx, name); err != nil && ctx.Err() == nil {
				failed[name] = time.Now()
				t.missed(ctx, name, err)
			}
		}
	}
}

func (t *Taker) automatic(ctx context.Context, name string) error {
	group := ""
	_, err := t.cfg.Engine.Do(context.WithoutCancel(ctx), "automatic snapshot", func(tx *model.Tx) error {
		group = tx.NewUUID()
		return snapshot.Automatic(tx, name, group)
	})
	if err == nil {
		_, err = t.Take(ctx, group)
	}
	if err != nil {
		if group != "" {
			t.Abort(ctx, group, nil)
		}
		return err
	}
	var deleted []string
	_, err = t.cfg.Engine.Do(ctx, "automatic snapshot", func(tx *model.Tx) error { deleted = snapshot.Taken(tx, name); return nil })
	if len(deleted) > 0 {
		t.cfg.Log.Info("automatic snapshots have expired", "res", name, "snapshots", deleted)
	}
	return err
}

// missed writes down why an automatic snapshot was not taken, where users see it.
func (t *Taker) missed(ctx context.Context, name string, err error) {
	t.cfg.Log.Warn("an automatic snapshot was not taken", "res", name, "err", err)
	why := err.Error()
	if f, ok := apierror.As(err); ok {
		why = strings.TrimSuffix(f.Message, ".") + ": " + f.Cause
	}
	if _, err := t.cfg.Engine.Do(ctx, "automatic snapshot", func(tx *model.Tx) error { snapshot.Missed(tx, name, why); return nil }); err != nil && ctx.Err() == nil {
		t.cfg.Log.Error("note that an automatic snapshot was not taken", "res", name, "err", err)
	}
}
