package drbd

import (
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// When the return of a peer gives a suspended Primary its quorum back, DRBD 9.3.3 may resume the writes without a new
// generation. If the connection then drops before the resync has ended, the next handshake finds equal UUIDs, clears
// the marks and makes the peer UpToDate without those writes. The controller has such a peer compared.

// quorumReturn tracks the peers of a resource that were missing while its I/O was suspended for lack of quorum. The
// value says whether the peer has connected since.
type quorumReturn map[markedVolume]bool

// recordLostQuorum starts to track the missing diskful peers of a suspended Primary.
func (l *Layer) recordLostQuorum(w *DesiredState, s *State) {
	if !s.Suspended.Quorum || s.Role != drbd.RolePrimary {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, peer := range w.Resource.peers() {
		for number, v := range s.Connections[peer.NodeID].Volumes {
			if !peer.Diskless && v.Replication == drbd.ReplicationOff {
				l.returning[markedVolume{s.Name, peerVolume{peer.NodeID, number}}] = false
			}
		}
	}
}

// observeReturn follows the tracked peers through an event. The caller must hold mu.
func (l *Layer) observeReturn(e Event) {
	for key, hasConnected := range l.returning {
		if e.Fields["name"] != key.resource {
			continue
		}
		isPeer := e.Fields["peer-node-id"] == strconv.Itoa(key.peer) && e.Fields["volume"] == strconv.Itoa(key.volume)
		switch replication := e.Fields["replication"]; {
		case e.Action == "destroy" && (isPeer || e.Object == "resource"):
			delete(l.returning, key)
		case !isPeer:
			continue
		case replication == drbd.ReplicationOff && hasConnected:
			l.addLostMarks(key)
			delete(l.returning, key)
		case e.Fields["peer-disk"] == drbd.DiskUpToDate:
			delete(l.returning, key)
		case replication != "" && replication != drbd.ReplicationOff:
			l.returning[key] = true
		}
	}
}
