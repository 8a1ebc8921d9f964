package replica

// A process can open a device at any time, also after a request has found it unused, and its writes would be destroyed
// once it closes the device. Deletions and rollbacks therefore have the nodes remove the devices first, and grant no
// destruction before CheckStop allows it.

import (
	"fmt"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Stop is the progress of removing devices.
type Stop struct {
	// OpenOn is a node that uses a device, which means that the destruction must be given up. It may be empty.
	OpenOn string
	// IsComplete means that no online node has a device anymore.
	IsComplete bool
	// WaitsFor lists the nodes that keep the stop from being complete.
	WaitsFor []string
}

// CheckStop returns the progress of replicas that are being stopped entirely.
func CheckStop(w *model.World, replicas []*model.Resource) Stop {
	return checkStop(w, replicas, func(r *model.Resource, st *model.ResourceStatus) bool {
		// Missing storage has no device, and may be the reason for the request.
		mayFail := r.Created == nil || hasProblem(st, v1.FailNotFoundVolume)
		return mayFail && st.Progress == model.ProgressFailed
	})
}

// CheckVolumeStop returns the progress of replicas that keep their other volumes, which may wait or have failed.
// FailedVolumeStop says whether such a failure concerns the stop.
func CheckVolumeStop(w *model.World, replicas []*model.Resource) Stop {
	return checkStop(w, replicas, func(*model.Resource, *model.ResourceStatus) bool { return true })
}

// mayKeepDevice reports whether a node has failed, and may still provide a volume that no peer watches.
func mayKeepDevice(r *model.Resource, st *model.ResourceStatus, number int) bool {
	v, _ := r.Volume(number)
	vs, _ := st.Volume(number)
	isGone := !v.Created || hasProblem(st, v1.FailNotFoundVolume) || (len(vs.Layers) > 0 && vs.DevicePath == "")
	return r.DRBD == nil && st.Progress == model.ProgressFailed && !isGone
}

// FailedVolumeStop returns why a volume must be kept although the nodes have responded to its stop, or nil.
func FailedVolumeStop(w *model.World, replicas []*model.Resource, number int) *Blocker {
	for _, r := range replicas {
		if st, ok := CurrentStatus(w, r); ok && mayKeepDevice(r, st, number) {
			return Blocked(
				fmt.Sprintf("node '%s' cannot remove the device, and applications there may still write", r.Node),
				fmt.Sprintf("Fix the problem that 'resource list -r %[2]s' shows, and repeat the command. If the "+
					"storage is permanently lost, run 'resource delete %[1]s %[2]s' first.", r.Node, r.Definition))
		}
	}
	return nil
}

// checkStop asks isHarmless about a replica that has failed, or that waits for something.
func checkStop(
	w *model.World, replicas []*model.Resource, isHarmless func(*model.Resource, *model.ResourceStatus) bool,
) Stop {
	var waitsFor []string
	for _, r := range replicas {
		if node := userKnownTo(w, r); node != "" {
			return Stop{OpenOn: node}
		}
		switch st, ok := CurrentStatus(w, r); {
		case !w.Online(r.Node):
			if IsNodeUndecided(w, r.Node) {
				waitsFor = append(waitsFor, r.Node)
			}
		case !ok || isBusy(st):
			waitsFor = append(waitsFor, r.Node)
		case hasProblem(st, v1.FailInUse):
			return Stop{OpenOn: r.Node}
		case st.Progress != model.ProgressReady && !isHarmless(r, st):
			waitsFor = append(waitsFor, r.Node)
		}
	}
	return Stop{IsComplete: len(waitsFor) == 0, WaitsFor: waitsFor}
}

// HasScanned reports whether the status of r describes the result of its current instruction, which may be waiting.
func HasScanned(w *model.World, r *model.Resource) bool {
	st, ok := CurrentStatus(w, r)
	return ok && !isBusy(st)
}

func isBusy(st *model.ResourceStatus) bool {
	return st.Progress == model.ProgressWorking && !st.Waiting
}

// UnstoppedWriter is OfflineWriter at the end of a stop. A replica that is down stays so without the controller, but
// the stop of single volumes expires.
func UnstoppedWriter(w *model.World, definition string) *Blocker {
	return unseenWriter(w, definition, func(r *model.Resource) bool {
		if !HasScanned(w, r) {
			return true
		}
		st, _ := w.ResourceStatus.Get(r.Definition, r.Node)
		isDown := desired.Resource(w, r).Inactive && st.Progress == model.ProgressReady
		return !w.Online(r.Node) && !isDown
	})
}

// userKnownTo returns a node on which, as far as the node of r can tell, the resource may be written to.
func userKnownTo(w *model.World, r *model.Resource) string {
	if !w.Online(r.Node) {
		if MayBePrimary(w, r) {
			return r.Node
		}
		return ""
	}
	st, ok := CurrentStatus(w, r)
	switch {
	case !ok:
		return ""
	case st.DRBD == nil:
		// udev and scans open devices briefly at any time. A satellite that is still working waits for that to end.
		if r.DRBD == nil && IsInUse(w, r) && st.Progress != model.ProgressWorking {
			return r.Node
		}
		return ""
	case st.DRBD.Role == drbd.RolePrimary:
		return r.Node
	}
	for _, l := range st.DRBD.Links {
		if l.State == drbd.Connected && l.Role == drbd.RolePrimary {
			return l.Peer
		}
	}
	return ""
}

// IsOpenedAgain reports whether the node of r uses it despite its current instruction. If the satellite is offline, the
// peers know that.
func IsOpenedAgain(w *model.World, r *model.Resource) bool {
	if !w.Online(r.Node) {
		return IsInUse(w, r)
	}
	st, ok := CurrentStatus(w, r)
	return ok && hasProblem(st, v1.FailInUse) && IsInUse(w, r)
}

// HasRefusedDeletion reports whether a plain volume has been open for more than a moment although its node may destroy
// it. That is possible if there has been no stop, as for a single device.
func HasRefusedDeletion(w *model.World, r *model.Resource) bool {
	if len(r.Stack) > 1 || !IsInUse(w, r) {
		return false
	}
	st, isFinished := FinishedStatus(w, r)
	return isFinished && hasProblem(st, v1.FailInUse)
}

// IsNodeUndecided reports whether a node has neither reported nor been found offline yet, as after a controller
// restart. An evicted node is never asked.
func IsNodeUndecided(w *model.World, node string) bool {
	if n, ok := w.Nodes.Get(node); ok && n.Evicted {
		return false
	}
	st, known := w.NodeStatus.Get(node)
	return !known || st.State == model.ConnConnected
}

// IsStopping reports whether a deletion or a rollback waits for nodes to remove devices.
func IsStopping(w *model.World, d *model.Definition) bool {
	return (d.Rollback != nil && d.Rollback.Stopping) ||
		slices.ContainsFunc(d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Stopping }) ||
		slices.ContainsFunc(w.Resources.AppendUnder(nil, d.Name), func(r *model.Resource) bool { return r.Stopping })
}

func hasProblem(st *model.ResourceStatus, code v1.Code) bool {
	return st.Problem != nil && st.Problem.RetCode.Number() == code.Number()
}
