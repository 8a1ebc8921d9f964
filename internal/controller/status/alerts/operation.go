package alerts

import (
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkFailedOperations raises an alert for each failed operation until it is acknowledged or superseded.
func (f *collector) checkFailedOperations() {
	for op := range f.w.Operations.All {
		if !op.RaisesAlert() {
			continue
		}
		f.add("operation "+op.ID, op.Resources[0], func() v1.Alert {
			return v1.Alert{
				Kind:       v1.AlertOperation,
				Severity:   v1.AlertWarning,
				Message:    "The " + op.Kind + " of " + op.Subject + " failed.",
				Cause:      op.Problem.Cause,
				Correction: "Fix the cause and repeat the operation, or acknowledge the failure.",
				Command:    "holdfast operation acknowledge " + op.ID,
				Since:      op.Ended.UnixMilli(),
			}
		})
	}
}

// checkStalledCopy raises an alert if a clone or a restore waits for an offline node, and reports whether it did.
// Such a resource has no usable data yet, so the alerts about its replicas would be misleading.
func (f *collector) checkStalledCopy(d *model.Definition, h Health) bool {
	var nodes []string
	for _, m := range h.members {
		for _, v := range m.Volumes {
			if m.Deleting == nil && v.IsCopying() {
				nodes = append(nodes, m.Node, v.From.Copy.Node) // the source is empty for a local copy
			}
		}
	}
	offline := slices.DeleteFunc(nodes, func(n string) bool {
		return n == "" || f.w.Online(n) || IsNodePending(f.w, n)
	})
	if len(offline) == 0 {
		return false
	}
	slices.Sort(offline)
	names := describe.List(slices.Compact(slices.Clone(offline)))
	f.add("copy "+names, d.Name, func() v1.Alert {
		return v1.Alert{
			Kind:       v1.AlertOperation,
			Severity:   v1.AlertWarning,
			Message:    "A clone or a restore is stalled, and its new resource cannot be used yet.",
			Cause:      "the data cannot be copied while the satellite is offline on " + names,
			Correction: "Start the satellite or the host, or cancel the operation.",
			Command:    "holdfast operation list --states running",
			Since:      f.offlineSince(offline),
		}
	})
	return true
}

// checkStalledMove raises an alert for a move that has been unable to proceed for some time.
func (f *collector) checkStalledMove(d *model.Definition) {
	if d.Moves == nil || !d.Moves.Stalled {
		return
	}
	f.add("move "+d.Moves.Operation+d.Moves.Blocked, d.Name, func() v1.Alert {
		alert := v1.Alert{Kind: v1.AlertOperation, Severity: v1.AlertWarning, Message: "A move of replicas is stalled.",
			Cause:      d.Moves.Blocked,
			Correction: "The move continues when you have fixed the cause. You can also cancel it.",
			Command:    "holdfast operation cancel " + d.Moves.Operation, Since: d.Moves.BlockedSince.UnixMilli()}
		if m := d.RunningMove(); m.ByPolicy {
			alert.Correction = "The move continues when you have fixed the cause. To use another node, delete the " +
				"new replica on " + m.To.Node + "."
			alert.Command = "holdfast explain resource " + d.Name
		}
		return alert
	})
}
