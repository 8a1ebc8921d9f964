package scrub

import (
	"cmp"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/feature/snapshot/snapshotting"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// maxRanges limits the size of a digest task. Four rounds narrow a difference in 16 TiB down to one block.
	maxRanges  = 256
	blockBytes = 4 << 10
)

// isComparing reports whether the current phase has one digest job per volume.
func (r *run) isComparing() bool {
	return r.Phase == model.ScrubCompare || r.Phase == model.ScrubConfirm
}

// startDigest requests the snapshot, or the digests of the next volume, or starts the next phase.
func (r *run) startDigest() error {
	if r.Request.Online {
		r.readSegment()
		return nil
	}
	if r.Snapshot == "" {
		return r.requestSnapshot()
	}
	s, _ := r.tx.Snapshots.Get(r.d.Name, r.Snapshot)
	if r.Job == len(s.Volumes) {
		r.endPhase()
		return nil
	}
	volume := s.Volumes[r.Job].Number
	r.requestDigests(volume, Split([]v1.Extent{{Length: r.SizesKiB[volume] << 10}}))
	return nil
}

func (r *run) requestSnapshot() error {
	isOptional := r.op.Scheduled && r.Phase == model.ScrubCompare
	if cause := snapshotRefusal(r.tx.World, r.d, r.Nodes, isOptional).Problem(); cause != "" {
		return r.interrupt(cause)
	}
	r.beginComparison()
	r.SizesKiB = map[int]int64{}
	for _, vd := range r.d.Volumes {
		r.SizesKiB[vd.Number] = replica.NetKiB(r.tx.World, r.d.Name, vd.Number)
	}
	r.Snapshot = "scrub-" + r.Comparison.ID
	s := *snapshotting.Request(r.tx, r.d, r.Snapshot, r.replicasOn(r.Nodes))
	s.Group, s.ForScrub = r.op.ID, true
	r.tx.PutSnapshot(&s)
	operation.Update(r.tx, r.op.ID, func(op *model.Operation) { op.Effect = model.EffectTakeSnapshots })
	return nil
}

// snapshotProblem returns why the snapshot cannot be kept or compared, or "".
func (r *run) snapshotProblem() string {
	if r.Snapshot == "" {
		return ""
	}
	s, exists := r.tx.Snapshots.Get(r.d.Name, r.Snapshot)
	if !exists {
		return "its snapshot was deleted"
	}
	for _, o := range r.replicasOn(r.Nodes) {
		if part, ok := s.OnNode(o.Node); !ok || part.Deleting != nil || r.tx.SnapshotLost(s, part) {
			return "its snapshot on node '" + o.Node + "' was deleted"
		}
		if cause := shortage(r.tx.World, o, func(int) int64 { return 0 }); cause != "" {
			return cause
		}
	}
	if slices.ContainsFunc(r.d.Volumes, func(vd model.VolumeDefinition) bool { return vd.Resize != nil }) {
		return "a volume is being resized"
	}
	return ""
}

func (r *run) requestDigests(volume int, ranges []v1.Extent) {
	r.Digest = &link.DigestTask{ID: r.tx.NewUUID(), Volume: volume, Ranges: ranges, RateKiB: r.rateKiB()}
	r.Digested, r.TaskStarted = 0, r.tx.Now
}

// throttleDigest applies the current settings to the pending task.
func (r *run) throttleDigest() {
	next := *r.Digest
	next.RateKiB, next.Paused = r.rateKiB(), r.Waiting != ""
	if next.Paused != r.Digest.Paused {
		r.TaskStarted = r.tx.Now
	}
	r.Digest = &next
}

// collectDigests records the progress of the pending digest task, and its result once all nodes have reported.
func (r *run) collectDigests() error {
	digested := len(r.Digest.Ranges)
	var reports []*link.DigestReport
	for _, node := range r.Nodes {
		report := r.digestsOf(node)
		if report == nil || report.ID != r.Digest.ID {
			return nil
		}
		if report.Problem != "" {
			r.Digest = nil // the volume or the segment is read again
			return r.retry(node, report.Problem)
		}
		digested = min(digested, len(report.Digests))
		reports = append(reports, report)
	}
	if digested != r.Digested {
		r.Digested, r.TaskStarted = digested, r.tx.Now
	}
	if digested < len(r.Digest.Ranges) {
		return nil
	}
	if r.Request.Online {
		r.compareSegment(reports)
	} else {
		r.compareSnapshots(reports)
	}
	return nil
}

// digestsOf returns a node's latest report about a digest task, or nil.
func (r *run) digestsOf(node string) *link.DigestReport {
	if r.Request.Online {
		return cmp.Or(r.reportOf(node), &link.ScrubReport{}).Digest
	}
	s, _ := r.tx.Snapshots.Get(r.d.Name, r.Snapshot)
	part, _ := s.OnNode(node)
	st, _ := r.tx.SnapshotStatus.Get(r.d.Name, node)
	report, _ := st.Snapshot(part.UUID)
	return report.Digest
}

// withDifferences adds the selected ranges of the pending task that differ to a copy of found, and also returns them.
func (r *run) withDifferences(
	found []v1.ScrubDifference, reports []*link.DigestReport, isSelected func(v1.Extent) bool,
) (_ []v1.ScrubDifference, ranges []v1.Extent) {
	for a := range reports {
		for b := a + 1; b < len(reports); b++ {
			var different []v1.Extent
			for i, at := range r.Digest.Ranges {
				if reports[a].Digests[i] != reports[b].Digests[i] && isSelected(at) {
					different = append(different, at)
				}
			}
			found = withDifference(found, job{r.Digest.Volume, r.Nodes[a], r.Nodes[b]}, different)
			ranges = append(ranges, different...)
		}
	}
	return found, ranges
}

func mostDataKiB(reports []*link.DigestReport) (kib int64) {
	for _, report := range reports {
		kib = max(kib, report.DataKiB)
	}
	return kib
}

// compareSnapshots records the differing ranges, and has them divided further while that is possible.
func (r *run) compareSnapshots(reports []*link.DigestReport) {
	task := r.Digest
	r.DataKiB = maps.Collect(maps.All(r.DataKiB))
	r.DataKiB[task.Volume] = max(r.DataKiB[task.Volume], mostDataKiB(reports))
	others := slices.DeleteFunc(slices.Clone(r.Found),
		func(d v1.ScrubDifference) bool { return d.Volume == task.Volume })
	found, scope := r.withDifferences(others, reports, func(v1.Extent) bool { return true })
	// A snapshot does not change, so a difference that a second read does not show is a fault too, and is kept.
	if len(scope) > 0 {
		r.Found = found
		finer := Split(drbd.MergeExtents(scope, maxRanges))
		if finer[0].Length < task.Ranges[0].Length {
			r.requestDigests(task.Volume, finer)
			return
		}
	}
	r.Digest, r.Job, r.Failures = nil, r.Job+1, 0
}

// Split divides up to 256 extents into up to 256 ranges, whose size is the smallest possible power of two of at least
// 4 KiB. The last range of an extent may be shorter.
func Split(scope []v1.Extent) (out []v1.Extent) {
	count := func(size int64) (n int64) {
		for _, e := range scope {
			n += (e.Length + size - 1) / size
		}
		return n
	}
	size := int64(blockBytes)
	for count(size) > maxRanges {
		size *= 2
	}
	for _, e := range scope {
		for offset := e.Offset; offset < end(e); offset += size {
			out = append(out, v1.Extent{Offset: offset, Length: min(size, end(e)-offset)})
		}
	}
	return out
}
