package space

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/holdfast-storage/holdfast/internal/controller/core/authz"
	"github.com/holdfast-storage/holdfast/internal/controller/route"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// Report returns a text report of each storage pool's current usage and when it will be full, followed by the
// total usage of all pools per month.
func Report(w *model.World, now time.Time) string {
	if w.SpaceDays.Len() == 0 {
		return "No space usage has been recorded yet. The usage of storage pools is recorded once an hour."
	}
	var b strings.Builder
	fmt.Fprintf(&b, "Space used in storage pools, %s\n\n", now.UTC().Format("2006-01-02 15:04 UTC"))
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	line := func(cells ...string) {
		// Writing to a strings.Builder cannot fail.
		_, _ = fmt.Fprintln(t, strings.Join(cells, "\t"))
	}
	line("Node", "Pool", "Size", "Used", "Per day", "Full")
	for p := range w.Pools.All {
		d := lastDay(w, p.Node, p.Name)
		if d == nil {
			continue
		}
		daily, full := "", ""
		if o, ok := Forecast(w, p.Node, p.Name); ok {
			daily = formatGrowth(o.DailyKiB)
			if o.FullInDays > 0 {
				full = fmt.Sprintf("in about %d days", o.FullInDays)
			}
		}
		line(p.Node, p.Name, name.FormatKiB(d.TotalKiB), name.FormatKiB(d.UsedKiB[len(d.UsedKiB)-1]), daily, full)
	}
	line()
	line("Month", "Average used", "Peak")
	for _, m := range months(w) {
		line(m.name, name.FormatKiB(m.average()), name.FormatKiB(m.peak))
	}
	_ = t.Flush()
	return strings.TrimRight(trimLines(b.String()), "\n")
}

// trimLines removes the trailing spaces that empty cells leave at the end of a line.
func trimLines(text string) string {
	lines := strings.Split(text, "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return strings.Join(lines, "\n")
}

func formatGrowth(kib int64) string {
	if kib < 0 {
		return "-" + name.FormatKiB(-kib)
	}
	return "+" + name.FormatKiB(kib)
}

// month is the total usage of all pools in one month.
type month struct {
	name      string
	sum, peak int64
	hours     int64
}

func (m month) average() int64 { return m.sum / max(1, m.hours) }

// months sums the usage of all pools for each hour and returns it by month, oldest first.
func months(w *model.World) []month {
	hours := map[int]int64{}
	for d := range w.SpaceDays.All {
		for i, kib := range d.UsedKiB {
			if kib != unknownUsage {
				hours[24*d.Day+d.First+i] += kib
			}
		}
	}
	found := map[string]*month{}
	for h, kib := range hours {
		key := time.Unix(int64(h)*3600, 0).UTC().Format("2006-01")
		m, ok := found[key]
		if !ok {
			m = &month{name: key}
			found[key] = m
		}
		m.sum, m.hours, m.peak = m.sum+kib, m.hours+1, max(m.peak, kib)
	}
	var out []month
	for _, m := range found {
		out = append(out, *m)
	}
	slices.SortFunc(out, func(a, b month) int { return strings.Compare(a.name, b.name) })
	return out
}

// Route returns the endpoint of the report.
func Route() route.Route {
	return route.Read("GET /v1/space-report", getReport, route.Spec{
		Access:  authz.Readers,
		Summary: "Get a report on the cluster's capacity, in the field reportText.",
	})
}

func getReport(w *model.World, r *route.Request) (map[string]string, error) {
	return map[string]string{"reportText": Report(w, r.Now)}, nil
}
