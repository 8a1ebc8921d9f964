package replica

// The last active disk of a resource can be written alone. Until another disk has caught up with it, the others must
// not become usable without it. A single one waits for it on its node, but two could form a majority.

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keyActivationDeferred marks an inactive replica that is activated as soon as it has no ActivationBlocker.
const keyActivationDeferred = "Internal/ActivationDeferred"

// SetRanAlone sets model.Resource.RanAlone.
func SetRanAlone(tx *model.Tx, r *model.Resource, ranAlone bool) {
	next := *r
	next.RanAlone = ranAlone
	tx.PutResource(&next)
}

// ActivationBlocker returns why an inactive replica must not be activated yet, or nil.
func ActivationBlocker(w *model.World, r *model.Resource) *Blocker {
	lone := membership.LoneDisk(w, r.Definition)
	isInactiveDisk := r.Inactive && r.Diskless == model.Diskful
	if !isInactiveDisk || lone == nil || lone.Node == r.Node {
		return nil
	}
	replicas := Replicas(w, r.Definition)
	i := slices.IndexFunc(replicas, func(o *model.Resource) bool {
		return o.Node != lone.Node && (HasActiveDisk(o) || (IsAddingDisk(o) && !o.Inactive))
	})
	if i < 0 {
		return nil
	}
	correction := AdviceToRun(w, lone)
	if correction == "" {
		correction = fmt.Sprintf("Wait until 'resource list -r %[2]s' shows node '%[1]s' as UpToDate, "+
			"or run 'resource deactivate %[1]s %[2]s' first.", replicas[i].Node, r.Definition)
	}
	return Blocked(LoneDiskCause(lone), correction)
}

// LoneDiskCause is the clause that explains why the other disks depend on the lone disk.
func LoneDiskCause(lone *model.Resource) string {
	return "the disk on node '" + lone.Node + "' was the last active one, and may have newer data"
}

// AwaitedDisk returns the lone disk if another disk has no quorum because that one is inactive, and otherwise nil.
func AwaitedDisk(w *model.World, definition string) *model.Resource {
	lone := membership.LoneDisk(w, definition)
	if lone == nil || !lone.Inactive || len(NodesWithoutQuorum(w, definition, "")) == 0 {
		return nil
	}
	return lone
}

// AdviceToRun says how to get a replica running. It returns "" if the replica is active and its node is online.
func AdviceToRun(w *model.World, r *model.Resource) string {
	n, exists := w.Nodes.Get(r.Node)
	switch {
	case exists && n.Evicted:
		return fmt.Sprintf("Run 'node restore %[1]s' first. If that node will never return, run 'node lost %[1]s'.",
			r.Node)
	case !w.Online(r.Node) && r.Inactive:
		return fmt.Sprintf("Start node '%[1]s', and run 'resource activate %[1]s %[2]s'. "+
			"If it will never return, run 'node lost %[1]s'.", r.Node, r.Definition)
	case !w.Online(r.Node):
		return fmt.Sprintf("Start node '%[1]s'. If it will never return, run 'node lost %[1]s'.", r.Node)
	case r.Inactive:
		return fmt.Sprintf("Run 'resource activate %s %s' first.", r.Node, r.Definition)
	}
	return ""
}

// Activate activates a replica and returns its new state. If there is an ActivationBlocker, Activate returns that too,
// and defers the activation until it is gone.
func Activate(tx *model.Tx, r *model.Resource) (*model.Resource, *Blocker) {
	if blocker := ActivationBlocker(tx.World, r); blocker != nil {
		return SetProp(tx, r, keyActivationDeferred, "True"), blocker
	}
	return setInactive(tx, r, false), nil
}

// Deactivate deactivates a replica, or cancels its deferred activation, and returns its new state.
func Deactivate(tx *model.Tx, r *model.Resource) *model.Resource { return setInactive(tx, r, true) }

// IsActivationDeferred reports whether an inactive replica is going to be activated.
func IsActivationDeferred(r *model.Resource) bool { return r.Props[keyActivationDeferred] != "" }

func setInactive(tx *model.Tx, r *model.Resource, isInactive bool) *model.Resource {
	next := *r
	next.Inactive = isInactive
	if lone := membership.LoneDisk(tx.World, r.Definition); isInactive && !r.Inactive && lone == nil {
		next.CurrentUntil = tx.Now
	}
	next.Props = WithProp(next.Props, keyActivationDeferred, "")
	tx.PutResource(&next)
	return &next
}
