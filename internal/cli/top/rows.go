package top

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli"
)

// unknown stands for a value that has not been measured.
const unknown = "-"

func viewNames() []string { return []string{"volumes", "disks", "nodes", "pools", "operations"} }

func (s sample) summary() string {
	r := s.Cluster.Application
	if r == nil {
		return "Cluster: no node reports I/O statistics; the first sample takes about ten seconds"
	}
	text := fmt.Sprintf("Cluster: %.0f IOPS, %s/s, %.1f ms", r.IOPS(), formatBytes(r.Bytes()), r.LatencyMS())
	if r.Stalled {
		text += "; some I/O is stalled"
	}
	if len(s.MissingNodes) > 0 {
		text += "; no data from " + strings.Join(s.MissingNodes, ", ")
	}
	return fmt.Sprintf("%s; operations: %d", text, len(s.Operations))
}

// line is a row of a view: the names of an object, its rates, and further cells.
type line struct {
	names []string
	rates *v1.IORates
	rest  []string
}

// rows returns the header and the rows of a view.
func (s sample) rows(view, order string) [][]string {
	if view == "operations" {
		return s.operationRows()
	}
	header, lines := s.lines(view)
	slices.SortFunc(lines, func(a, b line) int {
		return cmp.Or(v1.CompareIO(order, a.rates, b.rates), slices.Compare(a.names, b.names))
	})
	out := [][]string{slices.Concat(header.names, rateColumns(), header.rest)}
	for _, l := range lines {
		out = append(out, slices.Concat(l.names, rateCells(l.rates), l.rest))
	}
	return out
}

func (s sample) lines(view string) (header line, lines []line) {
	switch view {
	case "nodes":
		header = line{names: []string{"Node"}, rest: []string{"App IOPS", "Sent/s", "Received/s"}}
		for _, n := range s.Nodes {
			rest := append(rateCells(n.Application)[:1], replicationCells(n.Replication)...)
			lines = append(lines, line{[]string{n.Node}, n.Disk, rest})
		}
	case "pools":
		header.names = []string{"Node", "Pool"}
		for _, p := range s.Pools {
			lines = append(lines, line{names: []string{p.Node, p.StoragePool}, rates: p.Disk})
		}
	case "disks":
		header = line{names: []string{"Volume", "Node"}, rest: []string{"Sent/s", "Received/s"}}
		for _, r := range s.Resources {
			for _, v := range r.Volumes {
				isSelected := slices.ContainsFunc(s.Nodes, func(n v1.NodeIO) bool { return n.Node == v.Node })
				if names := []string{fmt.Sprint(r.Name, "/", v.Volume), v.Node}; isSelected && v.StoragePool != "" {
					lines = append(lines, line{names, v.Disk, replicationCells(v.Replication)})
				}
			}
		}
	default:
		header = line{names: []string{"Resource"}, rest: []string{"Waits for", "Claim"}}
		for _, r := range s.Resources {
			lines = append(lines, line{[]string{r.Name}, r.Application, []string{r.LatencySource.String(), r.Claim}})
		}
	}
	return header, lines
}

func (s sample) operationRows() [][]string {
	out := [][]string{{"ID", "Kind", "Subject", "Started", "State"}}
	for _, op := range s.Operations {
		if op.Progress != nil {
			op.Phase = fmt.Sprintf("%d%%, %s", op.Progress.Percent, op.Phase)
		}
		out = append(out,
			[]string{fmt.Sprintf("%.8s", op.ID), op.Kind, op.Subject, cli.FormatDate(op.Started), op.Phase})
	}
	return out
}

func rateColumns() []string {
	return []string{"IOPS", "Read/s", "Write/s", "R ms", "W ms", "Queue", "Busy"}
}

func rateCells(r *v1.IORates) []string {
	if r == nil {
		return slices.Repeat([]string{unknown}, len(rateColumns()))
	}
	latency := func(ms, iops float64) string {
		switch {
		case r.Stalled:
			return "stalled"
		case iops == 0:
			return unknown
		}
		return fmt.Sprintf("%.2f", ms)
	}
	return []string{fmt.Sprintf("%.0f", r.IOPS()), formatBytes(r.ReadBytes), formatBytes(r.WriteBytes),
		latency(r.ReadLatencyMS, r.ReadIOPS), latency(r.WriteLatencyMS, r.WriteIOPS), fmt.Sprintf("%.1f", r.QueueDepth),
		fmt.Sprintf("%.0f%%", 100*r.Utilization)}
}

func replicationCells(r *v1.ReplicationRates) []string {
	if r == nil {
		return []string{unknown, unknown}
	}
	return []string{formatBytes(r.SentBytes), formatBytes(r.ReceivedBytes)}
}

func formatBytes(n float64) string { return cli.FormatSize(int64(math.Round(n / 1024))) }
