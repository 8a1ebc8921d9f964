package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/status"
)

// collectHealth exports the number of alerts and of resources by health. The numbers are the same as in
// 'holdfast status' and the web UI.
func (s *scrape) collectHealth(out chan<- prometheus.Metric) {
	st := status.Cluster(s.world)
	data := prometheus.NewDesc("holdfast_resources", "Number of resources by health.", []string{"state"}, nil)
	for state, n := range map[string]int{
		"healthy":      st.Resources.Healthy,
		"pending":      st.Resources.Pending,
		"syncing":      st.Resources.Syncing,
		"unreplicated": st.Resources.Unreplicated,
		"degraded":     st.Resources.Degraded,
		"unreachable":  st.Resources.Unavailable,
		"unknown":      st.Resources.Unknown,
	} {
		gauge(out, data, float64(n), state)
	}
	member := prometheus.NewDesc("holdfast_controller_member",
		"Always 1, for each of several controllers. The state is leader, standby, loading, unknown or unreachable.",
		[]string{"name", "state"}, nil)
	for _, m := range st.Controllers {
		gauge(out, member, 1, m.Name, m.State)
	}
	count := map[[2]string]int{}
	for _, k := range v1.AlertKinds() {
		count[[2]string{k, v1.AlertCritical}], count[[2]string{k, v1.AlertWarning}] = 0, 0
	}
	for _, n := range st.Alerts {
		count[[2]string{n.Kind, n.Severity}]++
	}
	alertCount := prometheus.NewDesc("holdfast_alerts", "Number of active alerts.", []string{"kind", "severity"}, nil)
	for k, n := range count {
		gauge(out, alertCount, float64(n), k[0], k[1])
	}
}
