// Package metrics serves the controller's Prometheus metrics, including those that LINSTOR defines. Cluster
// metrics are computed from the current state on each scrape, so there are no separate counters to keep
// consistent.
package metrics

import (
	"math"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/render"
	"github.com/holdfast-storage/holdfast/internal/controller/engine"
	"github.com/holdfast-storage/holdfast/internal/controller/errorreport"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/effects/monitor"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

var durationBuckets = []float64{.001, .0025, .005, .0075, .01, .025, .05, .075, .1, .25, .5, .75, 1, 2.5, 5,
	7.5, 10, 25, 50}

// Collector gathers the metrics of one controller.
type Collector struct {
	// Monitor provides the I/O statistics. It must be set before the first scrape.
	Monitor *monitor.Monitor

	eng      *engine.Engine
	reports  *errorreport.Store
	version  v1.ControllerVersion
	requests *prometheus.HistogramVec
	links    *prometheus.HistogramVec
	scrapes  atomic.Int64
}

// New creates a Collector.
func New(eng *engine.Engine, reports *errorreport.Store, version v1.ControllerVersion) *Collector {
	return &Collector{eng: eng, reports: reports, version: version,
		requests: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "linstor_restapi_request_duration_seconds",
			Help: "Duration of REST API requests.", Buckets: durationBuckets}, []string{"apicall"}),
		links: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "linstor_apicall_duration_seconds",
			Help: "Duration of requests to satellites.", Buckets: durationBuckets}, []string{"apicall", "peer"})}
}

// ObserveLink records the duration of a request to a satellite.
func (c *Collector) ObserveLink(call, node string, took time.Duration) {
	c.links.WithLabelValues(call, node).Observe(took.Seconds())
}

// Observe records the duration of an API request.
func (c *Collector) Observe(call string, _ int, took time.Duration) {
	if call == "" {
		call = "unknown"
	}
	c.requests.WithLabelValues(call).Observe(took.Seconds())
}

// Handler serves /metrics.
func (c *Collector) Handler() http.Handler {
	fixed := prometheus.NewRegistry()
	fixed.MustRegister(c.requests, c.links, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c.scrapes.Add(1)
		began := time.Now()
		reg := prometheus.NewRegistry()
		reg.MustRegister(&scrape{c: c, world: c.eng.World(), began: began, want: parseSelection(r)})
		promhttp.HandlerFor(prometheus.Gatherers{reg, fixed}, promhttp.HandlerOpts{}).ServeHTTP(w, r)
	})
}

type selection struct{ resources, pools, reports bool }

func parseSelection(r *http.Request) selection {
	on := func(key string) bool { return !strings.EqualFold(r.URL.Query().Get(key), "false") }
	return selection{resources: on("resource"), pools: on("storage_pools"), reports: on("error_reports")}
}

// scrape is a prometheus.Collector for one request, which reads one World.
type scrape struct {
	c     *Collector
	world *model.World
	began time.Time
	want  selection
}

// Describe sends nothing: the set of metrics depends on the state.
func (s *scrape) Describe(chan<- *prometheus.Desc) {}

func linstorDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("linstor_"+name, help, labels, nil)
}

func gauge(out chan<- prometheus.Metric, d *prometheus.Desc, v float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
}

// Collect implements prometheus.Collector.
func (s *scrape) Collect(out chan<- prometheus.Metric) {
	v := s.c.version
	gauge(out, linstorDesc("info", "Version of the controller.", "version", "buildtime", "gitid"), 1, v.Version,
		v.BuildTime, v.GitHash)
	s.collectNodes(out)
	s.collectNodeIO(out)
	s.collectHealth(out)
	s.collectBackups(out)
	gauge(out, linstorDesc("resource_definition_count", "Number of resource definitions."),
		float64(s.world.Definitions.Len()))
	if s.want.resources {
		s.collectDefinitions(out)
		s.collectResources(out)
		s.collectReplication(out)
		s.collectResourceIO(out)
	}
	if s.want.pools {
		s.collectPools(out)
		s.collectPoolIO(out)
	}
	if s.want.reports {
		gauge(out, linstorDesc("error_reports_count", "Number of error reports."), float64(len(s.c.reports.List())))
	}
	out <- prometheus.MustNewConstMetric(linstorDesc("scrape_requests_count", "Number of scrapes."),
		prometheus.CounterValue,
		float64(s.c.scrapes.Load()))
	gauge(out, linstorDesc("scrape_duration_seconds", "Duration of this scrape."), time.Since(s.began).Seconds())
}

// nodeStates holds the numbers that LINSTOR's metrics use for connection states.
var nodeStates = map[string]float64{"OFFLINE": 0, "CONNECTED": 1, "ONLINE": 2, "VERSION_MISMATCH": 3,
	"FULL_SYNC_FAILED":     4,
	"AUTHENTICATION_ERROR": 5, "UNKNOWN": 6, "HOSTNAME_MISMATCH": 7, "OTHER_CONTROLLER": 8, "AUTHENTICATED": 9,
	"NO_STLT_CONN": 10}

func (s *scrape) collectNodes(out chan<- prometheus.Metric) {
	labels := []string{"address", "encryption", "port", "node", "nodetype"}
	state := linstorDesc("node_state", "State of the satellite connection; 0 is offline and 2 online.", labels...)
	attempts := linstorDesc("node_reconnect_attempt_count", "Failed connection attempts since the last success.",
		labels...)
	for n := range s.world.Nodes.All {
		r := render.Node(s.world, n)
		i, _ := n.SatelliteAddress()
		port := ""
		if i.Port != 0 {
			port = strconv.Itoa(i.Port)
		}
		values := []string{i.Address, i.Encryption, port, n.Name, string(n.Type)}
		gauge(out, state, nodeStates[r.ConnectionStatus], values...)
		tries := 0
		if st, ok := s.world.NodeStatus.Get(n.Name); ok {
			tries = st.Attempts
		}
		out <- prometheus.MustNewConstMetric(attempts, prometheus.CounterValue, float64(tries), values...)
	}
}

func (s *scrape) collectDefinitions(out chan<- prometheus.Metric) {
	count := linstorDesc("resource_definition_resource_count", "Number of resources of a definition.", "name",
		"resource_group")
	size := linstorDesc("volume_definition_size_bytes", "Size of a volume.", "name", "volume_number", "resource_group")
	for d := range s.world.Definitions.All {
		n := 0
		for range s.world.Resources.Under(d.Name) {
			n++
		}
		gauge(out, count, float64(n), d.Name, d.Group)
		for _, v := range d.Volumes {
			gauge(out, size, float64(v.SizeKiB)*1024, d.Name, strconv.Itoa(v.Number), d.Group)
		}
	}
}

// diskStates holds the numbers that LINSTOR's metrics use for disk states.
var diskStates = map[string]float64{"UpToDate": 1, "Created": 2, "Attached": 3, "Diskless": 4, "Inconsistent": 5,
	"Failed":       6,
	"To: Creating": 7, "To: Attachable": 8, "To: Attaching": 9, "Diskless(Detached)": 90}

func (s *scrape) collectResources(out chan<- prometheus.Metric) {
	labels := []string{"resource", "node", "volume", "device_path", "storage_pool"}
	state := linstorDesc("resource_state", "Usage of a resource: -1 unknown, 0 Secondary, 1 in use.", "name", "node")
	volume := linstorDesc("volume_state", "State of a volume's disk.", labels...)
	allocated := linstorDesc("volume_allocated_size_bytes", "Space allocated to a volume.", labels...)
	for r := range s.world.Resources.All {
		st, _ := s.world.ResourceStatus.Get(r.Definition, r.Node)
		use := -1.0
		if st != nil && st.InUse != nil && s.world.Online(r.Node) {
			use = 0
			if *st.InUse {
				use = 1
			}
		}
		gauge(out, state, use, r.Definition, r.Node)
		for _, v := range r.Volumes {
			vs, known := st.Volume(v.Number)
			values := []string{r.Definition, r.Node, strconv.Itoa(v.Number), vs.DevicePath, v.Pool}
			disk, ok := diskStates[vs.DiskState]
			if !ok {
				disk = -1
			}
			gauge(out, volume, disk, values...)
			bytes := math.NaN()
			if known {
				bytes = float64(vs.AllocatedKiB) * 1024
			}
			gauge(out, allocated, bytes, values...)
		}
	}
}

func (s *scrape) collectPools(out chan<- prometheus.Metric) {
	labels := []string{"storage_pool", "node", "driver", "backing_pool"}
	free := linstorDesc("storage_pool_capacity_free_bytes", "Free space of a storage pool.", labels...)
	total := linstorDesc("storage_pool_capacity_total_bytes", "Size of a storage pool.", labels...)
	errs := linstorDesc("storage_pool_error_count", "Number of problems of a storage pool.", labels...)
	data := prometheus.NewDesc("holdfast_storage_pool_data_percent", "Data usage of a thin pool.", labels, nil)
	meta := prometheus.NewDesc("holdfast_storage_pool_metadata_percent", "Metadata usage of a thin pool.", labels, nil)
	for p := range s.world.Pools.All {
		values := []string{p.Name, p.Node, string(p.Kind), p.Props[model.KeyPoolBacking]}
		st, ok := s.world.PoolStatus.Get(p.Node, p.Name)
		if !ok {
			st = &model.PoolStatus{DataPercent: -1, MetaPercent: -1}
		}
		freeKiB, totalKiB := float64(st.FreeKiB), float64(st.TotalKiB)
		switch {
		case p.Diskless():
			freeKiB, totalKiB = 0, 0
		case !st.Known:
			freeKiB, totalKiB = math.NaN(), math.NaN()
		}
		gauge(out, free, freeKiB*1024, values...)
		gauge(out, total, totalKiB*1024, values...)
		problems := 0.0
		if st.Problem != nil {
			problems = 1
		}
		gauge(out, errs, problems, values...)
		hasUsage := ok && p.Thin() && !p.Diskless()
		if hasUsage && st.DataPercent >= 0 {
			gauge(out, data, st.DataPercent, values...)
		}
		if hasUsage && st.MetaPercent >= 0 {
			gauge(out, meta, st.MetaPercent, values...)
		}
	}
}
