package monitor

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// stallTime is how long a volume must complete no request before that is an alert. It is the default timeout of SCSI
// and NVMe commands.
const stallTime = 30 * time.Second

// stallTracker finds the resources whose I/O has stopped.
type stallTracker struct {
	// since holds the Unix time of the first stalled sample in milliseconds, by resource name.
	since map[string]int64
}

// update returns the stalls after a sample. A known stall continues while its node does not report.
func (t *stallTracker) update(stats *v1.IOStats, known map[string]model.Stall) map[string]model.Stall {
	out, since := map[string]model.Stall{}, map[string]int64{}
	for _, r := range stats.Resources {
		stall := stallOf(r)
		if old, ok := known[r.Name]; ok && stall.Node == "" && slices.Contains(stats.MissingNodes, old.Node) {
			stall = old
		}
		if stall.Node == "" {
			continue
		}
		since[r.Name] = cmp.Or(t.since[r.Name], stats.Timestamp)
		if stats.Timestamp-since[r.Name] >= stallTime.Milliseconds() {
			out[r.Name] = stall
		}
	}
	t.since = since
	return out
}

func stallOf(r v1.ResourceIO) (out model.Stall) {
	for _, v := range r.Volumes {
		if v.Application != nil && v.Application.Stalled {
			out.Node = v.Node
		}
		if v.Disk != nil && v.Disk.Stalled {
			out.DiskNode = v.Node
		}
	}
	return out
}

// publishStalls writes the current stalls to the World. After a failure, the next sample retries.
func (m *Monitor) publishStalls(ctx context.Context) {
	known := m.cfg.World().ControllerStatus().Stalls
	stalls := m.stalls.update(m.Current(), known)
	if maps.Equal(stalls, known) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, minInterval)
	defer cancel()
	if _, err := m.cfg.Do(ctx, "", func(tx *model.Tx) error { tx.SetStalls(stalls); return nil }); err != nil {
		m.cfg.Log.Warn("cannot report stalled I/O", "err", err)
	}
}
