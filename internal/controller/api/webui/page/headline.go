package page

import (
	"fmt"

	"github.com/holdfast-storage/holdfast/internal/controller/status/alerts"
)

// worst counts the volumes that the cluster's tally does not tell apart, or leaves out.
type worst struct{ split, held, bare int }

func countWorst(f Facts) worst {
	var out worst
	for d, h := range f.Healths {
		switch {
		case h.StandAlone:
			out.split++
		case len(h.Suspended) > 0:
			out.held++
		case h.State == alerts.StateEmpty && len(d.Volumes) > 0:
			out.bare++
		}
	}
	return out
}

// headline says first what is worst.
func headline(f Facts) (Label, string) {
	r, n, w := f.Status.Resources, f.Status.Nodes, countWorst(f)
	heard := fmt.Sprintf("%d of %s heard from.", n.Online, Count(n.Total, "node"))
	if n.Total == 0 {
		heard = "No node is known either."
	}
	total := r.Total + w.bare
	some := func(k int, one, many string) string {
		if k == 1 {
			many = one
		}
		return fmt.Sprintf("%s of %s %s.", Number(k), Count(total, "volume"), many)
	}
	switch {
	case total == 0:
		return Label{ToneQuiet, "none", "There are no volumes yet."}, heard
	case r.Unreachable > 0:
		return Label{ToneBad, "bad", some(r.Unreachable, "cannot be used", "cannot be used")}, heard
	case w.held > 0:
		return Label{ToneBad, "bad", some(w.held, "has its writes held", "have their writes held")}, heard
	case w.split > 0:
		return Label{ToneBad, "bad", some(w.split, "is disconnected", "are disconnected")}, heard
	case r.Unknown > 0:
		return Label{ToneAttention, "unknown",
			some(r.Unknown, "is in an unknown state", "are in an unknown state")}, heard
	case w.bare > 0:
		return Label{ToneAttention, "attention", some(w.bare, "has no copy on any node", "have no copy on any node")}, heard
	case r.Degraded > 0:
		return Label{ToneAttention, "attention", some(r.Degraded, "lacks a copy", "lack a copy")}, "No data is out of reach. " + heard
	case r.Unreplicated > 0:
		return Label{ToneAttention, "attention", some(r.Unreplicated, "is not replicated", "are not replicated")}, heard
	case r.Pending > 0 && f.World.ControllerStatus().SafeModeReason != "":
		return Label{ToneUnknown, "unknown", "How the volumes are is not known."}, "The controller does not speak to the nodes while they get no orders."
	case r.Pending > 0:
		return Label{ToneUnknown, "unknown", fmt.Sprintf("Waiting to hear from %s.", Count(n.Pending, "node"))}, heard
	case r.Syncing > 0:
		return Label{ToneWorking, "working", fmt.Sprintf("All data can be used; %s %s being brought up to date.", Count(r.Syncing, "volume"), be(r.Syncing))}, heard
	case total == 1:
		return Label{ToneQuiet, "good", "The volume has all its copies."}, heard
	}
	return Label{ToneQuiet, "good", fmt.Sprintf("All %s volumes have all their copies.", Number(total))}, heard
}
