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
	// checkInterval is how often the controller checks for automatic snapshots that are due.
	checkInterval = 5 * time.Second
	// retryDelay is how long the controller waits after an automatic snapshot has failed.
	retryDelay = time.Minute
)

// Run takes automatic snapshots until ctx is canceled. It takes them one at a time, so that resources do not
// prolong each other's I/O suspension.
func (t *Taker) Run(ctx context.Context) {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	failed := map[string]time.Time{}
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		t.retryAborts(ctx)
		for _, name := range snapshot.DueAutomatic(t.cfg.Engine.World(), time.Now()) {
			if time.Since(failed[name]) < retryDelay || ctx.Err() != nil {
				continue
			}
			delete(failed, name)
			if err := t.takeAutomatic(ctx, name); err != nil && ctx.Err() == nil {
				failed[name] = time.Now()
				t.recordMissed(ctx, name, err)
			}
		}
	}
}

func (t *Taker) takeAutomatic(ctx context.Context, name string) error {
	group := ""
	_, err := t.cfg.Engine.Do(context.WithoutCancel(ctx), "automatic snapshot", func(tx *model.Tx) error {
		group = tx.NewUUID()
		return snapshot.RequestAutomatic(tx, name, group)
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
	_, err = t.cfg.Engine.Do(ctx, "automatic snapshot", func(tx *model.Tx) error {
		deleted = snapshot.RecordTaken(tx, name)
		return nil
	})
	if len(deleted) > 0 {
		t.cfg.Log.Info("deleted expired automatic snapshots", "res", name, "snapshots", deleted)
	}
	return err
}

// recordMissed stores the reason why an automatic snapshot failed, so that users can see it.
func (t *Taker) recordMissed(ctx context.Context, name string, err error) {
	t.cfg.Log.Warn("automatic snapshot failed", "res", name, "err", err)
	reason := err.Error()
	if f, ok := apierror.As(err); ok {
		reason = strings.TrimSuffix(f.Message, ".") + ": " + f.Cause
	}
	if _, err := t.cfg.Engine.Do(ctx, "automatic snapshot", func(tx *model.Tx) error {
		snapshot.RecordMissed(tx, name, reason)
		return nil
	}); err != nil && ctx.Err() == nil {
		t.cfg.Log.Error("cannot record the failure of an automatic snapshot", "res", name, "err", err)
	}
}
