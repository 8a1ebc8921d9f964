package alerts

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/scrubbing"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkScrub reports the differences that a scrub has left. It also reports a repair, which suggests faulty
// hardware, until the user has deleted its snapshot.
func (f *collector) checkScrub(d *model.Definition) {
	last := d.LastScrub()
	if len(f.w.KnownDifferences(d)) > 0 {
		f.add("scrub "+d.Name, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertScrub, Severity: v1.AlertCritical, Since: last.Ended,
				Message: "A scrub found that the replicas have different data.", Cause: last.Cause,
				Correction: last.Correction, Command: "holdfast scrub status " + d.Name}
		})
		return
	}
	if last == nil || d.RunningScrub() != nil {
		return
	}
	for s := range f.w.Snapshots.Under(d.Name) {
		if !strings.HasPrefix(s.Name, scrubbing.SnapshotPrefix) || s.Deleting != nil {
			continue
		}
		suspect := "the node on which the snapshot was taken"
		if slices.Contains(last.Snapshots, s.Name) {
			suspect = describe.NodeNames(last.Targets) // the snapshot may have moved since
		}
		f.add("scrub "+d.Name+" "+s.Name, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertScrub, Severity: v1.AlertWarning,
				Message:    "A scrub found a replica with different data, and saved it in snapshot " + s.Name + ".",
				Cause:      "the disk or the memory of " + suspect + " may be faulty",
				Correction: "Check that node and your data. Then delete the snapshot to end this alert.",
				Command:    "holdfast snapshot list -r " + d.Name}
		})
	}
}
