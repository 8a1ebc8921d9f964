package page

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// volumeLabel returns the label for the state of a volume.
func volumeLabel(d *model.Definition, h alerts.Health) Label {
	switch {
	case d.Deleting != nil:
		return Label{ToneInProgress, "working", "Deleting"}
	case h.StandAlone:
		return Label{ToneBad, "bad", "Disconnected"}
	case len(h.Suspended) > 0:
		return Label{ToneBad, "bad", "I/O suspended"}
	}
	switch h.State {
	case alerts.StateUnavailable:
		return Label{ToneBad, "bad", "Unavailable"}
	case alerts.StateUnknown:
		return Label{ToneAttention, "unknown", "Unknown"}
	case alerts.StateDegraded:
		if len(h.Disconnected) > 0 && h.Usable == h.Desired {
			return Label{ToneAttention, "attention", "Disconnected"}
		}
		if h.Usable == h.Desired {
			return Label{ToneAttention, "attention", "Degraded"}
		}
		return Label{ToneAttention, "attention", fmt.Sprintf("%d of %d replicas", h.Usable, h.Desired)}
	case alerts.StateUnreplicated:
		return Label{ToneAttention, "attention", "Not replicated"}
	case alerts.StateSyncing:
		return Label{ToneInProgress, "working", "Syncing"}
	case alerts.StateCreating:
		return Label{ToneInProgress, "working", "Creating"}
	case alerts.StatePending:
		return Label{ToneUnknown, "unknown", "Waiting for nodes"}
	case alerts.StateEmpty:
		if len(d.Volumes) > 0 {
			return Label{ToneAttention, "attention", "No replica"}
		}
		return Label{ToneUnknown, "none", "Not placed"}
	case alerts.StateHealthy:
	}
	return Label{ToneHealthy, "good", "Healthy"}
}

// replicaLabel returns the label for the state of a diskful replica.
func replicaLabel(c alerts.ReplicaState) Label {
	switch c {
	case alerts.ReplicaUnreplicated:
		return Label{ToneAttention, "attention", "not replicated"}
	case alerts.ReplicaCreating:
		return Label{ToneInProgress, "working", "creating"}
	case alerts.ReplicaSyncing:
		return Label{ToneInProgress, "working", "syncing"}
	case alerts.ReplicaPending:
		return Label{ToneUnknown, "unknown", "waiting for node"}
	case alerts.ReplicaOffline:
		return Label{ToneAttention, "unknown", "node offline"}
	case alerts.ReplicaFailed:
		return Label{ToneBad, "bad", "failed"}
	case alerts.ReplicaStale:
		return Label{ToneAttention, "attention", "not up to date"}
	case alerts.ReplicaHealthy:
	}
	return Label{ToneHealthy, "good", "up to date"}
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
	case ToneHealthy:
	}
	return 4
}
