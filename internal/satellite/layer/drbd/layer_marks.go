package drbd

import (
	"context"
	"maps"
	"slices"
	"strconv"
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

// planOutOfSyncMarks classifies the out-of-sync marks of a resource, which are the bits that are set in DRBD's bitmap.
// It adds steps to verify or clear them only if the plan has nothing else to do.
func (l *Layer) planOutOfSyncMarks(w *DesiredState, s *State, logs map[peerVolume]verifyLog, out *Outcome) {
	if s == nil || w.Preview {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.scrubRuns, s.Name)
	now := time.Now()
	idle := len(out.Steps) == 0 && len(out.Waiting) == 0 && !s.Suspended.Any()
	out.Marks = map[peerVolume]link.MarkState{}
	for _, at := range markedVolumes(s) {
		log, readable := logs[at]
		if !readable {
			out.Marks[at] = link.MarksUnresolved
			continue
		}
		h := l.marksHistory(s.Name, at)
		verifying := s.Connections[at.peer].Volumes[at.volume].Replication != drbd.Established
		grace := marksGrace
		if s.NodeID > at.peer {
			grace += marksStagger
		}
		h.observe(log, verifying, now)
		state, action := h.decide(log, verifying, grace, now)
		if action == marksClear && !mayResync(w, s, at) {
			state, action = link.MarksUnresolved, marksWait
		}
		out.Marks[at] = state
		if idle && action != marksWait {
			h.record(action, log, now)
			out.Steps = append(out.Steps, marksStep(s, at, action))
		}
	}
}

// marksHistory returns the history for a volume and peer, creating it if necessary. The caller must hold mu.
func (l *Layer) marksHistory(resource string, at peerVolume) *marksHistory {
	key := markedVolume{resource, at}
	if l.marksHistories == nil {
		l.marksHistories = map[markedVolume]*marksHistory{}
	}
	if l.marksHistories[key] == nil {
		l.marksHistories[key] = &marksHistory{}
	}
	return l.marksHistories[key]
}

type markedVolume struct {
	resource string
	peerVolume
}

// forgetMarks drops the history of marks that were cleared or whose connection was lost.
func (l *Layer) forgetMarks(states map[string]State) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.marksHistories, func(key markedVolume, _ *marksHistory) bool {
		c := states[key.resource].Connections[key.peer]
		return c.Connection != drbd.Connected || c.Volumes[key.volume].OutOfSyncKiB == 0
	})
}

// mayResync reports whether one of the two replicas can be Inconsistent briefly without affecting
// applications.
func mayResync(w *DesiredState, s *State, at peerVolume) bool {
	bothPrimary := s.Role == drbd.RolePrimary && s.Connections[at.peer].PeerRole == drbd.RolePrimary
	return !bothPrimary && !slices.ContainsFunc(w.Resource.Options, func(o Option) bool {
		return o.Name == "quorum-minimum-redundancy" && o.Value != "off"
	})
}

// marksStep returns the step that performs an action. If DRBD rejects it, the marks remain and are reported as
// unresolved.
func marksStep(s *State, at peerVolume, action marksAction) provider.Step {
	peer, id, volume := s.Connections[at.peer], strconv.Itoa(at.peer), strconv.Itoa(at.volume)
	why := "clear stale out-of-sync marks of volume " + volume + ", which was verified to match the replica on " +
		peer.Name
	cmd := hostio.Command("drbdsetup", "invalidate-remote", s.Name, id, volume, "--reset-bitmap=no")
	switch {
	case action == marksVerify:
		why = "verify volume " + volume + " against " + peer.Name + ": blocks are marked out of sync"
		cmd = hostio.Command("drbdsetup", "verify", s.Name, id, volume, "--start=0")
	case peer.PeerRole == drbd.RolePrimary:
		cmd = resyncMarksCommand(s, at)
	}
	return refusableStep(why, cmd)
}

// resyncMarksCommand returns the command that replaces the marked local blocks with those of a peer.
func resyncMarksCommand(s *State, at peerVolume) hostio.Cmd {
	return hostio.Command("drbdsetup", "invalidate", strconv.Itoa(s.Devices[at.volume].Minor),
		"--sync-from-peer-node-id="+strconv.Itoa(at.peer), "--reset-bitmap=no")
}

// refusableStep returns a step for which the exit codes of a refusal by DRBD count as success, so that the replica
// is not reported as failed. The caller must check its effect.
func refusableStep(why string, cmd hostio.Cmd) provider.Step {
	return provider.Step{Cmd: &cmd, Why: why, Effect: provider.EffectModify, OKExitCodes: []int{10, 11, 17}}
}
