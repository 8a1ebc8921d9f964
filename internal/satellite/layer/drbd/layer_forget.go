package drbd

import (
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// forgets has by resource and node id the last order to forget a peer that was planned.
type forgets map[string]map[int]int64

// toForget are the peers that the kernel is to forget now. What the metadata says may be older
// than what the kernel has heard of a peer since, so that each order is carried out
// without asking. Afterwards a peer is forgotten whenever it is found again.
func (l *Layer) toForget(r *link.Resource, o *Observed, found *probed, kernel drbd.Version) []int {
	if o.State == nil || !attachedAll(r, *o.State) {
		return nil // what is on a disk that is not attached is forgotten when it is
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []int
	for _, id := range slices.Sorted(maps.Keys(r.DRBD.Forget)) {
		unasked := l.forgets[r.Name][id] != r.DRBD.Forget[id]
		if found.slots[id] || kernel.ForgetsVoters() && (unasked || found.met[id]) {
			out = append(out, id)
		}
	}
	return out
}

// noteForgets remembers the orders that are being carried out for some peers.
func (l *Layer) noteForgets(r *link.Resource, peers []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	noted := maps.Clone(l.forgets[r.Name])
	maps.DeleteFunc(noted, func(id int, _ int64) bool { return r.DRBD.Forget[id] == 0 })
	for _, id := range peers {
		if noted == nil {
			noted = map[int]int64{}
		}
		noted[id] = r.DRBD.Forget[id]
	}
	if len(noted) == 0 {
		delete(l.forgets, r.Name)
		return
	}
	if l.forgets == nil {
		l.forgets = forgets{}
	}
	l.forgets[r.Name] = noted
}

// forgotten are the orders that are carried out, once nothing is left to be done for any.
func forgotten(r *link.Resource, o *Observed, w *Wanted) map[int]int64 {
	if len(w.Forget) > 0 || o.State == nil || !attachedAll(r, *o.State) {
		return nil
	}
	return r.DRBD.Forget
}

// attachedAll tells whether DRBD uses the disks of all volumes, so that it can write to their
// metadata.
func attachedAll(r *link.Resource, s State) bool {
	return !slices.ContainsFunc(staying(r), func(v link.DRBDVolume) bool {
		d, there := s.Devices[v.Number]
		return !there || d.Disk == drbd.DiskDiskless
	})
}
