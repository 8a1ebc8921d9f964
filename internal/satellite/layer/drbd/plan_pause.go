package drbd

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// A full thin pool fails the writes of all its volumes, so an incoming resync pauses before it takes the last space.
// The resource file records the pause, which tells it from that of an administrator.

const (
	// reservePercent is the part of a thin pool that is left to applications.
	reservePercent = 4
	// resyncKiBPerSecond is the speed at which the space is assumed to shrink until the next scan.
	resyncKiBPerSecond = 1 << 20
	minSpaceInterval   = 2 * time.Second
)

func pauseRecord(volume int) []byte {
	return fmt.Appendf(nil, "# The resync of volume %d is paused until its storage pool has room.\n", volume)
}

// roomForResync returns how much a resync may still allocate. isLimited is false if the rest of it fits anyway.
func (p *planner) roomForResync(volume int) (kib int64, isLimited bool) {
	space, isThin := p.o.ThinSpace[volume]
	if !isThin || p.o.State == nil {
		return 0, false
	}
	// Each block may be the only one in its chunk.
	blocksPerChunk := max(1, space.ChunkKiB/drbd.DefaultBitmapBlockKiB)
	var remainingKiB int64
	for _, l := range p.o.State.Connections {
		if peer := l.Volumes[volume]; drbd.IsSyncTarget(peer.Replication) {
			remainingKiB = max(remainingKiB, min(peer.OutOfSyncKiB*blocksPerChunk, space.UnallocatedKiB))
		}
	}
	return space.FreeKiB - space.TotalKiB*reservePercent/100, 2*remainingKiB > space.FreeKiB
}

func (p *planner) mustPause(volume int) bool {
	kib, isLimited := p.roomForResync(volume)
	return isLimited && kib <= 0
}

// ownsPause reports whether a resync is to be paused, or has been paused by the satellite and not resumed yet.
func (p *planner) ownsPause(volume int) bool {
	if p.o.State == nil {
		return false
	}
	isPaused := false
	for _, l := range p.o.State.Connections {
		isPaused = isPaused || l.Volumes[volume].isPausedLocally()
	}
	return p.mustPause(volume) || (isPaused && bytes.Contains(p.o.File, pauseRecord(volume)))
}

func (d PeerDevice) hasPauseFlag() bool { return strings.Contains(d.ResyncSuspended, "user") }

// isPausedLocally ignores diskless peers, whose flag belongs to signalLostQuorum.
func (d PeerDevice) isPausedLocally() bool { return d.hasPauseFlag() && d.Client != drbd.Yes }

// limitResyncs pauses and resumes the incoming resyncs, and requests a new scan before the space can run out.
func (p *planner) limitResyncs() error {
	for _, v := range p.w.Resource.volumes() {
		if p.ownsPause(v.Number) {
			p.setPaused(v.Number, p.mustPause(v.Number))
		} else if kib, isLimited := p.roomForResync(v.Number); isLimited {
			interval := max(time.Duration(kib/resyncKiBPerSecond)*time.Second, minSpaceInterval)
			p.out.rescanWithin(interval)
		}
	}
	return nil
}

func (p *planner) setPaused(volume int, pause bool) {
	command, why := "resume-sync", "resume the resync, because the storage pool has room again"
	if pause {
		command, why = "pause-sync", "pause the resync before it fills the storage pool"
		p.out.Warnings = append(p.out.Warnings, fmt.Sprintf("The resync of volume %d is paused, because it would "+
			"fill its thin pool. It continues when you have freed or added space.", volume))
	}
	for _, id := range slices.Sorted(maps.Keys(p.o.State.Connections)) {
		peer := p.o.State.Connections[id].Volumes[volume]
		if isSource := drbd.IsSyncTarget(peer.Replication); peer.isPausedLocally() != pause && (isSource || !pause) {
			p.addCommand(provider.EffectModify, why,
				"drbdsetup", command, p.w.Resource.FullName(), strconv.Itoa(id), strconv.Itoa(volume))
		}
	}
}
