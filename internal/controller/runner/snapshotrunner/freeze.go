package snapshotrunner

import (
	"context"
	"strings"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keyFreeze is the property that turns the freezing of file systems off.
const keyFreeze = "Snapshot/FreezeFileSystem"

// freeze has the nodes that use the group's resources freeze their file systems; inUse has those nodes by
// the resource's key. It returns the cause of a failure, after which the snapshot is still crash-consistent.
func (t *Taker) freeze(ctx context.Context, group string, inUse map[string][]string) (cause string) {
	w := t.cfg.Engine.World()
	nodes := map[string][]string{}
	for _, s := range snapshotting.InGroup(w, group) {
		if !freezes(w, s.Definition) {
			continue
		}
		for _, node := range inUse[model.Key(s.Definition)] {
			nodes[node] = append(nodes[node], s.Definition)
		}
	}
	_, err := t.phase(ctx, wire.SnapshotFreeze, group, nodes)
	if f, failed := apierror.As(err); failed {
		return f.Cause
	}
	return ""
}

func freezes(w *model.World, resource string) bool {
	d, ok := w.Definitions.Get(resource)
	if !ok {
		return false
	}
	value, _ := w.Prop(d, keyFreeze)
	return !strings.EqualFold(value, "false")
}
