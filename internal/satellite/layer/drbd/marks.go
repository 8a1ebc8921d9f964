package drbd

// Two connected, UpToDate replicas can have blocks marked out of sync for two reasons: an online verification
// found different data, or a resync left stale marks on identical data. A resync clears both kinds of marks,
// but it overwrites one side. The satellite therefore verifies the pair first, and resyncs only if the
// verification proves that the data is identical. Real differences are reported and left for the user to
// resolve.

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

const (
	// marksGrace is how long marks may exist before they are verified. The end of a resync can leave some
	// marks briefly.
	marksGrace = 20 * time.Second
	// marksStagger is an additional delay for the node with the higher node ID. It is longer than the poll
	// interval, so that only one of the two nodes starts a verification.
	marksStagger = 70 * time.Second
	// marksRetry is the delay after a command that had no effect.
	marksRetry = 5 * time.Minute
	// reverifyDelay is the delay after an inconclusive verification. It is long because a verification reads
	// the entire volume.
	reverifyDelay = 6 * time.Hour
)

// peerVolume identifies a volume of a peer by node ID and volume number.
type peerVolume struct{ peer, volume int }

// isEstablished reports whether a peer receives all writes and no resync is running.
func isEstablished(p PeerDevice) bool {
	return slices.Contains([]string{drbd.Established, drbd.VerifyS, drbd.VerifyT}, p.Replication)
}

// markedVolumes returns the volumes with out-of-sync blocks that no resync is going to clear.
func markedVolumes(s *State) []peerVolume {
	var out []peerVolume
	for id, l := range s.Connections {
		for n, p := range l.Volumes {
			upToDate := p.Disk == drbd.DiskUpToDate && s.Devices[n].Disk == drbd.DiskUpToDate
			replicating := l.Connection == drbd.Connected && isEstablished(p)
			if replicating && upToDate && p.OutOfSyncKiB > 0 {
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

// marksHistory records the satellite's actions on the marks of one volume and peer.
type marksHistory struct {
	// idleSince is when the marks were first seen, or a verification was last seen running.
	idleSince time.Time
	// verifiedAt and clearedAt are the times when the verify and clear commands were last issued.
	verifiedAt, clearedAt time.Time
	// logStartAtVerify is the value that verifyLog.start had when the verify command was issued.
	logStartAtVerify string
	// verifyStarted reports that the verification has started.
	verifyStarted bool
}

// observe updates the history with the current state.
func (h *marksHistory) observe(log verifyLog, verifying bool, now time.Time) {
	if h.idleSince.IsZero() || verifying {
		h.idleSince = now
	}
	started := verifying || log.start != h.logStartAtVerify
	h.verifyStarted = h.verifyStarted || (!h.verifiedAt.IsZero() && started)
}

// isProvenEqual reports whether a verification started by the satellite found no differences. A verification
// started by a user does not count, because the log does not show whether it stopped before the end of the
// volume.
func (h *marksHistory) isProvenEqual(log verifyLog) bool {
	isNext := log.previousStart == h.logStartAtVerify || log.previousStart == ""
	startedBySatellite := !h.verifiedAt.IsZero() && log.start != h.logStartAtVerify && isNext
	return log.equal && startedBySatellite
}

// decide returns the state of the marks and the next action. The state is empty during the grace period.
func (h *marksHistory) decide(log verifyLog, verifying bool, grace time.Duration,
	now time.Time) (link.MarkState, marksAction) {
	delay := marksRetry
	if h.verifyStarted {
		delay = reverifyDelay
	}
	switch {
	case log.differs:
		return link.MarksDiffer, marksWait
	case verifying:
		return link.MarksVerifying, marksWait
	case h.isProvenEqual(log) && now.Sub(h.clearedAt) >= marksRetry:
		return link.MarksVerifying, marksClear
	case now.Sub(h.verifiedAt) < delay:
		return link.MarksUnresolved, marksWait
	case now.Sub(h.idleSince) < grace:
		return "", marksWait
	}
	return link.MarksVerifying, marksVerify
}

// record notes that the command for an action has been issued.
func (h *marksHistory) record(action marksAction, log verifyLog, now time.Time) {
	switch action {
	case marksVerify:
		h.verifiedAt, h.logStartAtVerify, h.verifyStarted = now, log.start, false
	case marksClear:
		h.clearedAt = now
	case marksWait:
	}
}
