package rest

import (
	"context"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// peerTimeout is how long a node may take to connect to its peers. DRBD retries every 10 seconds.
	peerTimeout = 15 * time.Second
	// quorumTimeout is how long it may then take to report quorum.
	quorumTimeout = 5 * time.Second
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
func (s *Server) awaitUsable(ctx context.Context, devices []replicaRef) (out []v1.ApiCallRc) {
	if len(devices) == 0 {
		return nil
	}
	awaitNone := func(timeout time.Duration, isPending func(*model.World, *model.Resource) bool) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		// The state after a timeout is evaluated below.
		_ = s.cfg.Engine.Await(ctx, func(w *model.World) bool {
			return !slices.ContainsFunc(runningReplicas(w, devices),
				func(r *model.Resource) bool { return isPending(w, r) })
		})
	}
	awaitNone(peerTimeout, replica.IsConnecting)
	awaitNone(quorumTimeout, func(w *model.World, r *model.Resource) bool {
		return replica.UnusableReason(w, r) != "" && len(replica.OfflineDiskfulNodes(w, r.Definition)) == 0
	})
	w := s.cfg.Engine.World()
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
	if offline := replica.OfflineDiskfulNodes(w, r.Definition); len(offline) > 0 {
		// Like LINSTOR, Holdfast accepts changes that wait for an offline node.
		rc.RetCode, rc.Correction = v1.WarnNotConnected, "Bring "+describe.NodeNames(offline)+" back online."
	}
	return rc
}
