package engine

import (
	"context"
	"reflect"

	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// UpdateNodeStatus changes fields of a node's status. It starts no transaction if they stay the same,
// so that it can be called with every response of a satellite.
func (e *Engine) UpdateNodeStatus(ctx context.Context, node string, update func(*model.NodeStatus)) error {
	updatedStatus := func(w *model.World) *model.NodeStatus {
		old, ok := w.NodeStatus.Get(node)
		if !ok {
			return nil
		}
		next := *old
		if update(&next); reflect.DeepEqual(*old, next) {
			return nil
		}
		return &next
	}
	if updatedStatus(e.World()) == nil {
		return nil
	}
	_, err := e.Do(ctx, "satellite "+node, func(tx *model.Tx) error {
		if next := updatedStatus(tx.World); next != nil {
			tx.SetNodeStatus(next)
		}
		return nil
	})
	return err
}
