package page

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Chart is a line chart, which charts.js draws.
type Chart struct {
	Title string `json:"-"`
	// Current is the present value, or empty if it is unknown.
	Current string `json:"-"`
	// Unit is "", "ms", "B" or "B/s".
	Unit string `json:"unit"`
	// Start is a Unix time. It and Step are in seconds.
	Start int64 `json:"start"`
	Step  int64 `json:"step"`
	// End is set if the values are readings rather than averages. It is the Unix time of the last reading.
	End   int64       `json:"end,omitempty"`
	Lines []ChartLine `json:"lines"`
	Marks []ChartMark `json:"marks"`
	// Partial lists the indexes of the values that do not include all nodes.
	Partial []int `json:"partial,omitempty"`
}

// ChartLine is a series of values; nil is a gap.
type ChartLine struct {
	Label  string     `json:"label"`
	Values []*float32 `json:"values"`
}

// ChartMark is an event on a chart.
type ChartMark struct {
	At      int64  `json:"at"`
	Warning bool   `json:"warning"`
	Text    string `json:"text"`
}

// JSON returns the input of charts.js.
func (c Chart) JSON() (string, error) {
	data, err := json.Marshal(c)
	return string(data), err
}

// HasData reports whether any value is known.
func (c Chart) HasData() bool {
	return slices.ContainsFunc(c.Lines, func(l ChartLine) bool { return cmp.Or(l.Values...) != nil })
}

func ioCharts(h v1.IOHistory, now *v1.IORates, replication *v1.ReplicationRates, marks []ChartMark) []Chart {
	line := func(label string, value func(*v1.IORates) (float64, bool)) ChartLine {
		out := ChartLine{label, make([]*float32, len(h.Points))}
		for i, p := range h.Points {
			if v, ok := value(cmp.Or(p.Rates, &v1.IORates{})); ok && p.Rates != nil {
				out.Values[i] = new(float32(v))
			}
		}
		return out
	}
	sent := ChartLine{"Sent", make([]*float32, len(h.Points))}
	var partial []int
	for i, p := range h.Points {
		if p.Partial {
			partial = append(partial, i)
		}
		if p.SentBytes != nil {
			sent.Values[i] = new(float32(*p.SentBytes))
		}
	}
	current := FormatRates(now)
	out := []Chart{
		{Title: "IOPS", Current: current.IOPS, Lines: []ChartLine{
			line("Read", func(r *v1.IORates) (float64, bool) { return r.ReadIOPS, true }),
			line("Write", func(r *v1.IORates) (float64, bool) { return r.WriteIOPS, true })}},
		{Title: "Throughput", Current: current.Throughput, Unit: "B/s", Lines: []ChartLine{
			line("Read", func(r *v1.IORates) (float64, bool) { return r.ReadBytes, true }),
			line("Write", func(r *v1.IORates) (float64, bool) { return r.WriteBytes, true })}},
		{Title: "Latency", Current: current.Latency, Unit: "ms", Lines: []ChartLine{
			line("Read", func(r *v1.IORates) (float64, bool) { return r.ReadLatencyMS, r.ReadIOPS > 0 }),
			line("Write", func(r *v1.IORates) (float64, bool) { return r.WriteLatencyMS, r.WriteIOPS > 0 })}},
		{Title: "Queue depth", Current: current.Queue, Lines: []ChartLine{
			line("Requests", func(r *v1.IORates) (float64, bool) { return r.QueueDepth, true })}},
	}
	if traffic := (Chart{Title: "Replication to peers", Unit: "B/s", Lines: []ChartLine{sent}}); traffic.HasData() {
		if replication != nil {
			traffic.Current = formatThroughput(replication.SentBytes)
		}
		out = append(out, traffic)
	}
	for i := range out {
		out[i].Start, out[i].Step, out[i].Marks, out[i].Partial = h.Start/1000, h.StepSeconds, marks, partial
	}
	return out
}

// Rates is v1.IORates formatted for display. All fields are empty if the rates are unknown.
type Rates struct{ IOPS, Throughput, Latency, ReadLatency, WriteLatency, Queue, Utilization string }

// FormatRates formats rates, which may be nil.
func FormatRates(r *v1.IORates) (out Rates) {
	if r == nil {
		return out
	}
	latency := func(ms, iops float64) string {
		switch {
		case r.Stalled:
			return "stalled"
		case iops == 0:
			return "idle"
		}
		return fmt.Sprintf("%.2f ms", ms)
	}
	return Rates{IOPS: FormatNumber(int(math.Round(r.IOPS()))), Throughput: formatThroughput(r.Bytes()),
		Latency: latency(r.LatencyMS(), r.IOPS()), ReadLatency: latency(r.ReadLatencyMS, r.ReadIOPS),
		WriteLatency: latency(r.WriteLatencyMS, r.WriteIOPS), Queue: fmt.Sprintf("%.1f", r.QueueDepth),
		Utilization: fmt.Sprintf("%.0f %%", 100*r.Utilization)}
}

func formatThroughput(bytes float64) string { return FormatSize(int64(math.Round(bytes/1024))) + "/s" }

// capacityChart shows the hourly usage of pools for a span, but for at least a day. An hour in which one of them was
// not measured is a gap, because a partial sum would look like freed space.
func capacityChart(f Facts, pools []*model.Pool, span time.Duration) Chart {
	hours := max(int(span.Hours()), 24)
	first := int(f.Now.Unix()/3600) - hours + 1
	usedKiB, expected, measured := make([]int64, hours), make([]int, hours), make([]int, hours)
	var currentKiB int64
	isCurrent, counted := true, map[string]bool{}
	for _, p := range pools {
		if p.Diskless() || (p.SharedSpace != "" && counted[p.SharedSpace]) {
			continue
		}
		counted[p.SharedSpace] = true
		if st, ok := f.World.PoolStatus.Get(p.Node, p.Name); ok && st.Known && f.World.Online(p.Node) {
			currentKiB += st.TotalKiB - st.FreeKiB
		} else {
			isCurrent = false
		}
		since := hours
		for day := range f.World.SpaceDaysFrom(p.Node, p.Name, first/24) {
			for i, kib := range day.UsedKiB {
				if h := day.Day*24 + day.First + i - first; h >= 0 && h < hours && kib >= 0 {
					usedKiB[h], measured[h], since = usedKiB[h]+kib, measured[h]+1, min(since, h)
				}
			}
		}
		for ; since < hours; since++ {
			expected[since]++
		}
	}
	used := ChartLine{"Used", make([]*float32, hours+1)}
	for h := range hours {
		if measured[h] > 0 && measured[h] == expected[h] {
			used.Values[h] = new(float32(usedKiB[h]) * 1024)
		}
	}
	out := Chart{Title: "Used space", Unit: "B", Start: int64(first) * 3600, Step: 3600, End: f.Now.Unix() + 1,
		Lines: []ChartLine{used}}
	if span < 24*time.Hour {
		out.Title += ", 24 h"
	}
	if isCurrent && len(counted) > 0 {
		out.Current, used.Values[hours] = FormatSize(currentKiB), new(float32(currentKiB)*1024)
	}
	return out
}
