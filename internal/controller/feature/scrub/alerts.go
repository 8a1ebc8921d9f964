package scrub

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func alerts() health.Checks {
	return health.Checks{
		Resource: func(f *health.Collector, d *model.Definition, _ health.Health) {
			checkScrub(f, d)
		},
	}
}

// checkScrub reports the differences that a scrub has left. It also reports a repair, which suggests faulty
// hardware, until the user has deleted its snapshot.
func checkScrub(f *health.Collector, d *model.Definition) {
	checkSuspectData(f, d)
	last := d.LastScrub()
	if len(f.World.KnownDifferences(d)) > 0 {
		f.Add("scrub "+d.Name, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertScrub, Severity: v1.AlertCritical, Since: last.Ended,
				Message: "A scrub found that the replicas have different data.", Cause: last.Cause,
				Correction: last.Correction, Command: "holdfast scrub status " + d.Name}
		})
		return
	}
	checkUnverified(f, d)
	if last == nil || d.RunningScrub() != nil {
		return
	}
	for s := range f.World.Snapshots.Under(d.Name) {
		if !strings.HasPrefix(s.Name, SnapshotPrefix) || s.Deleting != nil {
			continue
		}
		suspect := "the node on which the snapshot was taken"
		if slices.Contains(last.Snapshots, s.Name) {
			suspect = describe.NodeNames(last.Targets) // the snapshot may have moved since
		}
		f.Add("scrub "+d.Name+" "+s.Name, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertScrub, Severity: v1.AlertWarning,
				Message: "A scrub found a replica with different data, and saved it in snapshot " + s.Name + ".",
				Cause:   "the disk or the memory of " + suspect + " may be faulty",
				Correction: "Check that node and your data, and take a new backup: those from that node are suspect. " +
					"Then delete the snapshot to end this alert.",
				Command: "holdfast snapshot list -r " + d.Name}
		})
	}
}

// checkUnverified reports replicas that should have been shown to be equal, but have not.
func checkUnverified(f *health.Collector, d *model.Definition) {
	if d.Scrubs == nil {
		return
	}
	alert := v1.Alert{Kind: v1.AlertScrub, Severity: v1.AlertWarning, Command: "holdfast scrub start " + d.Name}
	switch last := d.LastScrub(); {
	case len(d.Scrubs.Unverified) > 0:
		alert.Severity, alert.Since = v1.AlertCritical, d.Scrubs.UnverifiedAt.UnixMilli()
		alert.Message = "The replica on " + describe.NodeNames(d.Scrubs.Unverified) + " may have missed writes."
		alert.Cause = "a reconnect may have made DRBD clear its out-of-sync marks without a resync"
		alert.Correction = "Do not use the resource there until a scrub has compared it. Start one if none is running."
	case last != nil && last.Outcome == v1.ScrubInconclusive:
		alert.Message, alert.Since = "The last scrub was inconclusive.", last.Ended
		alert.Cause, alert.Correction, alert.Command = last.Cause, last.Correction, "holdfast scrub status "+d.Name
	case d.Scrubs.Overdue != "":
		alert.Message, alert.Cause = "The scheduled scrub is more than a week overdue.", d.Scrubs.Overdue
		alert.Correction = "Fix the cause, start the scrub yourself, or set Scrub/IntervalDays to 0."
	default:
		return
	}
	f.Add("scrub "+d.Name, d.Name, func() v1.Alert { return alert })
}

func checkSuspectData(f *health.Collector, d *model.Definition) {
	if cause := d.Props[prop.KeySuspectData]; cause != "" {
		f.Add("suspect data "+d.Name, d.Name, func() v1.Alert {
			return v1.Alert{Kind: v1.AlertScrub, Severity: v1.AlertWarning, Cause: cause,
				Message: "All replicas may have the same damaged blocks.",
				Correction: "Scrub it, and check the data with its file system or application; a backup or a " +
					"snapshot, such as that of a rollback, may have an intact copy. " +
					"Then delete the property to end this alert.",
				Command: "holdfast resource-definition set-property " + d.Name + " " + prop.KeySuspectData}
		})
	}
}
