package scrub

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// followInitialSync has a new disk compared if its sync was interrupted, and then ended without its first source.
//
// The disk adopts a data generation from that source. Another source may know the generation from an absent node, and
// then sends only what that node is missing (drbd_receiver.c, RULE_BITMAP_SELF_OTHER). A first source that is connected
// reveals this through out-of-sync marks; see replica.Doubt.
func followInitialSync(tx *model.Tx, d *model.Definition, r *model.Resource) {
	if r.DRBD == nil {
		return
	}
	sync := r.DRBD.InitialSync
	switch {
	case r.Deleting != nil || !replica.NeedsMetadata(r):
		sync = model.InitialSync{}
	case !sync.IsPending:
		sync.IsPending = awaitsDataOfSeveral(tx.World, r)
	case replica.WasUpToDate(tx.World, r):
		if sync.WasInterrupted && !replica.IsConnected(tx.World, d.Name, r.Node, sync.Source) {
			markUnverified(tx, d.Name, r.Node)
		}
		sync = model.InitialSync{}
	case sync.Source == "":
		sync.Source = syncSource(tx.World, r, func(state string) bool { return state == drbd.SyncTarget })
	case syncSource(tx.World, r, drbd.IsSyncTarget) == "":
		sync.WasInterrupted = true
	}
	if sync != r.DRBD.InitialSync {
		next, settings := *r, *r.DRBD
		settings.InitialSync = sync
		next.DRBD = &settings
		tx.PutResource(&next)
	}
}

// awaitsDataOfSeveral reports whether r is getting an empty disk that more than one peer could fill.
func awaitsDataOfSeveral(w *model.World, r *model.Resource) bool {
	isEmpty := func(v model.Volume) bool { return !v.Created && v.HotAdd == "" && v.Start == string(drbd.StartFull) }
	if !slices.ContainsFunc(r.Volumes, isEmpty) || replica.WasUpToDate(w, r) {
		return false
	}
	peers := 0
	for o := range w.Resources.Under(r.Definition) {
		if o.Node != r.Node && replica.NeedsMetadata(o) {
			peers++
		}
	}
	return peers > 1
}

// syncSource returns a peer for which r currently reports a matching replication state, or "".
func syncSource(w *model.World, r *model.Resource, matches func(state string) bool) string {
	st, ok := w.ResourceStatus.Get(r.Definition, r.Node)
	if !ok || st.DRBD == nil || !w.Online(r.Node) {
		return ""
	}
	for _, l := range st.DRBD.Links {
		for _, v := range l.Volumes {
			if matches(v.Replication) {
				return l.Peer
			}
		}
	}
	return ""
}
