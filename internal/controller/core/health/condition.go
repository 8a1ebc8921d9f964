package health

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Condition returns the one word that the API, the command line and the web UI show for a resource.
func (h Health) Condition(d *model.Definition) v1.VolumeHealth {
	switch {
	case d.Deleting != nil:
		return v1.VolumeDeleting
	case h.StandAlone:
		return v1.VolumeDisconnected
	case len(h.Suspended) > 0:
		return v1.VolumeSuspended
	}
	switch h.State {
	case StateHealthy:
		return v1.VolumeHealthy
	case StateUnavailable:
		return v1.VolumeUnavailable
	case StateDegraded:
		return v1.VolumeDegraded
	case StateUnreplicated:
		return v1.VolumeUnreplicated
	case StateSyncing:
		return v1.VolumeSyncing
	case StateCreating:
		return v1.VolumeCreating
	case StatePending:
		return v1.VolumePending
	case StateEmpty:
		return v1.VolumeEmpty
	case StateUnknown: // returned below
	}
	return v1.VolumeUnknown
}

// ReplicaDisputed replaces ReplicaHealthy during a possible split brain. Only Shown returns it.
const ReplicaDisputed ReplicaState = "disputed"

// Shown returns the state of a replica of the given resource as users see it. In a split brain, each side reports its
// own data as up to date, although the user has yet to decide which is.
func (h Health) Shown(w *model.World, resource string, s ReplicaState) ReplicaState {
	if s != ReplicaHealthy || !h.MayBeSplit {
		return s
	}
	for node := range h.Replicas.All {
		st, ok := w.ResourceStatus.Get(resource, node)
		if !ok {
			continue
		}
		for peer := range suspectedSplits(st) {
			if r, ok := w.Resources.Get(resource, peer); ok && r.Diskless == model.Diskful {
				return ReplicaDisputed
			}
		}
	}
	return s
}

// Text describes the state to a user.
func (s ReplicaState) Text() string {
	switch s {
	case ReplicaHealthy:
		return "up to date"
	case ReplicaUnreplicated:
		return "not replicated"
	case ReplicaCreating:
		return "creating"
	case ReplicaBlocked:
		return "waiting for another node"
	case ReplicaSyncing:
		return "syncing"
	case ReplicaPending:
		return "waiting for node"
	case ReplicaOffline:
		return "node offline"
	case ReplicaFailed:
		return "failed"
	case ReplicaDisputed:
		return "may differ"
	case ReplicaStale:
		return "not up to date"
	}
	return "unknown"
}

// DescribeDiskless describes a replica that is not in Health.Replicas.
func DescribeDiskless(r *model.Resource) string {
	switch {
	case r.Deleting != nil:
		return "deleting"
	case r.Inactive:
		return "inactive"
	case replica.IsRemovingDisk(r):
		return "removing disk"
	case r.Diskless == model.Tiebreaker:
		return "tiebreaker"
	case r.DRBD != nil && r.DRBD.Client:
		return "client without a vote"
	}
	return "diskless"
}
