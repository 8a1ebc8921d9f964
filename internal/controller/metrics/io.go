package metrics

import (
	"cmp"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/effects/monitor"
)

// maxIOResources bounds the cardinality. The resources with the most requests so far are exported, which is a more
// stable set than those that are busiest now.
const maxIOResources = 1000

// ioDescs describes the counters of one kind of object. Their last label is the direction.
type ioDescs struct{ operations, bytes, seconds *prometheus.Desc }

func (d ioDescs) collect(out chan<- prometheus.Metric, t monitor.Totals, labels ...string) {
	for i, direction := range []string{"read", "write"} {
		labels := append(slices.Clip(labels), direction)
		counter(out, d.operations, t.Operations[i], labels...)
		counter(out, d.bytes, t.Bytes[i], labels...)
		counter(out, d.seconds, t.Seconds[i], labels...)
	}
}

func counter(out chan<- prometheus.Metric, d *prometheus.Desc, v float64, labels ...string) {
	out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, v, labels...)
}

// The functions below omit objects without a current sample, so that Prometheus shows a gap instead of zero.

func (s *scrape) collectNodeIO(out chan<- prometheus.Metric) {
	labels := []string{"node", "direction"}
	descs := ioDescs{
		prometheus.NewDesc("holdfast_node_io_operations_total", "Requests of the applications on a node.", labels, nil),
		prometheus.NewDesc("holdfast_node_io_bytes_total", "Data of the applications on a node.", labels, nil),
		prometheus.NewDesc("holdfast_node_io_seconds_total", "Total duration of a node's requests.", labels, nil),
	}
	replication := prometheus.NewDesc("holdfast_node_replication_bytes_total",
		"Data that DRBD has sent and received.", labels, nil)
	totals := s.c.Monitor.Totals()
	for _, n := range s.c.Monitor.Current().Nodes {
		t := totals[monitor.Subject{Node: n.Node}]
		if n.Application != nil {
			descs.collect(out, t, n.Node)
		}
		if n.Replication != nil {
			counter(out, replication, t.Replication[0], n.Node, "sent")
			counter(out, replication, t.Replication[1], n.Node, "received")
		}
	}
}

func (s *scrape) collectPoolIO(out chan<- prometheus.Metric) {
	labels := []string{"node", "storage_pool", "direction"}
	descs := ioDescs{
		prometheus.NewDesc("holdfast_pool_io_operations_total", "Requests to a pool's backing devices.", labels, nil),
		prometheus.NewDesc("holdfast_pool_io_bytes_total", "Data of a pool's backing devices.", labels, nil),
		prometheus.NewDesc("holdfast_pool_io_seconds_total", "Total duration of a pool's requests.", labels, nil),
	}
	utilization := prometheus.NewDesc("holdfast_pool_io_utilization_ratio",
		"Utilization of the pool's busiest backing device.", []string{"node", "storage_pool"}, nil)
	queue := prometheus.NewDesc("holdfast_pool_io_queue_depth",
		"Mean number of pending requests of a pool's backing devices.", []string{"node", "storage_pool"}, nil)
	totals := s.c.Monitor.Totals()
	for _, p := range s.c.Monitor.Current().Pools {
		if p.Disk != nil {
			descs.collect(out, totals[monitor.Subject{Node: p.Node, Pool: p.StoragePool}], p.Node, p.StoragePool)
			gauge(out, queue, p.Disk.QueueDepth, p.Node, p.StoragePool)
			gauge(out, utilization, p.Disk.Utilization, p.Node, p.StoragePool)
		}
	}
}

func (s *scrape) collectResourceIO(out chan<- prometheus.Metric) {
	labels := []string{"resource", "claim", "direction"}
	descs := ioDescs{
		prometheus.NewDesc("holdfast_resource_io_operations_total", "Requests to a resource.", labels, nil),
		prometheus.NewDesc("holdfast_resource_io_bytes_total", "Data of the requests to a resource.", labels, nil),
		prometheus.NewDesc("holdfast_resource_io_seconds_total",
			"Total duration of a resource's requests.", labels, nil),
	}
	utilization := prometheus.NewDesc("holdfast_resource_io_utilization_ratio",
		"Fraction of the time with a pending request.", []string{"resource", "claim"}, nil)
	queue := prometheus.NewDesc("holdfast_resource_io_queue_depth",
		"Mean number of pending requests of a resource.", []string{"resource", "claim"}, nil)
	source := prometheus.NewDesc("holdfast_resource_latency_source",
		"1 for the source of a resource's latency, unless that is low.", []string{"resource", "source", "node"}, nil)
	totals := s.c.Monitor.Totals()
	type row struct {
		*v1.ResourceIO
		monitor.Totals
	}
	var rows []*row
	for _, r := range s.c.Monitor.Current().Resources {
		if r.Application != nil {
			rows = append(rows, &row{&r, totals[monitor.Subject{Resource: r.Name}]})
		}
	}
	slices.SortStableFunc(rows, func(a, b *row) int {
		return cmp.Compare(b.Operations[0]+b.Operations[1], a.Operations[0]+a.Operations[1])
	})
	for _, r := range rows[:min(len(rows), maxIOResources)] {
		descs.collect(out, r.Totals, r.Name, r.Claim)
		gauge(out, queue, r.Application.QueueDepth, r.Name, r.Claim)
		gauge(out, utilization, r.Application.Utilization, r.Name, r.Claim)
		if r.LatencySource != nil {
			gauge(out, source, 1, r.Name, r.LatencySource.Kind, r.LatencySource.Node)
		}
	}
	gauge(out, prometheus.NewDesc("holdfast_resource_io_omitted",
		"Number of resources whose I/O metrics are omitted to bound the cardinality.", nil, nil),
		float64(max(len(rows)-maxIOResources, 0)))
}
