package page

import (
	"fmt"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// volumeLabel returns the label for the state of a volume.
func volumeLabel(d *model.Definition, h health.Health) Label {
	switch h.Condition(d) {
	case v1.VolumeDeleting:
		return Label{ToneInProgress, "working", "Deleting"}
	case v1.VolumeDisconnected:
		return Label{ToneBad, "bad", "Disconnected"}
	case v1.VolumeSuspended:
		return Label{ToneBad, "bad", "I/O suspended"}
	case v1.VolumeUnavailable:
		return Label{ToneBad, "bad", "Unavailable"}
	case v1.VolumeUnknown:
		return Label{ToneAttention, "unknown", "Unknown"}
	case v1.VolumeDegraded:
		if len(h.Disconnected) > 0 && h.Usable == h.Desired {
			return Label{ToneAttention, "attention", "Disconnected"}
		}
		if h.Usable == h.Desired {
			return Label{ToneAttention, "attention", "Degraded"}
		}
		return Label{ToneAttention, "attention", fmt.Sprintf("%d of %d replicas", h.Usable, h.Desired)}
	case v1.VolumeUnreplicated:
		return Label{ToneAttention, "attention", "Not replicated"}
	case v1.VolumeSyncing:
		return Label{ToneInProgress, "working", "Syncing"}
	case v1.VolumeCreating:
		return Label{ToneInProgress, "working", "Creating"}
	case v1.VolumePending:
		return Label{ToneUnknown, "unknown", "Waiting for nodes"}
	case v1.VolumeEmpty:
		if len(d.Volumes) > 0 {
			return Label{ToneAttention, "attention", "No replica"}
		}
		return Label{ToneUnknown, "none", "Not placed"}
	case v1.VolumeHealthy: // returned below
	}
	if h.HasMountProblem() {
		return Label{ToneAttention, "attention", "Mount problem"}
	}
	return Label{ToneHealthy, "good", "Healthy"}
}

// replicaLabel returns the label for the state of a diskful replica.
func replicaLabel(w *model.World, volume string, h health.Health, c health.ReplicaState) Label {
	switch c = h.Shown(w, volume, c); c {
	case health.ReplicaUnreplicated, health.ReplicaStale, health.ReplicaDisputed, health.ReplicaBlocked:
		return Label{ToneAttention, "attention", c.Text()}
	case health.ReplicaCreating, health.ReplicaSyncing:
		return Label{ToneInProgress, "working", c.Text()}
	case health.ReplicaPending:
		return Label{ToneUnknown, "unknown", c.Text()}
	case health.ReplicaOffline:
		return Label{ToneAttention, "unknown", c.Text()}
	case health.ReplicaFailed:
		return Label{ToneBad, "bad", c.Text()}
	case health.ReplicaHealthy: // returned below
	}
	return Label{ToneHealthy, "good", c.Text()}
}

// severity returns the sort order of a tone. Lower values need more attention.
func severity(t Tone) int {
	switch t {
	case ToneBad:
		return 0
	case ToneAttention:
		return 1
	case ToneInProgress:
		return 2
	case ToneUnknown:
		return 3
	case ToneHealthy: // sorts last
	}
	return 4
}
