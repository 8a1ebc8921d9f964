package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/rangedigest"
)

// digestRun reads a snapshot for a scrub in the background.
type digestRun struct {
	limiter bandwidthLimiter
	// report and cancel are guarded by Agent.mu. cancel is nil while the run is paused.
	report link.DigestReport
	cancel context.CancelFunc
	// done is closed when the snapshot has been closed.
	done chan struct{}
}

// runDigest starts or resumes the digest task of an instruction, and adds its progress to the plan's reports.
func (a *Agent) runDigest(it *workItem, p *resourcePlan) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.attachOnly || it.forgotten {
		return
	}
	for i, s := range p.spec.Snapshots {
		if s.Digest == nil || !p.snapshots[i].Created {
			continue
		}
		if it.digest == nil {
			it.digest = &digestRun{limiter: newBandwidthLimiter(), report: link.DigestReport{ID: s.Digest.ID}}
		}
		it.digest.limiter.setLimit(s.Digest.RateKiB)
		if it.digest.cancel == nil && !s.Digest.Paused {
			a.startDigest(p.spec.Name, it, s)
		}
		p.snapshots[i].Digest = new(it.digest.report)
	}
}

// startDigest starts to read at the first range without a digest. The caller must hold mu.
func (a *Agent) startDigest(name string, it *workItem, s link.Snapshot) {
	ctx, cancel := context.WithCancel(a.lifecycle.ctx)
	run, done := it.digest, make(chan struct{})
	run.cancel, run.done = cancel, done
	remaining := s.Digest.Ranges[len(run.report.Digests):]
	resource, _ := link.ParseInstructionName(name)
	err := a.lifecycle.start(func() {
		defer close(done)
		err := a.readDigests(ctx, resource, s, remaining, run)
		a.mu.Lock()
		defer a.mu.Unlock()
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			run.report.Problem = err.Error()
		}
		a.enqueue(name, it)
	})
	if err != nil { // the satellite is stopping
		close(done)
	}
}

func (a *Agent) readDigests(
	ctx context.Context, resource string, s link.Snapshot, ranges []v1.Extent, run *digestRun,
) (err error) {
	if len(ranges) == 0 {
		return nil
	}
	source, ok := a.digestSource(resource, s, s.Digest.Volume)
	if !ok {
		return fmt.Errorf("volume %d is missing from the replica or the snapshot", s.Digest.Volume)
	}
	last := ranges[len(ranges)-1]
	source.Copy.SizeKiB = (last.Offset + last.Length) >> 10
	t := &transfer{a: a, job: link.ShipJob{Resource: resource}}
	disk, extents, done, err := t.openCopySource(ctx, link.ShipVolume{Number: source.Number, Pool: source.Pool}, source)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, done()) }()
	allocated := make([]v1.Extent, len(extents))
	for i, e := range extents {
		allocated[i] = v1.Extent(e)
	}
	reader := rangedigest.New(disk, allocated, func(bytes int64) error {
		run.limiter.wait(ctx, bytes)
		return ctx.Err()
	})
	for _, at := range ranges {
		digest, dataKiB, err := reader.Digest(at)
		if err != nil {
			return fmt.Errorf("volume %d: %w", source.Number, err)
		}
		a.mu.Lock()
		run.report.Digests = append(run.report.Digests, digest)
		run.report.DataKiB += dataKiB
		a.mu.Unlock()
	}
	return nil
}

// digestSource describes a snapshot volume for openCopySource. Each replica has its own LUKS volume key, so only
// the decrypted data can be compared.
func (a *Agent) digestSource(resource string, s link.Snapshot, number int) (link.Volume, bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	i := slices.IndexFunc(s.Volumes, func(v link.SnapshotVolume) bool { return v.Number == number && v.Suffix == "" })
	replica := a.items[resource]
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

// stopDigest stops a digest that an instruction has paused or no longer requests, and waits until its snapshot is
// closed.
func (a *Agent) stopDigest(it *workItem, spec link.Resource) {
	a.mu.Lock()
	run := it.digest
	i := slices.IndexFunc(spec.Snapshots, func(s link.Snapshot) bool {
		return run != nil && s.Digest != nil && s.Digest.ID == run.report.ID
	})
	if i < 0 {
		it.digest = nil
	}
	isWanted := i >= 0 && !spec.Snapshots[i].Digest.Paused
	wasStarted := !isWanted && run.stop()
	a.mu.Unlock()
	if wasStarted {
		<-run.done
		a.raiseFreshness(it, a.requireAllFreshScans())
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
func (a *Agent) closeDecryptedSnapshots(ctx context.Context, spec link.Resource) {
	for _, s := range spec.Snapshots {
		if !s.Delete || !s.Decrypted {
			continue
		}
		if err := a.closeDecrypted(ctx, link.Volume{UUID: s.UUID}); err != nil { // the deletion then fails too
			a.cfg.Log.Warn("cannot close a decrypted snapshot", "res", spec.Name, "snapshot", s.Name, "err", err)
		}
	}
}
