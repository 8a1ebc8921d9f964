package drbd

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// deferDeletion returns an output that keeps a replica that is due for deletion, and reports the reason.
func deferDeletion(v reportBuilder, reason string) layer.Output {
	rep := v.report(Outcome{})
	rep.DiskKept = true
	return layer.Output{Waiting: []string{reason}, Released: map[int]bool{}, InUse: inUse(*v.o), DRBD: rep}
}

// deletionBlocker returns the reason why a replica must not be deleted yet, or "" if it may be. Deletion
// waits while the local disk is UpToDate and no remaining replica is known to be UpToDate. Other replicas had
// the data when the deletion was decided, but later writes may exist only on this node. A StandAlone
// connection does not block the deletion: the data has diverged or will never be compared, so by deleting
// this replica the user has chosen which data to keep.
func (o ObservedState) deletionBlocker(r *link.Resource) string {
	if o.State == nil || r.DRBD == nil {
		return ""
	}
	for _, number := range slices.Sorted(maps.Keys(r.DRBD.RemainingPeers)) {
		if o.State.Devices[number].Disk == drbd.DiskUpToDate &&
			o.peersAwaitData(r.DRBD.RemainingPeers[number], number) {
			return fmt.Sprintf("The deletion is waiting for another replica to have the data of volume %d: "+
				"no remaining replica is connected and UpToDate. Bring the node of a remaining replica back online, "+
				"or activate the replica. Deleting the remaining replicas as well discards the data.", number)
		}
	}
	return ""
}

// peersWithData returns the node IDs of the connected peers that can take the place of the local disk of a volume.
func (o ObservedState) peersWithData(volume int) []int {
	return slices.DeleteFunc(o.State.upToDatePeers(volume), func(id int) bool {
		return slices.Contains(o.UnreliablePeers, id)
	})
}

// peersAwaitData reports whether none of the given peers has the data of a volume, but at least one of them
// may still receive it.
func (o ObservedState) peersAwaitData(peers []int, volume int) bool {
	upToDate, mayReceive := o.peersWithData(volume), false
	for _, id := range peers {
		if slices.Contains(upToDate, id) {
			return false
		}
		if l, exists := o.State.Connections[id]; exists {
			mayReceive = mayReceive || l.Connection != drbd.StandAlone
		} else {
			mayReceive = mayReceive || o.wasConfiguredPeer(id)
		}
	}
	return mayReceive
}

// wasConfiguredPeer reports whether a peer that has no connection in the kernel is part of the last applied
// configuration. This happens if "drbdsetup down" fails halfway: it has removed some connections, and then
// another peer rejects the disconnect.
func (o ObservedState) wasConfiguredPeer(id int) bool {
	return IsManaged(o.LastApplied) && bytes.Contains(o.LastApplied, fmt.Appendf(nil, "\n        node-id %d;\n", id))
}
