package page

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Sync is a copy that is being brought up to date from a peer.
type Sync struct {
	Resource string
	Volume   int
	From, To string
	// Percent is what is done, LeftKiB what still differs.
	Percent float64
	LeftKiB int64
	// Waits tells that another sync goes first.
	Waits bool
	// RateKiB is per second over the last minutes, Left the time that remains at that
	// rate; 0 while it is not known.
	RateKiB int64
	Left    time.Duration
}

// Syncs lists all copies that receive data, those with most left last.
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
					out = append(out, Sync{Resource: st.Definition, Volume: v.Number, From: l.Peer, To: st.Node,
						Percent: max(0, v.DonePercent), LeftKiB: v.OutOfSyncKiB, Waits: v.Replication != drbd.SyncTarget})
				}
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Sync) int {
		if a.Waits != b.Waits {
			if b.Waits {
				return -1
			}
			return 1
		}
		return cmp.Compare(a.LeftKiB, b.LeftKiB)
	})
	return out
}
