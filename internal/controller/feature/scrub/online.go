package scrub

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

const (
	// segmentBytes keeps the nodes close together, so that few writes fall between their reads of a range.
	segmentBytes = 1 << 30
	// provingReads is how often a difference must be read unchanged. The last two reads each follow a retryDelay,
	// which gives DRBD the time to complete a write or to drop its connection.
	provingReads = 4
	// maxReads limits the reads of a segment in which ranges keep changing.
	maxReads = 24
)

// readSegment requests the next read of the disks in use, or starts the next phase.
func (r *run) readSegment() {
	if r.Job == 0 && r.Segment.EndBytes == 0 {
		r.beginComparison()
		r.DataKiB, r.Result.SkippedKiB = nil, 0
	}
	for r.Job < len(r.d.Volumes) {
		volume, start := r.d.Volumes[r.Job].Number, r.Segment.EndBytes
		length := min(segmentBytes, replica.NetKiB(r.tx.World, r.d.Name, volume)<<10-start)
		switch {
		case len(r.Segment.Pending) > 0:
			r.requestDigests(volume, r.Segment.Pending)
			return
		case length > 0:
			ranges := Split([]v1.Extent{{Offset: start, Length: length}})
			r.Segment = model.ScrubSegment{EndBytes: start + length, Pending: ranges}
		default:
			r.Job, r.Segment = r.Job+1, model.ScrubSegment{}
		}
	}
	r.endPhase()
}

// compareSegment evaluates a read of the disks in use. The nodes read at different moments, so one equal result
// clears a range, but a difference counts only if it stays the same on all nodes.
func (r *run) compareSegment(reports []*link.DigestReport) {
	task := r.Digest
	if r.Segment.Reads == 0 {
		r.addData(task.Volume, reports)
	}
	var unequal, proven []v1.Extent
	var changingKiB int64
	repeats := map[string]int{}
	for i, at := range task.Ranges {
		key, isEqual := resultOf(task, reports, i)
		if isEqual {
			continue
		}
		unequal = append(unequal, at)
		repeats[key] = r.Segment.Repeats[key] + 1
		if repeats[key] >= provingReads {
			proven = append(proven, at)
			continue
		}
		changingKiB += at.Length >> 10
		if repeats[key] > 1 {
			r.NotBefore = r.tx.Now.Add(retryDelay)
		}
	}
	r.Segment.Reads++
	r.Segment.Pending, r.Segment.Repeats = Split(drbd.MergeExtents(unequal, maxRanges)), repeats
	if changingKiB == 0 || r.Segment.Reads == maxReads {
		r.Found, _ = r.withDifferences(r.Found, reports, func(at v1.Extent) bool { return slices.Contains(proven, at) })
		r.Result.SkippedKiB += changingKiB
		r.Segment = model.ScrubSegment{EndBytes: r.Segment.EndBytes}
	}
	r.Digest, r.Failures = nil, 0
}

// resultOf returns the key of a task's range in model.ScrubSegment.Repeats, and whether its digests are equal.
func resultOf(task *link.DigestTask, reports []*link.DigestReport, index int) (key string, isEqual bool) {
	var digests []string
	for _, report := range reports {
		digests = append(digests, report.Digests[index])
	}
	sum := sha256.Sum256(fmt.Append(nil, task.Ranges[index], digests))
	return hex.EncodeToString(sum[:8]), len(slices.Compact(digests)) == 1
}

// addData adds what a resync of a segment would allocate to DataKiB.
func (r *run) addData(volume int, reports []*link.DigestReport) {
	r.DataKiB = maps.Collect(maps.All(r.DataKiB))
	r.DataKiB[volume] += mostDataKiB(reports)
}
