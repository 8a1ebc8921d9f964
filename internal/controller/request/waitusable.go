package request

import (
	"context"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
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

// awaitPeers waits until DRBD has connected the devices, which it does after a node has applied its instruction.
func (s *Service) awaitPeers(ctx context.Context, devices []replicaRef) {
	awaitNone := func(timeout time.Duration, isPending func(*model.World, *model.Resource) bool) {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		// The state after a timeout is evaluated by the caller.
		_ = s.Engine.Await(ctx, func(w *model.World) bool {
			return !slices.ContainsFunc(runningReplicas(w, devices),
				func(r *model.Resource) bool { return isPending(w, r) })
		})
	}
	awaitNone(peerTimeout, replica.IsConnecting)
	awaitNone(quorumTimeout, awaitsPeers)
}

// awaitsPeers reports whether a replica is unusable although it has an active disk to connect to, and the nodes of all
// disks are online.
func awaitsPeers(w *model.World, r *model.Resource) bool {
	return replica.UnusableReason(w, r) != "" && len(replica.OfflineDiskfulNodes(w, r.Definition)) == 0 &&
		slices.ContainsFunc(replica.Replicas(w, r.Definition), replica.HasActiveDisk)
}

// unusableOutcomes describes the devices that cannot be opened for writing. They are errors unless the resource is
// usable on another node.
func unusableOutcomes(w *model.World, devices []replicaRef) (out []v1.ApiCallRc) {
	running := runningReplicas(w, devices)
	for _, r := range running {
		if reason := replica.UnusableReason(w, r); reason != "" {
			out = append(out, unusableOutcome(w, r, reason))
		}
	}
	if len(out) < len(running) {
		return asWarnings(out)
	}
	return out
}

func asWarnings(unusable []v1.ApiCallRc) []v1.ApiCallRc {
	for i := range unusable {
		unusable[i].RetCode = v1.WarnNotConnected
	}
	return unusable
}

// runningReplicas omits the replicas whose own outcome says that they are not usable, and those that a user has
// created before any disk.
func runningReplicas(w *model.World, refs []replicaRef) (out []*model.Resource) {
	for _, ref := range refs {
		r, exists := w.Resources.Get(ref.definition, ref.node)
		st, isKnown := w.ResourceStatus.Get(ref.definition, ref.node)
		isRunning := isKnown && st.Progress != model.ProgressFailed && w.Online(ref.node)
		isRunning = isRunning && exists && replica.OfflineSoleDisk(w, r) == ""
		if isRunning && r.Deleting == nil && len(disksOf(w, ref.definition)) > 0 {
			out = append(out, r)
		}
	}
	return out
}

// disksOf returns the diskful replicas of a resource, including the deactivated ones.
func disksOf(w *model.World, definition string) []*model.Resource {
	return slices.DeleteFunc(replica.Replicas(w, definition), func(r *model.Resource) bool {
		return r.Diskless != model.Diskful || r.Deleting != nil
	})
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
	disks := disksOf(w, r.Definition)
	for _, disk := range disks {
		if disk.Inactive && (disk.RanAlone || len(disks) == 1) {
			rc.Correction = "Activate the disks, starting with 'resource activate " + disk.Node + " " +
				r.Definition + "'."
		}
	}
	if offline := replica.OfflineDiskfulNodes(w, r.Definition); len(offline) > 0 {
		rc.Correction = "Bring " + describe.NodeNames(offline) + " back online."
	}
	return rc
}
