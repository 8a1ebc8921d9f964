package metrics

import (
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// collectReplication exports the state of DRBD's connections. It skips offline nodes, whose last report may
// be stale.
func (s *scrape) collectReplication(out chan<- prometheus.Metric) {
	pair := []string{"resource", "node", "peer"}
	perVolume := []string{"resource", "node", "peer", "volume"}
	connection := prometheus.NewDesc("holdfast_drbd_connection_state",
		"State of a DRBD connection: 9 Connected, 8 Connecting, 0 StandAlone, -1 unknown.", pair, nil)
	outOfSync := prometheus.NewDesc("holdfast_drbd_out_of_sync_bytes",
		"Amount of data that is out of sync with a peer.", perVolume, nil)
	done := prometheus.NewDesc("holdfast_drbd_done_percent", "Progress of a running resync or online verification.",
		perVolume, nil)
	states, peers := drbd.ConnectionStates(), map[string]bool{}
	for st := range s.world.ResourceStatus.All {
		if st.DRBD == nil || !s.world.Online(st.Node) {
			continue
		}
		definition := displayName(s.world, st.Definition)
		r, exists := s.world.Resources.Get(st.Definition, st.Node)
		collectReplicaState(out, definition, st, exists && r.Diskless == model.Diskful)
		clear(peers)
		for _, l := range st.DRBD.Links {
			if peers[l.Peer] {
				continue // a repeated series would fail the entire scrape
			}
			peers[l.Peer] = true
			gauge(out, connection, float64(slices.Index(states, l.State)), definition, st.Node, l.Peer)
			for _, v := range l.Volumes {
				values := []string{definition, st.Node, l.Peer, strconv.Itoa(v.Number)}
				gauge(out, outOfSync, float64(v.OutOfSyncKiB)*1024, values...)
				if v.DonePercent >= 0 {
					gauge(out, done, v.DonePercent, values...)
				}
			}
		}
	}
}

// collectReplicaState exports the conditions that prevent a replica from serving I/O.
func collectReplicaState(out chan<- prometheus.Metric, definition string, st *model.ResourceStatus, diskful bool) {
	for _, reason := range st.DRBD.Suspended {
		gauge(out, prometheus.NewDesc("holdfast_drbd_suspended", "1 while DRBD has suspended I/O.",
			[]string{"resource", "node", "reason"}, nil), 1, definition, st.Node, reason)
	}
	for _, v := range st.Volumes {
		labels, values := []string{"resource", "node", "volume"}, []string{definition, st.Node, strconv.Itoa(v.Number)}
		if v.DRBD != nil && v.DRBD.Quorum != nil && !*v.DRBD.Quorum {
			gauge(out, prometheus.NewDesc("holdfast_drbd_quorum_lost", "1 while a volume has no quorum.", labels, nil),
				1, values...)
		}
		if diskful && v.DiskState != drbd.DiskUpToDate {
			gauge(out, prometheus.NewDesc("holdfast_drbd_disk_not_up_to_date",
				"1 while a diskful replica is not UpToDate.", append(labels, "state"), nil), 1,
				append(values, v.DiskState)...)
		}
	}
}

// displayName returns a resource definition's name with its original capitalization.
func displayName(w *model.World, definition string) string {
	if d, ok := w.Definitions.Get(definition); ok {
		return d.Name
	}
	return definition
}
