package page

import (
	"net/url"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// Activity is what is going on, what has happened, and what went wrong meanwhile.
type Activity struct {
	Wanted  Wanted
	Needs   []NeedRow
	Syncs   []Sync
	Running []TransferRow
	Changes []Change
	More    int
	Reports []Report
	// Spans are the times to choose from.
	Spans []Option
}

// Wanted narrows the activity; it is the query of the page's address.
type Wanted struct {
	Text string
	// All includes what the cluster does by itself.
	All bool
	// Within is how far back changes and reports go, as a length of time; empty for everything.
	Within string
}

// ReadWanted reads what is wanted from an address.
func ReadWanted(q url.Values) Wanted {
	return Wanted{Text: strings.TrimSpace(q.Get("q")), All: q.Get("all") != "", Within: q.Get("within")}
}

// begin is the time from which on something counts.
func (w Wanted) begin(now time.Time) time.Time {
	span, err := time.ParseDuration(w.Within)
	if err != nil {
		return time.Time{}
	}
	return now.Add(-span)
}

func (w Wanted) has(text string) bool {
	return strings.Contains(strings.ToUpper(text), strings.ToUpper(w.Text))
}

// Report is an error report.
type Report struct {
	ID, Node, What string
	At             time.Time
	Text           string
}

// Rows that the activity page shows.
const (
	activityChanges = 100
	activityReports = 20
)

// ShowActivity lists what is under way and the newest changes.
func ShowActivity(f Facts, journal []v1.JournalEntry, reports []v1.ErrorReport, wanted Wanted) Activity {
	out := Activity{Wanted: wanted, Running: transfers(f, wanted.Text), Spans: []Option{{"", "all that is kept"}, {"1h", "the last hour"}, {"24h", "the last day"}, {"168h", "the last week"}}}
	for _, n := range f.Status.Alerts {
		if len(out.Needs) < activityChanges && wanted.has(n.Resource+" "+n.Node+" "+n.Message) {
			out.Needs = append(out.Needs, needRow(n))
		}
	}
	for _, s := range f.Syncs {
		if len(out.Syncs) < activityChanges && wanted.has(s.Resource+" "+s.From+" "+s.To) {
			out.Syncs = append(out.Syncs, s)
		}
	}
	begin := wanted.begin(f.Now)
	for _, e := range journal {
		if e.Time.Before(begin) || !wanted.All && !byPeople(e) {
			continue
		}
		c := change(f.World, e)
		if !wanted.has(c.What + " " + c.Who + " " + strings.Join(c.Details, " ")) {
			continue
		}
		if len(out.Changes) == activityChanges {
			out.More++
			continue
		}
		out.Changes = append(out.Changes, c)
	}
	for _, r := range reports {
		row := ShowReport(r)
		if len(out.Reports) < activityReports && !row.At.Before(begin) && wanted.has(row.Node+" "+row.What) {
			out.Reports = append(out.Reports, row)
		}
	}
	return out
}

// ShowReport is the page of an error report.
func ShowReport(r v1.ErrorReport) Report {
	what := r.ExceptionMessage
	if what == "" {
		what = r.Exception
	}
	return Report{ID: r.Filename, Node: r.NodeName, What: what, At: time.UnixMilli(r.ErrorTime), Text: r.Text}
}
