package page

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/model"
	"github.com/holdfast-storage/holdfast/internal/status/needs"
)

// volumeLabel is the state of a volume in words.
func volumeLabel(d *model.Definition, h needs.Health) Label {
	switch {
	case d.Deleting != nil:
		return Label{ToneWorking, "working", "Being deleted"}
	case h.Apart:
		return Label{ToneBad, "bad", "Disconnected"}
	case len(h.Suspended) > 0:
		return Label{ToneBad, "bad", "Writes held"}
	}
	switch h.State {
	case needs.StateUnreachable:
		return Label{ToneBad, "bad", "No access"}
	case needs.StateUnknown:
		return Label{ToneAttention, "unknown", "Unknown"}
	case needs.StateDegraded:
		if len(h.Disconnected) > 0 && h.Good == h.Want {
			return Label{ToneAttention, "attention", "Disconnected"}
		}
		return Label{ToneAttention, "attention", fmt.Sprintf("%d of %d copies", h.Good, h.Want)}
	case needs.StateUnreplicated:
		return Label{ToneAttention, "attention", "Not replicated"}
	case needs.StateSyncing:
		return Label{ToneWorking, "working", "Syncing"}
	case needs.StateMaking:
		return Label{ToneWorking, "working", "Being made"}
	case needs.StateAwaited:
		return Label{ToneUnknown, "unknown", "Not heard yet"}
	case needs.StateEmpty:
		if len(d.Volumes) > 0 {
			return Label{ToneAttention, "attention", "No copy"}
		}
		return Label{ToneUnknown, "none", "Not placed"}
	case needs.StateWhole:
	}
	return Label{ToneQuiet, "good", "Healthy"}
}

// copyLabel is the state of one copy in words.
func copyLabel(c needs.Copy) Label {
	switch c {
	case needs.CopyUnreplicated:
		return Label{ToneAttention, "attention", "separate data"}
	case needs.CopyMaking:
		return Label{ToneWorking, "working", "being made"}
	case needs.CopySyncing:
		return Label{ToneWorking, "working", "syncing"}
	case needs.CopyAwaited:
		return Label{ToneUnknown, "unknown", "not heard yet"}
	case needs.CopySilent:
		return Label{ToneAttention, "unknown", "node away"}
	case needs.CopyFailed:
		return Label{ToneBad, "bad", "failed"}
	case needs.CopyStale:
		return Label{ToneAttention, "attention", "not up to date"}
	case needs.CopyGood:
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
