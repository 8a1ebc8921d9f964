package transfer

import (
	"context"
	"io"
	"math"
	"sync/atomic"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// CopyTask is a volume whose target device is ready to receive the data of a snapshot.
type CopyTask struct {
	Volume link.Volume
	Target layer.Device
	Pool   provider.PoolState
}

// Copy is a block copy that runs in the background, because it may take hours.
type Copy struct {
	CopyTask
	limiter BandwidthLimiter
	started time.Time
	cancel  context.CancelFunc
	// resumedAt and position are offsets in the target. written counts the bytes since the copy was started.
	resumedAt, position, written atomic.Int64
	// maxWritten is the value of written at which the pool would be full.
	maxWritten atomic.Int64
	// err may be read once done is closed.
	done chan struct{}
	err  error
}

// StartCopy starts a copy, and calls onDone when it has ended.
func (m *Manager) StartCopy(name string, task CopyTask, onDone func()) (*Copy, error) {
	if task.Target.Open {
		return nil, targetInUseError(name, task)
	}
	ctx, cancel := context.WithCancel(m.cfg.Lifetime)
	c := &Copy{CopyTask: task, limiter: NewBandwidthLimiter(), started: time.Now(), cancel: cancel,
		done: make(chan struct{})}
	c.ApplyLimits(task)
	err := m.cfg.Go(func() {
		defer cancel()
		c.err = m.copyVolume(ctx, name, c)
		close(c.done)
		onDone()
	})
	if err != nil {
		cancel()
		return nil, err
	}
	return c, nil
}

// Cancel interrupts the copy. It can be resumed from its last checkpoint.
func (c *Copy) Cancel() { c.cancel() }

// Done is closed when the copy has ended.
func (c *Copy) Done() <-chan struct{} { return c.done }

// Err returns why a copy that has ended has failed, or nil.
func (c *Copy) Err() error { return c.err }

// Report returns the progress.
func (c *Copy) Report() link.CopyReport {
	total, position := c.Target.SizeKiB<<10, c.position.Load()
	rep := link.CopyReport{TotalKiB: total >> 10, CopiedKiB: position >> 10}
	select {
	case <-c.done:
		rep.Done, rep.CopiedKiB = true, rep.TotalKiB
		return rep
	default:
	}
	ms, covered := time.Since(c.started).Milliseconds(), position-c.resumedAt.Load()
	if ms > 0 && covered > 0 {
		rep.RateKiB = (c.written.Load() >> 10) * 1000 / ms
		rep.RemainingMS = int64(float64(total-position) / float64(covered) * float64(ms))
	}
	return rep
}

// BlockSource returns a snapshot as other nodes read it for their copies.
func (m *Manager) BlockSource(resource, snapshot string, v link.SnapshotVolume) shipping.BlockSource {
	return func(ctx context.Context) (io.ReaderAt, []shipping.Extent, int64, func() error, error) {
		t := &transfer{m: m, job: link.ShipJob{Resource: resource}}
		whole := &link.Copy{Origin: link.Origin{Snapshot: snapshot, UUID: v.UUID}, SizeKiB: math.MaxInt64 >> 10}
		disk, extents, done, err := t.openCopySource(ctx,
			link.ShipVolume{Number: v.Number, Suffix: v.Suffix, Pool: v.Pool}, link.Volume{Copy: whole})
		if err != nil {
			return nil, nil, 0, nil, err
		}
		return disk, extents, disk.Size(), done, nil
	}
}

// OpenSource opens the snapshot that source.Copy names, and returns its allocated ranges. The caller must call done.
func (m *Manager) OpenSource(
	ctx context.Context, resource string, source link.Volume,
) (disk hostio.Disk, extents []shipping.Extent, done func() error, err error) {
	t := &transfer{m: m, job: link.ShipJob{Resource: resource}}
	return t.openCopySource(ctx, link.ShipVolume{Number: source.Number, Pool: source.Pool}, source)
}
