package effects

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	wire "github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// keyFreeze is the property that can disable file system freezing.
const keyFreeze = "Snapshot/FreezeFileSystem"

// freeze freezes the file systems on the nodes that use the group's resources; inUse lists those nodes by
// resource key. If freezing fails, it returns the cause, and the snapshot is still crash-consistent.
func (t *Taker) freeze(ctx context.Context, group string, inUse map[string][]string) (_ phaseResult, cause string) {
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
	frozen, err := t.runPhase(ctx, wire.SnapshotFreeze, group, nodes)
	if f, failed := apierror.As(err); failed {
		return frozen, f.Cause
	}
	return frozen, ""
}

func isFreezeEnabled(w *model.World, resource string) bool {
	d, ok := w.Definitions.Get(resource)
	if !ok {
		return false
	}
	value, _ := w.Prop(d, keyFreeze)
	return !strings.EqualFold(value, "false")
}

// hookTimeout returns the longest time that a resource of the group allows for a hook.
func hookTimeout(w *model.World, group string) (longest time.Duration) {
	const defaultSeconds = "30"
	for _, s := range snapshotting.InGroup(w, group) {
		if d, ok := w.Definitions.Get(s.Definition); ok {
			text, _ := w.Prop(d, prop.KeyHookTimeout)
			seconds, _ := strconv.Atoi(cmp.Or(text, defaultSeconds))
			longest = max(longest, time.Duration(seconds)*time.Second)
		}
	}
	return max(longest, time.Second)
}

// consistencyOf returns, by resource key, the consistency that all nodes have reached that use a resource.
func consistencyOf(inUse map[string][]string, hooked, frozen phaseResult) map[string]v1.Consistency {
	out := map[string]v1.Consistency{}
	for key, nodes := range inUse {
		switch len(nodes) {
		case hooked.quiesced[key]:
			out[key] = v1.ConsistencyApplication
		case frozen.quiesced[key]:
			out[key] = v1.ConsistencyFileSystem
		}
	}
	return out
}
