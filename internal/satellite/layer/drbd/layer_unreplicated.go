package drbd

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// The satellite turns drbd.ResyncWithoutReplication off, but a connection keeps the value with which it was made, for
// example by LINSTOR or by hand. A resync can then miss writes of a diskless Primary. Only the kernel log shows that
// the Primary has stopped replicating. The controller has such a peer compared.

// resyncEnds tracks the peers that have become UpToDate.
type resyncEnds struct {
	// unchecked holds the peers for which the kernel log has not been read since.
	unchecked map[markedVolume]bool
	// reported holds the last log line that has been reported for a peer.
	reported map[markedVolume]string
}

// observe records the peer of an event if it is UpToDate.
func (r resyncEnds) observe(e Event) {
	peer, peerErr := strconv.Atoi(e.Fields["peer-node-id"])
	volume, volumeErr := strconv.Atoi(e.Fields["volume"])
	if peerErr == nil && volumeErr == nil && e.Fields["peer-disk"] == drbd.DiskUpToDate {
		r.unchecked[markedVolume{e.Fields["name"], peerVolume{peer, volume}}] = true
	}
}

// takeResyncEnds returns the unchecked peers of diskless Primaries, and forgets all unchecked peers.
func (l *Layer) takeResyncEnds(states map[string]State) []markedVolume {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer clear(l.resyncEnds.unchecked)
	return slices.DeleteFunc(slices.Collect(maps.Keys(l.resyncEnds.unchecked)), func(at markedVolume) bool {
		s := states[at.resource]
		return s.Role != drbd.RolePrimary || s.Devices[at.volume].Disk != drbd.DiskDiskless
	})
}

// findUnreplicatedResyncs records the peers that got no writes during their resync. If the kernel log cannot be read,
// the next scan tries again.
func (l *Layer) findUnreplicatedResyncs(ctx context.Context, h hostio.Host, states map[string]State) {
	peers := l.takeResyncEnds(states)
	if len(peers) == 0 {
		return
	}
	log, err := kernelLog(ctx, h)
	lines := unreplicatedResyncs(log)
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, at := range peers {
		if err != nil {
			l.resyncEnds.unchecked[at] = true
			continue
		}
		s := states[at.resource]
		prefix := logPrefix(&s, at.peerVolume)
		i := slices.IndexFunc(lines, func(line string) bool { return strings.Contains(line, prefix) })
		if i >= 0 && lines[i] != l.resyncEnds.reported[at] {
			l.resyncEnds.reported[at] = strings.Clone(lines[i])
			l.addLostMarks(at)
		}
	}
}

// unreplicatedResyncs returns the log lines about resyncs that have disabled replication, newest first.
func unreplicatedResyncs(log string) (lines []string) {
	for line := range strings.Lines(log) {
		if strings.Contains(line, " replication( yes -> no )") {
			lines = append(lines, line)
		}
	}
	slices.Reverse(lines)
	return lines
}
