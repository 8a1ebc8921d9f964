package drbd

// DRBD promotes a resource only if all of its volumes have data. If the addition of a volume stops halfway, because
// the controller or the Primary has failed, the blank volume would therefore block the failover of the others. So a
// node withdraws it from DRBD on its own, and keeps its storage.
//
// The node may be Primary soon afterwards, and must then not be the first to add the volume again. The resource file
// records the withdrawal until the controller has queued the node again, which omits the volume from the instruction.

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// withdrawAfter is how long a blank volume may wait for the next node.
const withdrawAfter = 30 * time.Second

// blankVolume is the progress of an addition: the most peers that have had the volume, and since when.
type blankVolume struct {
	peers int
	since time.Time
}

func withdrawalRecord(volume int) []byte {
	return fmt.Appendf(nil, "# Volume %d is withdrawn until the controller adds it again.\n", volume)
}

// withdrawBlankVolumes removes the withdrawn volumes from the desired state, and describes what the node waits for.
func (l *Layer) withdrawBlankVolumes(r *link.Resource, w *DesiredState, o *ObservedState) (waiting []string) {
	var state State
	if o.State != nil {
		state = *o.State
	}
	blank := l.trackBlankVolumes(r, state)
	for _, v := range remainingVolumes(r) {
		_, isRunning := state.Devices[v.Number]
		progress, isBlank := blank[v.Number]
		isRecorded := bytes.Contains(o.File, withdrawalRecord(v.Number))
		switch {
		case isRecorded && (!isRunning || isBlank):
			w.Withdrawn = append(w.Withdrawn, v.Number)
		case !isBlank || !state.awaitsPromotion():
			continue
		case time.Since(progress.since) >= withdrawAfter:
			w.Withdrawn = append(w.Withdrawn, v.Number)
		}
		waiting = append(waiting, fmt.Sprintf("Volume %d is waiting for the other nodes to add it.", v.Number))
	}
	isWithdrawn := func(v Volume) bool { return slices.Contains(w.Withdrawn, v.Number) }
	others := slices.DeleteFunc(slices.Clone(w.Resource.Volumes), isWithdrawn)
	if len(others) == 0 {
		// The volumes whose failover the withdrawal protected have been deleted.
		w.Withdrawn = nil
		return waiting
	}
	w.Resource.Volumes = others
	return waiting
}

// trackBlankVolumes returns the volumes that are being added and have no data on any connected node.
func (l *Layer) trackBlankVolumes(r *link.Resource, s State) map[int]blankVolume {
	l.mu.Lock()
	defer l.mu.Unlock()
	blank := map[int]blankVolume{}
	for _, v := range remainingVolumes(r) {
		peers, isBlank := s.blankPeers(v.Number)
		if !v.Adding || !isBlank {
			continue
		}
		progress, isKnown := l.blankVolumes[r.Name][v.Number]
		if !isKnown || peers > progress.peers {
			progress = blankVolume{peers, time.Now()}
		}
		blank[v.Number] = progress
	}
	l.blankVolumes[r.Name] = blank
	if len(blank) == 0 {
		delete(l.blankVolumes, r.Name)
	}
	return blank
}

// blankPeers counts the peers that have a volume. isBlank is false if the volume is missing here, or may have data.
func (s State) blankPeers(volume int) (peers int, isBlank bool) {
	for _, l := range s.Connections {
		switch peer := l.Volumes[volume]; {
		case hasNoData(peer.Disk):
			peers++
		case peer.Disk != "DUnknown":
			return 0, false
		}
	}
	return peers, hasNoData(s.Devices[volume].Disk)
}

func hasNoData(disk string) bool { return disk == drbd.DiskInconsistent || disk == drbd.DiskDiskless }

// awaitsPromotion reports whether no node is Primary, although a volume has data and quorum.
func (s State) awaitsPromotion() bool {
	if s.hasPrimary() {
		return false
	}
	for n, d := range s.Devices {
		hasData := d.Disk == drbd.DiskUpToDate || len(s.upToDatePeers(n)) > 0
		if hasData && d.Quorum != drbd.No {
			return true
		}
	}
	return false
}
