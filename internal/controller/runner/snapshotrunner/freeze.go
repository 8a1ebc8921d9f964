package snapshotrunner

import (
	"context"
	"strings"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keyFreeze is the property that can disable file system freezing.
const keyFreeze = "Snapshot/FreezeFileSystem"

// freeze freezes the file systems on the nodes that use the group's resources; inUse lists those nodes by
// resource key. If freezing fails, it returns the cause, and the snapshot is still crash-consistent.
func (t *Taker) freeze(ctx context.Context, group string, inUse map[string][]string) (cause string) {
	w := t.cfg.Engine.World()
	nodes := map[string][]string{}
	for _, s := range snapshotting.InGroup(w, group) {
		if !isFreezeEnabled(w, s.Definition) {
			continue
		}
		for _, node := range inUse[model.Key(s.Definition)] {
			nodes[node] = append(nodes[node], s.Definition)
		}
	}
	_, err := t.runPhase(ctx, wire.SnapshotFreeze, group, nodes)
	if f, failed := apierror.As(err); failed {
		return f.Cause
	}
	return ""
}

func isFreezeEnabled(w *model.World, resource string) bool {
	d, ok := w.Definitions.Get(resource)
	if !ok {
		return false
	}
	value, _ := w.Prop(d, keyFreeze)
	return !strings.EqualFold(value, "false")
}
