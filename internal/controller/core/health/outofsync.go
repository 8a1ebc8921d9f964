package health

import (
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// addOutOfSync raises an alert for blocks that are marked out of sync between connected, UpToDate replicas.
func (f *Collector) addOutOfSync(d *model.Definition) {
	for _, m := range replica.OutOfSyncPairs(f.World, d.Name, (*model.World).Online) {
		nodes := m.A.Node + " and " + m.B.Node
		alert := v1.Alert{Kind: v1.AlertRedundancy, Severity: v1.AlertWarning, Command: "holdfast doctor " + d.Name,
			Message: "The replicas on " + nodes + " have blocks that are marked out of sync."}
		switch m.Marks {
		case link.MarksVerifying:
			alert.Cause = "a resync can leave stale marks; the replicas are being compared"
			alert.Correction = "No action is needed: the marks are cleared automatically if the data is equal."
		case link.MarksUnresolved:
			alert.Cause = "the replicas have not been compared yet"
			alert.Correction = "If no scrub starts within a few minutes, run 'holdfast scrub start RESOURCE'."
		case link.MarksDiffer:
			alert.Severity, alert.Message = v1.AlertCritical, "The replicas on "+nodes+" have different data."
			alert.Cause = "an online verification found blocks that are out of sync"
			alert.Correction = "Run 'holdfast scrub start RESOURCE' before the nodes reconnect."
		}
		key := "marks " + nodes + " " + string(m.Marks)
		if old := f.ByKey[key]; old == nil || !slices.Contains(old.Resources, d.Name) {
			f.Add(key, d.Name, func() v1.Alert { return alert })
		}
	}
}
