package drbd

// Two connected, UpToDate replicas can have blocks marked out of sync for two reasons: an online verification
// found different data, or a resync left stale marks on identical data. A resync clears both kinds of marks,
// but it overwrites one side. Another verification could add marks, which the next reconnect resyncs in an arbitrary
// direction. The satellite therefore only reports marks, and the controller starts a scrub.

import (
	"cmp"
	"slices"
	"time"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// marksGrace is how long marks may exist before they are reported. The end of a resync can leave some briefly.
const marksGrace = 20 * time.Second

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
