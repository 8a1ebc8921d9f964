package drbd

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// readVerifyLogs reads the kernel log for the volumes of a resource that have blocks marked out of sync. It
// returns nil if there are no such volumes or if the log cannot be read. In the latter case, the marks are
// reported as unresolved.
func readVerifyLogs(ctx context.Context, h hostio.Host, s *State) map[peerVolume]verifyLog {
	marked := markedVolumes(s)
	if len(marked) == 0 {
		return nil
	}
	log, err := kernelLog(ctx, h)
	if err != nil {
		return nil
	}
	out := map[peerVolume]verifyLog{}
	for _, at := range marked {
		out[at] = parseVerifyLog(log, s, at)
	}
	return out
}

type markedVolume struct {
	resource string
	peerVolume
}

// markHistory is what has happened to the marks of one volume and peer that no resync has cleared yet.
type markHistory struct {
	since time.Time
	// lasting is set if the marks are more than the transient marks of a resync.
	lasting bool
	// disconnected is set if the connection has dropped since then.
	disconnected bool
}

// classifyMarks classifies the out-of-sync marks of a resource, which are the bits that are set in DRBD's bitmap.
func (l *Layer) classifyMarks(s *State, logs map[peerVolume]verifyLog, isScrubbed bool) map[peerVolume]link.MarkState {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := map[peerVolume]link.MarkState{}
	for _, at := range markedVolumes(s) {
		key := markedVolume{s.Name, at}
		h := l.marks[key]
		h.since = cmp.Or(h.since, time.Now())
		switch {
		case isScrubbed:
			out[at] = link.MarksVerifying
		case logs[at].differs:
			out[at] = link.MarksDiffer
		case time.Since(h.since) >= marksGrace:
			out[at] = link.MarksUnresolved
		}
		h.lasting = h.lasting || out[at] != ""
		l.marks[key] = h
	}
	return out
}

// recordStalledMarks remembers the writes that peers have missed during a stalled bitmap exchange. The reconnect
// that ends the stall makes DRBD clear their marks without a resync if the UUIDs are equal (DRBD 9.3.3).
func (l *Layer) recordStalledMarks(s *State, stalls []Stall) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, stall := range stalls {
		peer := s.Connections[stall.Peer].Volumes[stall.Volume]
		if peer.Replication == "WFBitMapS" && peer.OutOfSyncKiB > 0 && peer.Disk != drbd.DiskInconsistent {
			key := markedVolume{s.Name, peerVolume{stall.Peer, stall.Volume}}
			l.marks[key] = markHistory{since: time.Now(), lasting: true, disconnected: true}
		}
	}
}

// observeMarks updates the history of marks from an event. The caller must hold mu.
func (l *Layer) observeMarks(e Event) {
	// A peer that is Inconsistent may get its resync from a third node.
	isResynced := strings.Contains(e.Fields["replication"], "Sync") || e.Fields["peer-disk"] == drbd.DiskInconsistent
	for key, h := range l.marks {
		isPeer := e.Fields["name"] == key.resource && e.Fields["peer-node-id"] == strconv.Itoa(key.peer)
		switch {
		case !isPeer || e.Fields["volume"] != strconv.Itoa(key.volume):
			continue
		case isResynced:
			delete(l.marks, key)
		case e.Fields["replication"] == "Off":
			h.disconnected = true
			l.marks[key] = h
		}
	}
}

// findLostMarks ends the history of the marks that a scan no longer shows, and records those that a reconnect has
// cleared without a resync.
func (l *Layer) findLostMarks(states map[string]State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, h := range l.marks {
		peer := states[key.resource].Connections[key.peer].Volumes[key.volume]
		isCleared := isEstablished(peer) && peer.OutOfSyncKiB == 0
		if h.lasting && !isCleared {
			continue
		}
		if isCleared || !isEstablished(peer) {
			delete(l.marks, key)
		}
		if h.lasting && h.disconnected && peer.Disk != drbd.DiskDiskless {
			l.addLostMarks(key)
		}
	}
}

// addLostMarks records that a peer may have missed writes. The caller must hold mu.
func (l *Layer) addLostMarks(at markedVolume) {
	peers := append(slices.Clip(l.lostMarks[at.resource].PeerIDs), at.peer)
	slices.Sort(peers)
	l.lostMarks[at.resource] = link.LostMarks{ID: l.newStamp(), PeerIDs: slices.Compact(peers)}
}

// doubtOwnDisk records that the local disk may have lost writes.
func (l *Layer) doubtOwnDisk(resource string, nodeID int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addLostMarks(markedVolume{resource: resource, peerVolume: peerVolume{peer: nodeID}})
}

// reportLostMarks returns the lost marks of a resource, or nil.
func (l *Layer) reportLostMarks(resource string) *link.LostMarks {
	l.mu.Lock()
	defer l.mu.Unlock()
	if lost, ok := l.lostMarks[resource]; ok {
		return &lost
	}
	return nil
}

// mayResync reports whether one of the two replicas can be Inconsistent briefly without affecting
// applications.
func mayResync(w *DesiredState, s *State, at peerVolume) bool {
	bothPrimary := s.Role == drbd.RolePrimary && s.Connections[at.peer].PeerRole == drbd.RolePrimary
	return !bothPrimary && !slices.ContainsFunc(w.Resource.Options, func(o Option) bool {
		return o.Name == "quorum-minimum-redundancy" && o.Value != "off"
	})
}

// refusableStep returns a step for which the exit codes of a refusal by DRBD count as success, so that the replica
// is not reported as failed. The caller must check its effect.
func refusableStep(why string, cmd hostio.Cmd) provider.Step {
	return provider.Step{Cmd: &cmd, Why: why, Effect: provider.EffectModify, OKExitCodes: []int{10, 11, 17}}
}
