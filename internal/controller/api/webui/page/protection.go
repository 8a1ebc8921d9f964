package page

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Protection is the page that answers what would be lost if a volume died now.
type Protection struct {
	Headline Label
	Filter   Filter
	Rows     []ProtectedRow
	Total    int
	Found    int
	Pages    Pages
	// Running are the backups and restores that are under way.
	Running   []TransferRow
	Schedules []ScheduleRow
	Remotes   []RemoteRow
}

// ProtectedRow is a volume with what there is of it beside its copies. Times are zero where there
// is nothing.
type ProtectedRow struct {
	Name      string
	Snapshots int
	Newest    time.Time
	// Backup is when the newest good backup was begun, Remote where it is.
	Backup time.Time
	Remote string
	// InBucket tells that this cluster can restore and verify that backup.
	InBucket bool
	// Proven is when a backup was last read back or restored on trial.
	Proven time.Time
	// Next is when a schedule makes the next one.
	Next time.Time
	// Problem is why the last backup has failed.
	Problem string
	Tone    Tone
}

// TransferRow is a backup or restore under way.
type TransferRow struct {
	Volume, What, Remote, Node string
	Since                      time.Time
	// Progress is nil until data moves; Left is zero where it is not known.
	Progress  *v1.BackupProgress
	Left      time.Duration
	Abortable bool
}

// ScheduleRow is a schedule of backups.
type ScheduleRow struct{ Name, Full, Incremental, Keeps string }

// RemoteRow is a place outside of the cluster.
type RemoteRow struct{ Name, Kind, Address string }

// ShowProtection lists the volumes, those first that have least; planned is what schedules will do.
func ShowProtection(f Facts, filter Filter, planned []v1.ScheduledRscs) Protection {
	w := f.World
	out := Protection{Filter: filter, Running: transfers(f, filter.Text)}
	next := map[string]time.Time{}
	for _, p := range planned {
		if at := time.UnixMilli(p.NextExecTime); p.NextExecTime > 0 && (next[model.Key(p.RscName)].IsZero() || at.Before(next[model.Key(p.RscName)])) {
			next[model.Key(p.RscName)] = at
		}
	}
	all := make([]ProtectedRow, 0, w.Definitions.Len())
	bare, failed := 0, 0
	for d := range w.Definitions.All {
		row := protectedRow(w, d, next[model.Key(d.Name)])
		if row.Backup.IsZero() {
			bare++
		}
		if row.Problem != "" {
			failed++
		}
		if filter.Text == "" || strings.Contains(model.Key(d.Name), model.Key(filter.Text)) {
			all = append(all, row)
		}
	}
	out.Total, out.Found = w.Definitions.Len(), len(all)
	slices.SortStableFunc(all, func(a, b ProtectedRow) int {
		return cmp.Or(cmp.Compare(severity(a.Tone), severity(b.Tone)), a.Backup.Compare(b.Backup), strings.Compare(a.Name, b.Name))
	})
	first, last := out.Pages.cut(filter, len(all))
	out.Rows = all[first:last]
	out.Headline = protectionHeadline(out.Total, bare, failed)
	for s := range w.Schedules.All {
		out.Schedules = append(out.Schedules, ScheduleRow{Name: s.Name, Full: s.FullCron, Incremental: s.IncCron, Keeps: keeps(s)})
	}
	for r := range w.Remotes.All {
		row := RemoteRow{Name: r.Name, Kind: map[model.RemoteKind]string{model.RemoteS3: "S3 bucket", model.RemoteLinstor: "another cluster", model.RemoteEBS: "EBS"}[r.Kind], Address: r.Endpoint}
		if r.Bucket != "" {
			row.Address += "/" + r.Bucket
		}
		out.Remotes = append(out.Remotes, row)
	}
	return out
}

// mostTransfers is how many transfers a page lists.
const mostTransfers = 50

// transfers are the oldest backups and restores under way of the volumes that have a text in their name.
func transfers(f Facts, text string) []TransferRow {
	var out []TransferRow
	for t := range f.World.Transfers.All {
		if !t.Active() || !strings.Contains(model.Key(t.Definition), model.Key(text)) {
			continue
		}
		row := TransferRow{Volume: t.Definition, What: transferWords(t), Remote: t.Remote, Node: t.Node, Since: t.Requested,
			Abortable: t.Remote != "" && t.Kind != model.TransferDelete && t.Phase != model.TransferCleaning}
		if p, ok := f.Progress[t.ID]; ok && t.Phase == model.TransferRunning {
			row.Progress, row.Left = &p, time.Duration(p.RemainingMS)*time.Millisecond
		}
		out = append(out, row)
	}
	slices.SortStableFunc(out, func(a, b TransferRow) int { return a.Since.Compare(b.Since) })
	return out[:min(len(out), mostTransfers)]
}

func protectedRow(w *model.World, d *model.Definition, next time.Time) ProtectedRow {
	row := ProtectedRow{Name: d.Name, Next: next, Tone: ToneQuiet}
	for s := range w.Snapshots.Under(d.Name) {
		if made := snapshotOf(s).Made; !made.IsZero() {
			row.Snapshots++
			if made.After(row.Newest) {
				row.Newest = made
			}
		}
	}
	var failed, succeeded time.Time
	for t := range w.Transfers.Under(d.Name) {
		switch {
		case t.Active() || t.Aborted || t.Kind == model.TransferRestore || t.Kind == model.TransferDelete:
		case t.Problem != "":
			if t.Requested.After(failed) {
				failed, row.Problem = t.Requested, t.Problem
			}
		case t.Kind == model.TransferBackup:
			if t.Requested.After(succeeded) {
				succeeded = t.Requested
			}
			if t.DataTime().After(row.Backup) {
				row.Backup, row.Remote, row.InBucket = t.DataTime(), t.Remote, t.To == nil
			}
		case t.Requested.After(row.Proven):
			row.Proven = t.Requested
		}
	}
	if failed.Before(succeeded) {
		row.Problem = ""
	}
	for r := range w.Remotes.All {
		for _, damage := range r.Damage {
			if model.Key(damage.Resource) == model.Key(d.Name) {
				row.Problem = "Backup " + damage.Backup + " is damaged: " + damage.Reason
			}
		}
	}
	switch {
	case row.Problem != "":
		row.Tone = ToneBad
	case row.Backup.IsZero() && next.IsZero():
		row.Tone = ToneUnknown
	}
	return row
}

func protectionHeadline(total, bare, failed int) Label {
	switch {
	case total == 0:
		return Label{ToneQuiet, "none", "There are no volumes yet."}
	case failed > 0:
		return Label{ToneBad, "bad", fmt.Sprintf("The last backup of %s has failed.", Count(failed, "volume"))}
	case bare == total:
		return Label{ToneUnknown, "unknown", "No volume has a backup. Copies do not help against deletions and mistakes."}
	case bare > 0:
		return Label{ToneUnknown, "unknown", fmt.Sprintf("Without a backup: %s of %s.", Number(bare), Count(total, "volume"))}
	}
	return Label{ToneQuiet, "good", "All volumes are backed up."}
}

func transferWords(t *model.Transfer) string {
	what := map[model.TransferKind]string{model.TransferBackup: "backup", model.TransferRestore: "restore", model.TransferVerify: "check", model.TransferRestoreTest: "restore on trial", model.TransferDelete: "deletion"}[t.Kind]
	if t.Phase == model.TransferQueued || t.Phase == model.TransferPreparing {
		return what + ", waits"
	}
	if t.Phase == model.TransferCleaning {
		return what + ", cleaning up"
	}
	return what
}

func keeps(s *model.Schedule) string {
	var out []string
	if s.KeepRemote != nil {
		out = append(out, Count(int(*s.KeepRemote), "full backup"))
	}
	if s.KeepLocal != nil {
		out = append(out, Count(int(*s.KeepLocal), "snapshot"))
	}
	if len(out) == 0 {
		return "everything"
	}
	return And(out)
}

// toProtection leads back to the list.
func toProtection(url.Values) Link { return Link{"Protection", "/protection"} }
