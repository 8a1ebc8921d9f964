package page

import (
	"cmp"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/backup"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Protection is the page that shows the backups and snapshots of all volumes.
type Protection struct {
	Headline Label
	Filter   Filter
	Rows     []ProtectedRow
	Total    int
	Found    int
	Pages    Pagination
	// Running are the backups and restores in progress.
	Running   []TransferRow
	Schedules []ScheduleRow
	Remotes   []RemoteRow
}

// ProtectedRow summarizes the snapshots and backups of a volume. A time is zero if there is no such event.
type ProtectedRow struct {
	Name      string
	Snapshots int
	Newest    time.Time
	backup.Latest
	// Next is the time of the next scheduled backup.
	Next time.Time
	Tone Tone
}

// TransferRow is a backup or restore in progress.
type TransferRow struct {
	Volume, Operation, Remote, Node string
	Since                           time.Time
	// Progress is nil until data is being transferred. Remaining is zero if it is unknown.
	Progress  *v1.BackupProgress
	Remaining time.Duration
	Abortable bool
}

// ScheduleRow is a backup schedule.
type ScheduleRow struct{ Name, Full, Incremental, Retention string }

// RemoteRow is a backup destination outside the cluster.
type RemoteRow struct {
	Name, Kind, Address string
	IsBucket            bool
}

// BuildProtection builds the protection page, with the least protected volumes first. The parameter planned
// lists the upcoming scheduled backups.
func BuildProtection(f Facts, filter Filter, planned []v1.ScheduledRscs) Protection {
	w := f.World
	out := Protection{Filter: filter, Running: activeTransfers(f, filter.Text)}
	next := map[string]time.Time{}
	for _, p := range planned {
		key, at := model.Key(p.RscName), time.UnixMilli(p.NextExecTime)
		if p.NextExecTime > 0 && (next[key].IsZero() || at.Before(next[key])) {
			next[key] = at
		}
	}
	all := make([]ProtectedRow, 0, w.Definitions.Len())
	unprotected, failed := 0, 0
	for d := range w.Definitions.All {
		row := protectedRow(w, d, next[model.Key(d.Name)])
		if row.Backup.IsZero() {
			unprotected++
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
		return cmp.Or(cmp.Compare(severity(a.Tone), severity(b.Tone)), a.Backup.Compare(b.Backup),
			strings.Compare(a.Name, b.Name))
	})
	first, last := out.Pages.paginate(filter, len(all))
	out.Rows = all[first:last]
	out.Headline = protectionHeadline(out.Total, unprotected, failed)
	for s := range w.Schedules.All {
		out.Schedules = append(out.Schedules, ScheduleRow{
			Name:        s.Name,
			Full:        s.FullCron,
			Incremental: s.IncCron,
			Retention:   describeRetention(s),
		})
	}
	out.Remotes = remoteRows(w)
	return out
}

func remoteRows(w *model.World) (rows []RemoteRow) {
	features := map[string][]string{}
	for _, r := range render.Remotes(w).S3Remotes {
		features[r.RemoteName] = r.Features()
	}
	for r := range w.Remotes.All {
		row := RemoteRow{
			Name: r.Name,
			Kind: map[model.RemoteKind]string{
				model.RemoteS3:      "S3 bucket",
				model.RemoteLinstor: "another cluster",
				model.RemoteEBS:     "EBS",
			}[r.Kind],
			Address:  r.Endpoint,
			IsBucket: r.Kind == model.RemoteS3,
		}
		if r.Bucket != "" {
			row.Address += "/" + r.Bucket
		}
		row.Kind = strings.Join(append([]string{row.Kind}, features[r.Name]...), ", ")
		rows = append(rows, row)
	}
	return rows
}

// maxTransferRows is the number of transfers that a page lists.
const maxTransferRows = 50

// activeTransfers returns the oldest running transfers of the volumes whose names contain text.
func activeTransfers(f Facts, text string) []TransferRow {
	var out []TransferRow
	for t := range f.World.Transfers.All {
		if !t.Active() || !strings.Contains(model.Key(t.Definition), model.Key(text)) {
			continue
		}
		row := TransferRow{
			Volume:    t.Definition,
			Operation: describeTransfer(t),
			Remote:    t.Remote,
			Node:      t.Node,
			Since:     t.Requested,
			Abortable: t.Remote != "" && t.Kind != model.TransferDelete && t.Phase != model.TransferCleaning,
		}
		if p, ok := f.Progress[t.ID]; ok && t.Phase == model.TransferRunning {
			row.Progress, row.Remaining = &p, time.Duration(p.RemainingMS)*time.Millisecond
		}
		out = append(out, row)
	}
	slices.SortStableFunc(out, func(a, b TransferRow) int { return a.Since.Compare(b.Since) })
	return out[:min(len(out), maxTransferRows)]
}

func protectedRow(w *model.World, d *model.Definition, next time.Time) ProtectedRow {
	row := ProtectedRow{Name: d.Name, Latest: backup.LatestOf(w, d), Next: next, Tone: ToneHealthy}
	for s := range w.UserSnapshots(d.Name) {
		if created := snapshotOf(s).Created; !created.IsZero() {
			row.Snapshots++
			if created.After(row.Newest) {
				row.Newest = created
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

func protectionHeadline(total, unprotected, failed int) Label {
	switch {
	case total == 0:
		return Label{ToneHealthy, "none", "There are no volumes yet."}
	case failed > 0:
		return Label{ToneBad, "bad", fmt.Sprintf("The last backup of %s failed or is overdue.",
			FormatCount(failed, "volume"))}
	case unprotected == total:
		return Label{
			ToneUnknown, "unknown", "No volume has a backup. Replicas do not protect against deletion or user error.",
		}
	case unprotected > 0:
		return Label{ToneUnknown, "unknown", fmt.Sprintf("Without a backup: %s of %s.",
			FormatNumber(unprotected), FormatCount(total, "volume"))}
	}
	return Label{ToneHealthy, "good", "All volumes are backed up."}
}

func describeTransfer(t *model.Transfer) string {
	operation := map[model.TransferKind]string{
		model.TransferBackup:      "backup",
		model.TransferRestore:     "restore",
		model.TransferVerify:      "verification",
		model.TransferRestoreTest: "restore test",
		model.TransferDelete:      "deletion",
		model.TransferMove:        "snapshot move",
	}[t.Kind]
	if t.Phase == model.TransferQueued || t.Phase == model.TransferPreparing {
		return operation + ", queued"
	}
	if t.Phase == model.TransferCleaning {
		return operation + ", cleaning up"
	}
	return operation
}

func describeRetention(s *model.Schedule) string {
	var out []string
	if s.KeepRemote != nil {
		out = append(out, FormatCount(int(*s.KeepRemote), "full backup"))
	}
	out = append(out, s.KeepByAge.Periods()...)
	if s.KeepLocal != nil {
		out = append(out, FormatCount(int(*s.KeepLocal), "snapshot"))
	}
	if len(out) == 0 {
		return "everything"
	}
	return JoinWithAnd(out)
}

// protectionLink returns the link to the protection page.
func protectionLink(url.Values) Link { return Link{"Protection", "/protection"} }
