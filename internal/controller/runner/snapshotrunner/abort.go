package snapshotrunner

import (
	"context"

	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Abort ends an operation that requested a group of snapshots and cannot continue. It deletes the incomplete
// snapshots and runs undo, which may be nil. If the database is unavailable, Run retries until the abort is
// stored.
//
// Abort is safe after a write with an unknown outcome. A transaction is stored only if it is based on the
// database's current revision, so the abort sees whether that write was applied. The undo function must
// therefore inspect the state to decide whether anything is left to undo.
func (t *Taker) Abort(ctx context.Context, group string, undo func(*model.Tx) error) {
	t.storeAbort(context.WithoutCancel(ctx), func(tx *model.Tx) error {
		for _, s := range snapshotting.InGroup(tx.World, group) {
			snapshotting.Abort(tx, s)
		}
		if undo == nil {
			return nil
		}
		return undo(tx)
	})
}

func (t *Taker) storeAbort(ctx context.Context, abort func(*model.Tx) error) {
	// First check that the outcome of all earlier writes is known. An abort that finds nothing to do writes
	// nothing, so the database would not reject it for being based on an outdated state.
	err := t.cfg.Engine.CheckResolved()
	if err == nil {
		_, err = t.cfg.Engine.Do(ctx, "controller", abort)
	}
	if err == nil {
		return
	}
	t.cfg.Log.Warn("cannot abort a snapshot operation yet; retrying", "err", err)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.aborts = append(t.aborts, abort)
}

func (t *Taker) retryAborts(ctx context.Context) {
	t.mu.Lock()
	aborts := t.aborts
	t.aborts = nil
	t.mu.Unlock()
	for _, abort := range aborts {
		t.storeAbort(ctx, abort)
	}
}
