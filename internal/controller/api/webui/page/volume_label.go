package page

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// volumeLabel is the state of a volume in words.
func volumeLabel(d *model.Definition, h alerts.Health) Label {
	switch {
	case d.Deleting != nil:
		return Label{ToneWorking, "working", "Being deleted"}
	case h.StandAlone:
		return Label{ToneBad, "bad", "Disconnected"}
	case len(h.Suspended) > 0:
		return Label{ToneBad, "bad", "Writes held"}
	}
	switch h.State {
	case alerts.StateUnreachable:
		return Label{ToneBad, "bad", "No access"}
	case alerts.StateUnknown:
		return Label{ToneAttention, "unknown", "Unknown"}
	case alerts.StateDegraded:
		if len(h.Disconnected) > 0 && h.Usable == h.Desired {
			return Label{ToneAttention, "attention", "Disconnected"}
		}
		return Label{ToneAttention, "attention", fmt.Sprintf("%d of %d copies", h.Usable, h.Desired)}
	case alerts.StateUnreplicated:
		return Label{ToneAttention, "attention", "Not replicated"}
	case alerts.StateSyncing:
		return Label{ToneWorking, "working", "Syncing"}
	case alerts.StateCreating:
		return Label{ToneWorking, "working", "Being made"}
	case alerts.StatePending:
		return Label{ToneUnknown, "unknown", "Not heard yet"}
	case alerts.StateEmpty:
		if len(d.Volumes) > 0 {
			return Label{ToneAttention, "attention", "No copy"}
		}
		return Label{ToneUnknown, "none", "Not placed"}
	case alerts.StateHealthy:
	}
	return Label{ToneQuiet, "good", "Healthy"}
}

// copyLabel is the state of one copy in words.
func copyLabel(c alerts.ReplicaState) Label {
	switch c {
	case alerts.ReplicaUnreplicated:
		return Label{ToneAttention, "attention", "separate data"}
	case alerts.ReplicaCreating:
		return Label{ToneWorking, "working", "being made"}
	case alerts.ReplicaSyncing:
		return Label{ToneWorking, "working", "syncing"}
	case alerts.ReplicaPending:
		return Label{ToneUnknown, "unknown", "not heard yet"}
	case alerts.ReplicaOffline:
		return Label{ToneAttention, "unknown", "node away"}
	case alerts.ReplicaFailed:
		return Label{ToneBad, "bad", "failed"}
	case alerts.ReplicaStale:
		return Label{ToneAttention, "attention", "not up to date"}
	case alerts.ReplicaHealthy:
	}
	return Label{ToneQuiet, "good", "up to date"}
}

// severity orders labels: what needs somebody comes first.
func severity(t Tone) int {
	switch t {
	case ToneBad:
		return 0
	case ToneAttention:
		return 1
	case ToneWorking:
		return 2
	case ToneUnknown:
		return 3
	case ToneQuiet:
	}
	return 4
}
