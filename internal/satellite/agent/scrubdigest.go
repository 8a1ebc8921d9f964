package agent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/rangedigest"
	"github.com/holdfast-storage/holdfast/internal/satellite/transfer"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/shipping"
)

// digester computes the digests by which a scrub compares replicas.
type digester struct {
	agent *Agent
}

// digestRun reads a snapshot or a disk for a scrub in the background.
type digestRun struct {
	limiter transfer.BandwidthLimiter
	// report and cancel are guarded by Agent.mu. cancel is nil while the run is paused.
	report link.DigestReport
	cancel context.CancelFunc
	// done is closed when the device has been closed.
	done chan struct{}
}

// runDigest starts or resumes the digest task of an instruction, and adds its progress to the plan's reports.
func (dg *digester) runDigest(it *workItem, p *resourcePlan) {
	dg.agent.mu.Lock()
	defer dg.agent.mu.Unlock()
	if dg.agent.attachOnly || it.forgotten {
		return
	}
	for i, s := range p.spec.Snapshots {
		if s.Digest != nil && p.snapshots[i].Created {
			p.snapshots[i].Digest = dg.advanceDigest(p.spec.Name, it, s.Digest, dg.snapshotOpener(p.spec.Name, s))
		}
	}
	if task := digestTaskOf(p.spec); task != nil && p.drbd != nil && p.drbd.Scrub != nil {
		p.drbd.Scrub.Digest = dg.advanceDigest(p.spec.Name, it, task, dg.diskOpener(p.backingPath(task.Volume)))
	}
}

// digestTaskOf returns the digest task of an instruction, or nil.
func digestTaskOf(spec link.Resource) *link.DigestTask {
	for _, s := range spec.Snapshots {
		if s.Digest != nil {
			return s.Digest
		}
	}
	if spec.Delete || spec.DRBD == nil || spec.DRBD.Scrub == nil {
		return nil
	}
	return spec.DRBD.Scrub.Digest
}

// advanceDigest makes sure that a task runs unless it is paused, and returns its progress. The caller must hold mu.
func (dg *digester) advanceDigest(
	name string, it *workItem, task *link.DigestTask, open digestOpener,
) *link.DigestReport {
	if it.digest == nil {
		it.digest = &digestRun{limiter: transfer.NewBandwidthLimiter(), report: link.DigestReport{ID: task.ID}}
	}
	it.digest.limiter.SetLimit(task.RateKiB)
	if it.digest.cancel == nil && !task.Paused {
		dg.startDigest(name, it, task, open)
	}
	return new(it.digest.report)
}

// startDigest starts to read at the first range without a digest. The caller must hold mu.
func (dg *digester) startDigest(name string, it *workItem, task *link.DigestTask, open digestOpener) {
	ctx, cancel := context.WithCancel(dg.agent.lifecycle.ctx)
	run, done := it.digest, make(chan struct{})
	run.cancel, run.done = cancel, done
	remaining := task.Ranges[len(run.report.Digests):]
	err := dg.agent.lifecycle.start(func() {
		defer close(done)
		err := dg.readDigests(ctx, open, remaining, run)
		dg.agent.mu.Lock()
		defer dg.agent.mu.Unlock()
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			run.report.Problem = fmt.Sprintf("volume %d: %v", task.Volume, err)
		}
		dg.agent.enqueue(name, it)
	})
	if err != nil { // the satellite is stopping
		close(done)
	}
}

func (dg *digester) readDigests(
	ctx context.Context, open digestOpener, ranges []v1.Extent, run *digestRun,
) (err error) {
	if len(ranges) == 0 {
		return nil
	}
	disk, extents, done, err := open(ctx)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	allocated := make([]v1.Extent, len(extents))
	for i, e := range extents {
		allocated[i] = v1.Extent(e)
	}
	reader := rangedigest.New(disk, allocated, func(bytes int64) error {
		run.limiter.Wait(ctx, bytes)
		return ctx.Err()
	})
	for _, at := range ranges {
		digest, dataKiB, err := reader.Digest(at)
		if err != nil {
			return err
		}
		dg.agent.mu.Lock()
		run.report.Digests = append(run.report.Digests, digest)
		run.report.DataKiB += dataKiB
		dg.agent.mu.Unlock()
	}
	return nil
}

// digestOpener opens the device of a digest task, and returns the ranges that may have data.
type digestOpener func(context.Context) (disk hostio.Disk, extents []shipping.Extent, done func() error, err error)

// diskOpener opens the disk that DRBD is using.
func (dg *digester) diskOpener(path string) digestOpener {
	return func(ctx context.Context) (disk hostio.Disk, extents []shipping.Extent, done func() error, err error) {
		if path == "" || dg.agent.cfg.Disks == nil {
			return nil, nil, nil, errors.New("its disk is not available")
		}
		if disk, err = dg.agent.cfg.Disks.OpenDisk(ctx, path, false); err != nil {
			return nil, nil, nil, err
		}
		err = disk.DataRanges(func(offset, length int64) bool {
			extents = append(extents, shipping.Extent{Offset: offset, Length: length})
			return true
		})
		// DRBD's writes bypass the page cache of its disk, so the pages of earlier reads are stale.
		if err = cmp.Or(err, disk.Sync()); err != nil {
			return nil, nil, nil, errors.Join(err, disk.Close())
		}
		return disk, extents, disk.Close, nil
	}
}

// backingPath returns the device below a DRBD volume, or "".
func (p *resourcePlan) backingPath(volume int) string {
	for _, v := range p.volumes {
		for _, l := range v.Layers {
			if v.Number == volume && l.Layer == v1.LayerTypeDrbd {
				return l.BackingPath
			}
		}
	}
	return ""
}

func (dg *digester) snapshotOpener(instruction string, s link.Snapshot) digestOpener {
	return func(ctx context.Context) (hostio.Disk, []shipping.Extent, func() error, error) {
		resource, _ := link.ParseInstructionName(instruction)
		source, ok := dg.digestSource(resource, s, s.Digest.Volume)
		if !ok {
			return nil, nil, nil, errors.New("it is missing from the replica or the snapshot")
		}
		last := s.Digest.Ranges[len(s.Digest.Ranges)-1]
		source.Copy.SizeKiB = (last.Offset + last.Length) >> 10
		return dg.agent.transfers.OpenSource(ctx, resource, source)
	}
}

// digestSource describes a snapshot volume for openCopySource. A replica may have its own LUKS volume key, so only
// the decrypted data can be compared.
func (dg *digester) digestSource(resource string, s link.Snapshot, number int) (link.Volume, bool) {
	dg.agent.mu.Lock()
	defer dg.agent.mu.Unlock()
	i := slices.IndexFunc(s.Volumes, func(v link.SnapshotVolume) bool { return v.Number == number && v.Suffix == "" })
	replica := dg.agent.items[resource]
	if i < 0 || replica == nil {
		return link.Volume{}, false
	}
	device := s.Volumes[i]
	j := slices.IndexFunc(replica.spec.Volumes, func(v link.Volume) bool { return v.UUID == device.Source })
	if j < 0 {
		return link.Volume{}, false
	}
	return link.Volume{Number: number, UUID: s.UUID, Pool: device.Pool, LUKS: replica.spec.Volumes[j].LUKS,
		Copy: &link.Copy{Origin: link.Origin{Snapshot: s.Name, UUID: device.UUID}, Decrypt: s.Decrypted}}, true
}

// stopDigest stops a digest that an instruction has paused or no longer requests, and waits until its device is
// closed.
func (dg *digester) stopDigest(it *workItem, spec link.Resource) {
	dg.agent.mu.Lock()
	run, task := it.digest, digestTaskOf(spec)
	isRequested := run != nil && task != nil && task.ID == run.report.ID
	if !isRequested {
		it.digest = nil
	}
	isWanted := isRequested && !task.Paused
	wasStarted := !isWanted && run.stop()
	dg.agent.mu.Unlock()
	if wasStarted {
		<-run.done
	}
	if wasStarted && spec.DRBD == nil { // closing a snapshot deactivates it
		dg.agent.raiseFreshness(it, dg.agent.requireAllFreshScans())
	}
}

// stop cancels a run, which may be nil, and reports whether it had been started. The caller must hold Agent.mu.
func (r *digestRun) stop() bool {
	if r == nil || r.cancel == nil {
		return false
	}
	r.cancel()
	r.cancel = nil
	return true
}

// closeDecryptedSnapshots closes what a killed satellite has left open on the snapshots that are to be deleted.
func (dg *digester) closeDecryptedSnapshots(ctx context.Context, spec link.Resource) {
	for _, s := range spec.Snapshots {
		if !s.Delete || !s.Decrypted {
			continue
		}
		if err := dg.agent.transfers.CloseDecrypted(ctx,
			link.Volume{UUID: s.UUID}); err != nil { // the deletion then fails too
			dg.agent.cfg.Log.Warn("cannot close a decrypted snapshot", "res", spec.Name, "snapshot", s.Name, "err", err)
		}
	}
}
