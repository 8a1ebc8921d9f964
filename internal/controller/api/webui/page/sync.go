package page

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Sync is a running resync of a replica from a peer.
type Sync struct {
	Resource string
	Volume   int
	From, To string
	// Percent is the progress, and RemainingKiB is the amount of data that is still out of sync.
	Percent      float64
	RemainingKiB int64
	// Queued means that the resync is waiting for another resync.
	Queued bool
	// RateKiB is the recent rate per second, and Remaining is the estimated time at that rate. Both are 0
	// while they are unknown.
	RateKiB   int64
	Remaining time.Duration
}

// Syncs returns all resyncs, running before queued and ordered by the amount of remaining data.
func Syncs(w *model.World) []Sync {
	var out []Sync
	for st := range w.ResourceStatus.All {
		if st.DRBD == nil {
			continue
		}
		for i := range st.DRBD.Links {
			l := &st.DRBD.Links[i]
			for _, v := range l.Volumes {
				if drbd.IsSyncTarget(v.Replication) && w.Online(st.Node) {
					out = append(out, Sync{
						Resource:     st.Definition,
						Volume:       v.Number,
						From:         l.Peer,
						To:           st.Node,
						Percent:      max(0, v.DonePercent),
						RemainingKiB: v.OutOfSyncKiB,
						Queued:       v.Replication != drbd.SyncTarget,
					})
				}
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Sync) int {
		if a.Queued != b.Queued {
			if b.Queued {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.RemainingKiB, b.RemainingKiB)
	})
	return out
}
