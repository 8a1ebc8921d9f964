package drbd

import (
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// mustKeepRunning reports whether a replica that is to be stopped serves a Primary. Its report then makes the
// controller give up, and the application never loses a peer.
func mustKeepRunning(r *link.Resource, o ObservedState) bool {
	isStopped := slices.ContainsFunc(r.Volumes, func(v link.Volume) bool { return v.Stop })
	return r.Inactive && isStopped && o.State != nil && o.State.hasPrimary()
}

// preventOpening keeps writers away until the volumes that are being deleted are gone. DRBD protects only an entire
// resource: it removes a single volume even if that is mounted. A Primary keeps its option, because it would otherwise
// stay Primary when its device is closed.
func (r *Resource) preventOpening(spec *link.Resource, s State, isStopExpired bool) {
	const name = "auto-promote"
	isPending := slices.ContainsFunc(spec.Volumes, func(v link.Volume) bool {
		_, exists := s.Devices[v.Number]
		return exists && (v.Delete || (v.Stop && !isStopExpired))
	})
	if isPending && s.Role != drbd.RolePrimary {
		r.Options = slices.DeleteFunc(r.Options, func(o Option) bool { return o.Name == name })
		r.Options = append(r.Options, Option{Name: name, Value: "no"})
	}
}

// stopTimeout is how long a node waits for the controller to grant or cancel the deletion of a stopped volume. The
// other volumes must not stay unusable because the controller is down.
const stopTimeout = 2 * time.Minute

// stopTimeLeft returns how long the stop of single volumes still lasts, or 0.
func (l *Layer) stopTimeLeft(r *link.Resource) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	if r.Inactive || !slices.ContainsFunc(r.Volumes, func(v link.Volume) bool { return v.Stop }) {
		delete(l.stopEnds, r.Name)
		return 0
	}
	if _, hasBegun := l.stopEnds[r.Name]; !hasBegun {
		l.stopEnds[r.Name] = time.Now().Add(stopTimeout)
	}
	return max(0, time.Until(l.stopEnds[r.Name]))
}

// checkRemovedVolumes refuses to remove an open volume from a running resource. Older versions of DRBD do not say which
// volume of a Primary is open.
func checkRemovedVolumes(r *link.Resource, o ObservedState) error {
	if o.State == nil {
		return nil
	}
	for _, v := range r.Volumes {
		d, exists := o.State.Devices[v.Number]
		mayBeOpen := d.Open == drbd.Yes || (d.Open != drbd.No && o.State.Role == drbd.RolePrimary)
		if v.Delete && exists && mayBeOpen {
			return apierror.New(v1.FailInUse, "Volume %d of resource '%s' is in use on this node.", v.Number, r.Name).
				Fix("Unmount it or stop the processes that use it.").Ref("RscDfn", r.Name)
		}
	}
	return nil
}
