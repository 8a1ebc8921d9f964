package page

import (
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
)

// extraCounts counts the volumes in states that the cluster status does not distinguish or does not include.
type extraCounts struct{ standAlone, suspended, empty int }

func countExtra(f Facts) extraCounts {
	var out extraCounts
	for d, h := range f.VolumeHealth {
		switch {
		case h.StandAlone:
			out.standAlone++
		case len(h.Suspended) > 0:
			out.suspended++
		case h.State == health.StateEmpty && len(d.Volumes) > 0:
			out.empty++
		}
	}
	return out
}

// allAccessible is the claim that a critical alert, such as that of a full pool, may contradict.
const allAccessible = "All data is accessible. "

// headline returns the headline of the overview, which describes the most severe state, and a summary line.
func headline(f Facts) (Label, string) {
	label, summary := volumeHeadline(f)
	critical := 0
	for _, a := range f.Status.Alerts {
		if a.Severity == v1.AlertCritical {
			critical++
		}
	}
	isMoreUrgent := label.Tone == ToneBad || label.Tone == ToneUnknown
	if critical == 0 || isMoreUrgent || f.Status.Resources.Total == 0 {
		return label, summary
	}
	text := fmt.Sprintf("There %s %s.", isOrAre(critical), FormatCount(critical, "critical alert"))
	if summary = strings.TrimPrefix(summary, allAccessible); label.Tone == ToneAttention {
		summary = label.Text + " " + summary
	}
	return Label{ToneBad, "bad", text}, summary
}

// volumeHeadline is the headline without regard to the alerts.
func volumeHeadline(f Facts) (Label, string) {
	r, n, extra := f.Status.Resources, f.Status.Nodes, countExtra(f)
	nodesOnline := fmt.Sprintf("%d of %s online.", n.Online, FormatCount(n.Total, "node"))
	if n.Total == 0 {
		nodesOnline = "There are no nodes."
	}
	total := r.Total + extra.empty
	sentence := func(k int, singular, plural string) string {
		if k == 1 {
			plural = singular
		}
		return fmt.Sprintf("%s of %s %s.", FormatNumber(k), FormatCount(total, "volume"), plural)
	}
	switch {
	case total == 0:
		return Label{ToneHealthy, "none", "There are no volumes yet."}, nodesOnline
	case r.Unavailable > 0:
		return Label{ToneBad, "bad", sentence(r.Unavailable, "is unavailable", "are unavailable")}, nodesOnline
	case extra.suspended > 0:
		return Label{ToneBad, "bad", sentence(extra.suspended, "has suspended I/O", "have suspended I/O")}, nodesOnline
	case extra.standAlone > 0:
		return Label{ToneBad, "bad", sentence(extra.standAlone, "is disconnected", "are disconnected")}, nodesOnline
	case r.Unknown > 0:
		return Label{ToneAttention, "unknown",
			sentence(r.Unknown, "is in an unknown state", "are in an unknown state")}, nodesOnline
	case extra.empty > 0:
		return Label{
			ToneAttention, "attention",
			sentence(extra.empty, "has no replica on any node", "have no replica on any node"),
		}, nodesOnline
	case r.Degraded > 0:
		return Label{
			ToneAttention, "attention", sentence(r.Degraded, "is degraded", "are degraded"),
		}, allAccessible + nodesOnline
	case r.Unreplicated > 0:
		return Label{
			ToneAttention, "attention", sentence(r.Unreplicated, "is not replicated", "are not replicated"),
		}, nodesOnline
	case r.Pending > 0 && f.World.ControllerStatus().SafeModeReason != "":
		return Label{
			ToneUnknown, "unknown", "The state of the volumes is unknown.",
		}, "The controller is in safe mode and sends no instructions to the nodes."
	case r.Pending > 0:
		return Label{ToneUnknown, "unknown", fmt.Sprintf("Waiting for %s to report.",
			FormatCount(n.Pending, "node"))}, nodesOnline
	case r.Syncing > 0:
		return Label{ToneInProgress, "working", fmt.Sprintf("All data is accessible; %s %s syncing.",
			FormatCount(r.Syncing, "volume"), isOrAre(r.Syncing))}, nodesOnline
	case total == 1:
		return Label{ToneHealthy, "good", "The volume is healthy."}, nodesOnline
	}
	return Label{ToneHealthy, "good", fmt.Sprintf("All %s volumes are healthy.", FormatNumber(total))}, nodesOnline
}
