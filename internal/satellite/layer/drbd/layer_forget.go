package drbd

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// forgetRequests holds, by resource and node ID, the number of the last request for which forget-peer was planned.
type forgetRequests map[string]map[int]int64

// peersToForget returns the node IDs for which "drbdsetup forget-peer" should run now. The kernel may know a
// peer that the on-disk metadata does not list yet, so each new request is carried out regardless of the
// metadata. After that, a peer is forgotten again whenever it reappears in the metadata.
func (l *Layer) peersToForget(r *link.Resource, o *ObservedState, probed *probeResult, kernel drbd.Version) []int {
	if o.State == nil || !allDisksAttached(r, *o.State) {
		return nil // The peers are forgotten later, once all disks are attached.
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []int
	for _, id := range slices.Sorted(maps.Keys(r.DRBD.Forget)) {
		newRequest := l.forgetRequests[r.Name][id] != r.DRBD.Forget[id]
		// DRBD counts a removed diskless peer toward quorum until it is forgotten.
		mayHaveVote := newRequest || probed.knownPeers[id]
		if probed.peersWithSlot[id] || (kernel.CanForgetDisklessPeers() && mayHaveVote) {
			out = append(out, id)
		}
	}
	return out
}

// recordForgetRequests records that the forget requests for the given peers are being carried out.
func (l *Layer) recordForgetRequests(r *link.Resource, peers []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	recorded := maps.Clone(l.forgetRequests[r.Name])
	maps.DeleteFunc(recorded, func(id int, _ int64) bool { return r.DRBD.Forget[id] == 0 })
	for _, id := range peers {
		if recorded == nil {
			recorded = map[int]int64{}
		}
		recorded[id] = r.DRBD.Forget[id]
	}
	if len(recorded) == 0 {
		delete(l.forgetRequests, r.Name)
		return
	}
	if l.forgetRequests == nil {
		l.forgetRequests = forgetRequests{}
	}
	l.forgetRequests[r.Name] = recorded
}

// completedForgetRequests returns the forget requests once all of them have been carried out, and nil before
// that.
func completedForgetRequests(r *link.Resource, o *ObservedState, desired *DesiredState) map[int]int64 {
	if len(desired.Forget) > 0 || o.State == nil || !allDisksAttached(r, *o.State) {
		return nil
	}
	return r.DRBD.Forget
}

// allDisksAttached reports whether the disks of all volumes are attached, so that DRBD can update their
// metadata.
func allDisksAttached(r *link.Resource, s State) bool {
	return !slices.ContainsFunc(remainingVolumes(r), func(v link.DRBDVolume) bool {
		d, exists := s.Devices[v.Number]
		return !exists || d.Disk == drbd.DiskDiskless
	})
}
