package drbd

// Two connected, UpToDate replicas can have blocks marked out of sync for two reasons: an online
// verification has found different data, or a resync has left stale marks on equal data. A resync clears
// either kind, but overwrites one side. The satellite therefore verifies the pair, and resyncs only if that
// proves the data equal. Real differences are reported and left to the user.

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

const (
	// marksGrace is how long marks may exist before they are verified; the end of a resync can leave
	// some for a moment.
	marksGrace = 20 * time.Second
	// marksStagger delays the node with the higher node id by more than a poll, so that only one node starts.
	marksStagger = 70 * time.Second
	// marksRetry is the pause after a command that had no effect.
	marksRetry = 5 * time.Minute
	// reverifyPause is the pause after an inconclusive verification, which has read the whole volume.
	reverifyPause = 6 * time.Hour
)

// peerVolume identifies a volume of a peer by node id and volume number.
type peerVolume struct{ peer, volume int }

// isEstablished reports whether a peer receives all writes and no resync is running.
func isEstablished(p PeerDevice) bool {
	return slices.Contains([]string{drbd.Established, drbd.VerifyS, drbd.VerifyT}, p.Replication)
}

// markedVolumes lists the volumes with out-of-sync blocks that no resync is going to clear.
func markedVolumes(s *State) []peerVolume {
	var out []peerVolume
	for id, l := range s.Connections {
		for n, p := range l.Volumes {
			upToDate := p.Disk == drbd.DiskUpToDate && s.Devices[n].Disk == drbd.DiskUpToDate
			if l.Connection == drbd.Connected && upToDate && isEstablished(p) && p.OutOfSyncKiB > 0 {
				out = append(out, peerVolume{id, n})
			}
		}
	}
	slices.SortFunc(out, func(a, b peerVolume) int { return cmp.Or(a.peer-b.peer, a.volume-b.volume) })
	return out
}

type marksAction int

const (
	marksWait marksAction = iota
	marksVerify
	marksClear
)

// marksHistory is what the satellite has done about the marks of one volume and peer.
type marksHistory struct {
	// idleSince is when the marks were first seen, or a verification was last seen running.
	idleSince time.Time
	// verified and cleared are when the commands were last issued.
	verified, cleared time.Time
	// startBefore is verifyLog.start at the time of verified.
	startBefore string
	// ran reports that the verification has started.
	ran bool
}

// observe updates the history with the present state.
func (h *marksHistory) observe(log verifyLog, verifying bool, now time.Time) {
	if h.idleSince.IsZero() || verifying {
		h.idleSince = now
	}
	h.ran = h.ran || !h.verified.IsZero() && (verifying || log.start != h.startBefore)
}

// provenEqual reports whether the satellite's own verification has found no difference. That of a user does
// not count: the log does not show whether it stopped before the end of the volume.
func (h *marksHistory) provenEqual(log verifyLog) bool {
	isNext := log.previousStart == h.startBefore || log.previousStart == ""
	return log.equal && !h.verified.IsZero() && log.start != h.startBefore && isNext
}

// decide returns the state of the marks and the next action. The state is empty during the grace period.
func (h *marksHistory) decide(log verifyLog, verifying bool, grace time.Duration,
	now time.Time) (link.Marks, marksAction) {
	pause := marksRetry
	if h.ran {
		pause = reverifyPause
	}
	switch {
	case log.differs:
		return link.MarksDiffer, marksWait
	case verifying:
		return link.MarksVerifying, marksWait
	case h.provenEqual(log) && now.Sub(h.cleared) >= marksRetry:
		return link.MarksVerifying, marksClear
	case now.Sub(h.verified) < pause:
		return link.MarksUnresolved, marksWait
	case now.Sub(h.idleSince) < grace:
		return "", marksWait
	}
	return link.MarksVerifying, marksVerify
}

// record notes that the command of an action is issued.
func (h *marksHistory) record(action marksAction, log verifyLog, now time.Time) {
	switch action {
	case marksVerify:
		h.verified, h.startBefore, h.ran = now, log.start, false
	case marksClear:
		h.cleared = now
	case marksWait:
	}
}
