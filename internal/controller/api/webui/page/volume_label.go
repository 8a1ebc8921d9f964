package page

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// volumeLabel returns the label for the state of a volume.
func volumeLabel(d *model.Definition, h health.Health) Label {
	switch {
	case d.Deleting != nil:
		return Label{ToneInProgress, "working", "Deleting"}
	case h.StandAlone:
		return Label{ToneBad, "bad", "Disconnected"}
	case len(h.Suspended) > 0:
		return Label{ToneBad, "bad", "I/O suspended"}
	}
	switch h.State {
	case health.StateUnavailable:
		return Label{ToneBad, "bad", "Unavailable"}
	case health.StateUnknown:
		return Label{ToneAttention, "unknown", "Unknown"}
	case health.StateDegraded:
		if len(h.Disconnected) > 0 && h.Usable == h.Desired {
			return Label{ToneAttention, "attention", "Disconnected"}
		}
		if h.Usable == h.Desired {
			return Label{ToneAttention, "attention", "Degraded"}
		}
		return Label{ToneAttention, "attention", fmt.Sprintf("%d of %d replicas", h.Usable, h.Desired)}
	case health.StateUnreplicated:
		return Label{ToneAttention, "attention", "Not replicated"}
	case health.StateSyncing:
		return Label{ToneInProgress, "working", "Syncing"}
	case health.StateCreating:
		return Label{ToneInProgress, "working", "Creating"}
	case health.StatePending:
		return Label{ToneUnknown, "unknown", "Waiting for nodes"}
	case health.StateEmpty:
		if len(d.Volumes) > 0 {
			return Label{ToneAttention, "attention", "No replica"}
		}
		return Label{ToneUnknown, "none", "Not placed"}
	case health.StateHealthy: // returned below
	}
	return Label{ToneHealthy, "good", "Healthy"}
}

// replicaLabel returns the label for the state of a diskful replica. In a split brain, each side reports its own data
// as up to date, although the user has yet to decide which is.
func replicaLabel(w *model.World, volume string, h health.Health, c health.ReplicaState) Label {
	if c == health.ReplicaHealthy && h.StandAlone && hasSeparatedDisks(w, volume, h) {
		return Label{ToneAttention, "attention", "may differ"}
	}
	switch c {
	case health.ReplicaUnreplicated:
		return Label{ToneAttention, "attention", "not replicated"}
	case health.ReplicaCreating:
		return Label{ToneInProgress, "working", "creating"}
	case health.ReplicaSyncing:
		return Label{ToneInProgress, "working", "syncing"}
	case health.ReplicaPending:
		return Label{ToneUnknown, "unknown", "waiting for node"}
	case health.ReplicaOffline:
		return Label{ToneAttention, "unknown", "node offline"}
	case health.ReplicaFailed:
		return Label{ToneBad, "bad", "failed"}
	case health.ReplicaStale:
		return Label{ToneAttention, "attention", "not up to date"}
	case health.ReplicaHealthy: // returned below
	}
	return Label{ToneHealthy, "good", "up to date"}
}

// hasSeparatedDisks reports whether two diskful replicas have stopped replicating to each other.
func hasSeparatedDisks(w *model.World, volume string, h health.Health) bool {
	for node := range h.Replicas.All {
		st, ok := w.ResourceStatus.Get(volume, node)
		if !ok {
			continue
		}
		for peer := range st.StandAloneSince {
			if r, ok := w.Resources.Get(volume, peer); ok && r.Diskless == model.Diskful {
				return true
			}
		}
	}
	return false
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
