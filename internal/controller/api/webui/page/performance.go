package page

import (
	"cmp"
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/monitoring/iostats"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	maxRankedVolumes = 6
	maxRecentEvents  = 8
	maxChartMarks    = 40
)

// Performance is the I/O and the events of the cluster, a volume, a node or a storage pool.
type Performance struct {
	Title string
	// Range is the selected value of Ranges.
	Range  string
	Ranges []Option
	Charts []Chart
	// Missing lists the nodes that the cluster's sum does not include.
	Missing []string
	// Slowest lists the volumes with the highest latency, of those whose latency has a named source.
	Busiest, Slowest []BusyVolume
	// Volume is set on the page of a volume.
	Volume *v1.ResourceIO
	Events []v1.ClusterEvent
}

// BusyVolume is a row of the busiest or the slowest volumes.
type BusyVolume struct {
	*v1.ResourceIO
	Rates v1.IORates
}

// BuildPerformance builds the section for a volume, a node or a node's pool, or for the cluster if all names are empty.
// It returns nil if there is no monitoring.
func BuildPerformance(f Facts, volume, node, pool string) *Performance {
	key, exists := iostats.SeriesKey(f.World, volume, node, pool)
	if f.Monitor == nil || !exists || f.World.Nodes.Len() == 0 {
		return nil
	}
	out := &Performance{Range: "15m",
		Ranges: []Option{{"15m", "15 min"}, {"1h", "1 h"}, {"24h", "24 h"}, {"168h", "7 days"}, {"720h", "30 days"}}}
	if slices.ContainsFunc(out.Ranges, func(o Option) bool { return o.Value == f.Range }) {
		out.Range = f.Range
	}
	span, _ := time.ParseDuration(out.Range)
	stats := f.Monitor.Current()
	now, replication := out.selectCurrent(stats, volume, node, pool)
	out.Charts = ioCharts(f.Monitor.History(key, span), now, replication, out.selectEvents(f, volume, node, span))
	if volume != "" {
		return out
	}
	pools := slices.DeleteFunc(slices.Collect(f.World.Pools.All), func(p *model.Pool) bool {
		return !isAt(v1.NodeIO{Node: p.Node, StoragePool: p.Name}, node, pool)
	})
	out.Charts = append(out.Charts, capacityChart(f, pools, span))
	out.rankVolumes(stats, node, pool)
	return out
}

// isAt treats an empty name as a wildcard.
func isAt(n v1.NodeIO, node, pool string) bool {
	return strings.EqualFold(cmp.Or(node, n.Node), n.Node) &&
		strings.EqualFold(cmp.Or(pool, n.StoragePool), n.StoragePool)
}

func (p *Performance) selectCurrent(stats *v1.IOStats, volume, node, pool string) (*v1.IORates, *v1.ReplicationRates) {
	switch {
	case volume != "":
		p.Title = "I/O"
		if i := slices.IndexFunc(stats.Resources, func(r v1.ResourceIO) bool { return r.Name == volume }); i >= 0 {
			p.Volume = &stats.Resources[i]
			return p.Volume.Application, p.Volume.Replication
		}
	case node != "":
		p.Title = "Disk I/O"
		for _, n := range slices.Concat(stats.Nodes, stats.Pools) {
			if isAt(n, node, pool) {
				return n.Disk, n.Replication
			}
		}
	default:
		p.Title, p.Missing = "Cluster I/O", stats.MissingNodes
		return stats.Cluster.Application, stats.Cluster.Replication
	}
	return nil, nil
}

// selectEvents sets the newest events, and returns those to mark on the charts. A volume includes the events of its
// nodes. The other charts omit the routine events of individual volumes, which would crowd them.
func (p *Performance) selectEvents(f Facts, volume, node string, span time.Duration) (marks []ChartMark) {
	for _, e := range f.Monitor.Events() {
		isRelevant := node == "" || e.Node == node
		if volume != "" {
			isRelevant = iostats.ConcernsResource(f.World, e, volume)
		}
		if !isRelevant {
			continue
		}
		if len(p.Events) < maxRecentEvents {
			p.Events = append(p.Events, e)
		}
		isNotable := volume != "" || e.Resource == "" || e.Warning
		if isNotable && len(marks) < maxChartMarks && f.Now.Sub(time.UnixMilli(e.Timestamp)) < span {
			marks = append(marks, ChartMark{e.Timestamp / 1000, e.Warning, e.Message})
		}
	}
	return marks
}

// rankVolumes ranks the I/O of the applications, or that of the disks on a node.
func (p *Performance) rankVolumes(stats *v1.IOStats, node, pool string) {
	for i := range stats.Resources {
		row := BusyVolume{ResourceIO: &stats.Resources[i]}
		if node == "" && row.Application != nil {
			row.Rates = *row.Application
		}
		for _, v := range row.Volumes {
			if node != "" && v.Disk != nil && isAt(v.NodeIO, node, pool) {
				row.Rates = row.Rates.Plus(*v.Disk)
			}
		}
		if row.Rates.IOPS() > 0 || row.Rates.Stalled {
			p.Busiest = insertRanked(p.Busiest, row, "iops")
		}
		if node == "" && row.Application != nil && row.LatencySource != nil {
			p.Slowest = insertRanked(p.Slowest, row, "latency")
		}
	}
}

// insertRanked keeps the first maxRankedVolumes rows in an order of v1.CompareIO.
func insertRanked(rows []BusyVolume, row BusyVolume, order string) []BusyVolume {
	at, _ := slices.BinarySearchFunc(rows, row, func(a, b BusyVolume) int {
		return v1.CompareIO(order, &a.Rates, &b.Rates)
	})
	return slices.Insert(rows, at, row)[:min(len(rows)+1, maxRankedVolumes)]
}

// BuildPool builds the page of a storage pool. It returns false if the pool does not exist.
func BuildPool(f Facts, node, name string) ([]PoolRow, bool) {
	p, ok := f.World.Pools.Get(node, name)
	if !ok {
		return nil, false
	}
	return []PoolRow{poolRow(f.World, p)}, true
}
