package request

import (
	"context"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// peerTimeout is how long a node may take to connect to its peers. DRBD retries every 10 seconds.
	peerTimeout = 15 * time.Second
	// quorumTimeout is how long it may then take to report quorum.
	quorumTimeout = 5 * time.Second
	// creationWaitFactor extends the default limit for a creation. LINSTOR's client gives up after five minutes.
	creationWaitFactor = 8
)

// providesDevice reports whether a change gives users a DRBD device that they did not have. old may be nil.
// An activation does not count, because replicas are activated one at a time, and the first has no quorum.
func providesDevice(old, res *model.Resource) bool {
	isForUsers := res.DRBD != nil && res.Deleting == nil && res.Diskless != model.Tiebreaker
	if !isForUsers || res.Inactive {
		return false
	}
	return old == nil || len(res.Volumes) > len(old.Volumes)
}

// awaitUsable waits until the devices that a request provides can be opened for writing, and describes those that
// cannot. A node has applied its instruction before DRBD has connected.
func (s *Service) awaitUsable(ctx context.Context, devices []replicaRef) (out []v1.ApiCallRc) {
	if len(devices) == 0 {
		return nil
	}
	awaitNone := func(timeout time.Duration, isPending func(*model.World, *model.Resource) bool) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		// The state after a timeout is evaluated below.
		_ = s.Engine.Await(ctx, func(w *model.World) bool {
			return !slices.ContainsFunc(runningReplicas(w, devices),
				func(r *model.Resource) bool { return isPending(w, r) })
		})
	}
	awaitNone(peerTimeout, replica.IsConnecting)
	awaitNone(quorumTimeout, awaitsPeers)
	w := s.World()
	running := runningReplicas(w, devices)
	for _, r := range running {
		if reason := replica.UnusableReason(w, r); reason != "" {
			out = append(out, unusableOutcome(w, r, reason))
		}
	}
	// It is no failure if the resource is usable on other nodes, or the requester has stopped waiting.
	deadline, isLimited := ctx.Deadline()
	if len(out) < len(running) || (isLimited && time.Until(deadline) <= 0) {
		for i := range out {
			out[i].RetCode = v1.WarnNotConnected
		}
	}
	return out
}

// runningReplicas omits the replicas whose own outcome says that they are not usable, and those that a user has
// created before any disk.
func runningReplicas(w *model.World, refs []replicaRef) (out []*model.Resource) {
	for _, ref := range refs {
		r, exists := w.Resources.Get(ref.definition, ref.node)
		st, isKnown := w.ResourceStatus.Get(ref.definition, ref.node)
		isRunning := isKnown && st.Progress != model.ProgressFailed && w.Online(ref.node)
		if exists && isRunning && slices.ContainsFunc(replica.Replicas(w, ref.definition), replica.HasActiveDisk) {
			out = append(out, r)
		}
	}
	return out
}

func unusableOutcome(w *model.World, r *model.Resource, reason string) v1.ApiCallRc {
	rc := v1.ApiCallRc{RetCode: v1.FailInvalidResourceState, Cause: reason,
		Message:    "The device of " + describe.ResourceName(r.Definition, r.Node) + " cannot be written yet.",
		Details:    "The change is saved, and the device becomes usable as soon as the cause is fixed.",
		Correction: "See 'explain resource " + r.Definition + "', and check that the DRBD ports are reachable.",
		ObjRefs:    objRefsOf(replicaRef{definition: r.Definition, node: r.Node})}
	if desired.HasWithheldVolume(w, r) {
		rc.Message = "The new volume of " + describe.ResourceName(r.Definition, r.Node) + " cannot be written yet."
		rc.Details += " Do not repeat the command."
	}
	if offline := replica.OfflineDiskfulNodes(w, r.Definition); len(offline) > 0 {
		rc.Correction = "Bring " + describe.NodeNames(offline) + " back online."
	}
	return rc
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

// isCreating reports whether the nodes are still working on a creation that has no usable device yet. A node that has
// since lost its connection counts as working, because an overloaded one returns within seconds.
func (c pendingWork) isCreating(w *model.World) (isCreating bool) {
	for _, ref := range slices.Concat(c.devices, c.newDisks) {
		r, exists := w.Resources.Get(ref.definition, ref.node)
		switch {
		case !exists, slices.Contains(c.offline, ref.node):
			continue
		case !w.Online(ref.node), isWorking(w, ref), progressOf(w, ref) == model.ProgressWorking:
			isCreating = true
		case r.DRBD == nil || replica.UnusableReason(w, r) == "":
			return false
		}
	}
	return isCreating
}

// waitFor is like wait, but by default a creation does not succeed without a device. Drivers know no time limit, and
// ignore the warning that a change is still in progress.
func (s *Service) waitFor(ctx, limited context.Context, r *route.Request, c pendingWork) []v1.ApiCallRc {
	limit := r.Query.Get("wait")
	isDefault := limit == "" || strings.EqualFold(limit, "true")
	created := slices.Concat(c.devices, c.newDisks)
	if !isDefault || len(created) == 0 {
		return s.wait(limited, c)
	}
	if err := s.awaitCreation(ctx, c, creationWaitFactor*r.Wait); err != nil {
		name := created[0].definition
		return append(s.wait(limited, c), v1.ApiCallRc{RetCode: v1.FailInvalidResourceState,
			Message:    "The new device of resource '" + name + "' cannot be written yet.",
			Cause:      "the nodes have not created it within " + (creationWaitFactor * r.Wait).String(),
			Details:    "The change is saved, and continues in the background.",
			Correction: "See 'explain resource " + name + "'.", ObjRefs: map[string]string{"RscDfn": name}})
	}
	renewed, cancel := context.WithTimeout(ctx, r.Wait)
	defer cancel()
	return s.wait(renewed, c)
}

// awaitCreation waits for the first usable device. Zeroing has no time limit.
func (s *Service) awaitCreation(ctx context.Context, c pendingWork, limit time.Duration) error {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	isZeroing := false
	err := s.Engine.Await(limited, func(w *model.World) bool {
		isZeroing = c.isZeroing(w)
		return isZeroing || !c.isCreating(w)
	})
	if err != nil {
		return err
	}
	if !isZeroing {
		return s.awaitBusyNodes(limited, c)
	}
	if err := s.Engine.Await(ctx, func(w *model.World) bool { return !c.isZeroing(w) }); err != nil {
		return err
	}
	return s.awaitCreation(ctx, c, limit) // nodes add a volume one after another
}
