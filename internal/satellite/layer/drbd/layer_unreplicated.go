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
	// resynced holds the peers that have been Inconsistent since their last check.
	resynced map[markedVolume]bool
	// promoted holds the resources that have been Primary. They may be demoted before a resync ends.
	promoted map[string]bool
}

func newResyncEnds() resyncEnds {
	return resyncEnds{unchecked: map[markedVolume]bool{}, reported: map[markedVolume]string{},
		resynced: map[markedVolume]bool{}, promoted: map[string]bool{}}
}

func (r resyncEnds) observe(e Event) {
	name := e.Fields["name"]
	if e.Object == "resource" && e.Action == "destroy" {
		delete(r.promoted, name)
		maps.DeleteFunc(r.resynced, func(at markedVolume, _ bool) bool { return at.resource == name })
	}
	if e.Object == "resource" && e.Fields["role"] == drbd.RolePrimary {
		r.promoted[name] = true
	}
	peer, peerErr := strconv.Atoi(e.Fields["peer-node-id"])
	volume, volumeErr := strconv.Atoi(e.Fields["volume"])
	if peerErr != nil || volumeErr != nil {
		return
	}
	at := markedVolume{name, peerVolume{peer, volume}}
	switch e.Fields["peer-disk"] {
	case drbd.DiskInconsistent:
		r.resynced[at] = true
	case drbd.DiskUpToDate:
		r.unchecked[at] = true
	}
}

// takeResyncEnds returns the unchecked peers of diskless Primaries, and forgets all unchecked peers.
func (l *Layer) takeResyncEnds(states map[string]State) []markedVolume {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer clear(l.resyncEnds.unchecked)
	return slices.DeleteFunc(slices.Collect(maps.Keys(l.resyncEnds.unchecked)), func(at markedVolume) bool {
		s := states[at.resource]
		hasWritten := s.Role == drbd.RolePrimary || l.resyncEnds.promoted[at.resource]
		return !hasWritten || s.Devices[at.volume].Disk != drbd.DiskDiskless
	})
}

// findUnreplicatedResyncs records the peers that got no writes during their resync. If the kernel log cannot be read,
// every resync is suspect, and the next scan tries again for the other peers.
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
		wasResynced := l.resyncEnds.resynced[at]
		delete(l.resyncEnds.resynced, at)
		if err != nil && wasResynced {
			l.addLostMarks(at)
			continue
		}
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
