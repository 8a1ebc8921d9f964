package page

import (
	"net/url"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
)

// Activity is the page that lists alerts, running operations, changes and error reports.
type Activity struct {
	Filter     ActivityFilter
	Alerts     []AlertRow
	Syncs      []Sync
	Operations []OperationRow
	Events     []v1.ClusterEvent
	Changes    []Change
	More       int
	Reports    []Report
	// Periods are the selectable time ranges.
	Periods []Option
}

// ActivityFilter filters the activity page. It corresponds to the query of the page's URL.
type ActivityFilter struct {
	Text string
	// All includes the changes that the cluster made automatically.
	All bool
	// Within is the maximum age of changes and reports as a duration, or empty for no limit.
	Within string
}

// ParseActivityFilter parses the filter from a URL query.
func ParseActivityFilter(q url.Values) ActivityFilter {
	return ActivityFilter{Text: strings.TrimSpace(q.Get("q")), All: q.Get("all") != "", Within: q.Get("within")}
}

// start returns the start of the selected time range.
func (f ActivityFilter) start(now time.Time) time.Time {
	span, err := time.ParseDuration(f.Within)
	if err != nil {
		return time.Time{}
	}
	return now.Add(-span)
}

func (f ActivityFilter) matches(text string) bool {
	return strings.Contains(strings.ToUpper(text), strings.ToUpper(f.Text))
}

// Report is an error report.
type Report struct {
	ID, Node, Summary string
	At                time.Time
	Text              string
}

// Row limits of the activity page.
const (
	maxActivityChanges = 100
	maxActivityReports = 20
)

// BuildActivity builds the activity page.
func BuildActivity(f Facts, journal []v1.JournalEntry, reports []v1.ErrorReport, filter ActivityFilter) Activity {
	out := Activity{
		Filter:     filter,
		Operations: operationRows(f, filter),
		Periods:    []Option{{"", "all time"}, {"1h", "last hour"}, {"24h", "last day"}, {"168h", "last week"}},
	}
	for _, n := range f.Status.Alerts {
		if len(out.Alerts) < maxActivityChanges && filter.matches(n.Resource+" "+n.Node+" "+n.Message) {
			out.Alerts = append(out.Alerts, alertRow(f, n))
		}
	}
	for _, s := range f.Syncs {
		if len(out.Syncs) < maxActivityChanges && filter.matches(s.Resource+" "+s.From+" "+s.To) {
			out.Syncs = append(out.Syncs, s)
		}
	}
	start := filter.start(f.Now)
	if f.Monitor != nil {
		for _, e := range f.Monitor.Events() {
			if len(out.Events) == maxActivityChanges || e.Timestamp < start.UnixMilli() {
				break
			}
			if filter.matches(e.Message) || iostats.ConcernsResource(f.World, e, filter.Text) {
				out.Events = append(out.Events, e)
			}
		}
	}
	for _, e := range journal {
		if e.Time.Before(start) || (!filter.All && !isUserChange(e)) {
			continue
		}
		c := newChange(f.World, e)
		if !filter.matches(c.Object + " " + c.Actor + " " + strings.Join(c.Details, " ")) {
			continue
		}
		if len(out.Changes) == maxActivityChanges {
			out.More++
			continue
		}
		out.Changes = append(out.Changes, c)
	}
	for _, r := range reports {
		row := BuildReport(r)
		if len(out.Reports) < maxActivityReports && !row.At.Before(start) && filter.matches(row.Node+" "+row.Summary) {
			out.Reports = append(out.Reports, row)
		}
	}
	return out
}

// BuildReport builds the page of an error report.
func BuildReport(r v1.ErrorReport) Report {
	summary := r.ExceptionMessage
	if summary == "" {
		summary = r.Exception
	}
	return Report{ID: r.Filename, Node: r.NodeName, Summary: summary, At: time.UnixMilli(r.ErrorTime), Text: r.Text}
}
