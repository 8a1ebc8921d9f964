package request

import (
	"context"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// creationWaitFactor extends the default limit for a creation. LINSTOR's client gives up after five minutes.
	creationWaitFactor = 8
	// busyCheckInterval is how often a request checks whether its nodes are busy. That check reads all replicas of the
	// nodes, which is too expensive to repeat after every change.
	busyCheckInterval = time.Second
)

// waitFor is like wait, but by default a creation does not succeed without a device. Drivers know no time limit, and
// ignore the warning that a change is still in progress.
func (s *Service) waitFor(ctx, limited context.Context, r *route.Request, c pendingWork) []v1.ApiCallRc {
	limit := r.Query.Get("wait")
	isDefault := limit == "" || strings.EqualFold(limit, "true")
	if !isDefault || len(c.created()) == 0 {
		return s.wait(limited, c)
	}
	return c.creationOutcome(s.awaitCreation(ctx, c, r.Wait))
}

// created returns the replicas of which one must be usable for a creation to succeed.
func (c pendingWork) created() []replicaRef {
	if len(c.devices) > 0 {
		return c.devices
	}
	return c.newDisks
}

// awaitCreation waits for the first usable device, and then for the other nodes, for at most wait. It returns the
// state in which the wait has ended.
func (s *Service) awaitCreation(ctx context.Context, c pendingWork, wait time.Duration) *model.World {
	deadline := time.Now().Add(creationWaitFactor * wait)
	for {
		err := s.awaitFirstDevice(ctx, c, deadline)
		if err != nil {
			return s.World()
		}
		if c.isZeroing(s.World()) {
			// Zeroing has no time limit, and nodes add a volume one after another.
			_ = s.Engine.Await(ctx, func(w *model.World) bool { return !c.isZeroing(w) })
			deadline = time.Now().Add(creationWaitFactor * wait)
			continue
		}
		limited, cancel := context.WithTimeout(ctx, wait)
		w := s.awaitReports(limited, c)
		cancel()
		// The nodes may have gone offline in the meantime.
		if !c.isCreating(w) || v1.HasError(c.outcome(w, false)) {
			return w
		}
	}
}

// awaitFirstDevice waits until a device is usable or being zeroed, or the nodes have nothing left to do for one.
//
// A satellite reports a DRBD connection only after the work that was queued before it. While a node is busy, a missing
// connection therefore says nothing about the network.
func (s *Service) awaitFirstDevice(ctx context.Context, c pendingWork, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	isSettled := func(w *model.World) bool {
		return c.isZeroing(w) || (!c.isCreating(w) && !allAwaitPeers(w, c.devices))
	}
	for ctx.Err() == nil {
		interval, cancel := context.WithTimeout(ctx, busyCheckInterval)
		err := s.Engine.Await(interval, isSettled)
		cancel()
		if w := s.World(); err == nil || (!c.isCreating(w) && !c.hasBusyNode(w)) {
			return nil
		}
	}
	return ctx.Err()
}

// creationOutcome decides whether a creation has succeeded.
func (c pendingWork) creationOutcome(w *model.World) []v1.ApiCallRc {
	out := c.outcome(w, true)
	for _, ref := range c.devices {
		// A repeated request changes nothing, so its replica is not among the awaited ones.
		if !slices.Contains(c.replicas, ref) && hasFailedWithoutDevice(w, ref) {
			out = append(out, replicaOutcome(w, ref, true))
		}
	}
	if v1.HasError(out) {
		return out
	}
	out = append(out, unusableOutcomes(w, c.devices)...)
	isKept := func(ref replicaRef) bool { return !isDeleted(w, ref) }
	switch {
	case v1.HasError(out):
		return out
	case !slices.ContainsFunc(c.created(), isKept):
		return append(out, deletedOutcome(c.created()[0].definition))
	case c.isCreating(w):
		return append(out, unfinishedOutcome(w, c.created()))
	}
	return out
}

func deletedOutcome(name string) v1.ApiCallRc {
	return v1.ApiCallRc{RetCode: v1.FailNotFoundResource,
		Message:    "The new device of resource '" + name + "' does not exist.",
		Cause:      "it was deleted in the meantime",
		Correction: "Create it again if you still need it.", ObjRefs: map[string]string{"RscDfn": name}}
}

func unfinishedOutcome(w *model.World, created []replicaRef) v1.ApiCallRc {
	name := created[0].definition
	rc := v1.ApiCallRc{RetCode: v1.FailInvalidResourceState,
		Message:    "The new device of resource '" + name + "' cannot be written yet.",
		Cause:      "the nodes have not created it in time",
		Details:    "The change is saved, and continues in the background.",
		Correction: "See 'explain resource " + name + "'.", ObjRefs: map[string]string{"RscDfn": name}}
	var offline []string
	for _, ref := range created {
		if !w.Online(ref.node) && !slices.Contains(offline, ref.node) {
			offline = append(offline, ref.node)
		}
	}
	if len(offline) > 0 {
		rc.Correction = "Bring " + describe.NodeNames(offline) + " back online."
	}
	return rc
}

func hasFailedWithoutDevice(w *model.World, ref replicaRef) bool {
	st, isKnown := w.ResourceStatus.Get(ref.definition, ref.node)
	hasDevice := func(v model.VolumeStatus) bool { return v.DevicePath != "" }
	return isKnown && st.Progress == model.ProgressFailed && !slices.ContainsFunc(st.Volumes, hasDevice)
}

func isDeleted(w *model.World, ref replicaRef) bool {
	r, exists := w.Resources.Get(ref.definition, ref.node)
	return !exists || r.Deleting != nil
}

// isCreating reports whether the nodes are still working on a creation that has no usable device yet. A node that has
// since lost its connection counts as working, because an overloaded one returns within seconds.
func (c pendingWork) isCreating(w *model.World) (isCreating bool) {
	for _, ref := range slices.Concat(c.devices, c.newDisks) {
		r, _ := w.Resources.Get(ref.definition, ref.node)
		switch {
		case isDeleted(w, ref), slices.Contains(c.offline, ref.node):
			continue
		case !w.Online(ref.node), isWorking(w, ref), progressOf(w, ref) == model.ProgressWorking:
			isCreating = true
		case r.DRBD == nil:
			return false
		case replica.UnusableReason(w, r) == "" && slices.Contains(c.created(), ref):
			return false
		}
	}
	return isCreating
}

// isZeroing reports whether a node is creating a volume in a thick LVM pool, which takes as long as writing it.
func (c pendingWork) isZeroing(w *model.World) bool {
	return slices.ContainsFunc(c.newDisks, func(ref replicaRef) bool {
		r, exists := w.Resources.Get(ref.definition, ref.node)
		st, isKnown := w.ResourceStatus.Get(ref.definition, ref.node)
		if !exists || !isKnown || !isWorking(w, ref) {
			return false
		}
		return slices.ContainsFunc(r.Volumes, func(v model.Volume) bool {
			pool, hasPool := w.Pools.Get(r.Node, v.Pool)
			vs, isPlanned := st.Volume(v.Number)
			hasDevice := slices.ContainsFunc(vs.Layers, func(l model.LayerStatus) bool {
				return l.Layer == v1.LayerTypeStorage && l.DevicePath != ""
			})
			isPending := isPlanned && !v.Created && !hasDevice
			return isPending && hasPool && pool.Kind == v1.ProviderKindLvm
		})
	})
}

func allAwaitPeers(w *model.World, devices []replicaRef) bool {
	running := runningReplicas(w, devices)
	return len(running) > 0 && !slices.ContainsFunc(running, func(r *model.Resource) bool { return !awaitsPeers(w, r) })
}

// hasBusyNode reports whether the node of a device has steps to run for any replica.
func (c pendingWork) hasBusyNode(w *model.World) bool {
	return slices.ContainsFunc(c.devices, func(ref replicaRef) bool {
		for r := range w.ResourcesOn(ref.node) {
			st, isKnown := w.ResourceStatus.Get(r.Definition, r.Node)
			isWaiting := isKnown && st.Waiting
			if !isWaiting && isWorking(w, replicaRef{definition: r.Definition, node: r.Node}) {
				return true
			}
		}
		return false
	})
}
