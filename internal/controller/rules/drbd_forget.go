package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// forgetPeers has all nodes with a disk give up what DRBD's metadata notes of replicas that
// are gone for good.
func forgetPeers(tx *model.Tx, d *model.Definition) {
	former := slices.Clone(d.DRBD.Former)
	for _, f := range newlyFormer(tx, d.Name) {
		former = append(slices.DeleteFunc(former, func(o model.FormerPeer) bool { return o.NodeID == f.NodeID }), f)
	}
	if former = advanceFormer(tx, d.Name, former); slices.Equal(former, d.DRBD.Former) {
		return
	}
	next := *d
	next.DRBD.Former = former
	tx.PutDefinition(&next)
}

// newlyFormer are the replicas that their peers do without from this change on. A disk that is away
// counts until it is gone: its node may have quorum with it.
func newlyFormer(tx *model.Tx, definition string) []model.FormerPeer {
	var out []model.FormerPeer
	for old := range tx.Base().Resources.Under(definition) {
		if old.DRBD == nil || left(old) {
			continue
		}
		now, ok := tx.Resources.Get(old.Definition, old.Node)
		if !ok || now.UUID != old.UUID || left(now) {
			out = append(out, model.FormerPeer{NodeID: old.DRBD.NodeID, Order: tx.Now.UnixNano(), Disk: replica.HasMetadata(old) || old.Removals > 0})
		}
	}
	return out
}

// left tells whether peers do without a replica that is to be deleted and never had a disk, although
// its satellite has yet to say that it is gone.
func left(r *model.Resource) bool {
	return r.Deleting != nil && membership.Out(r) && !replica.HasMetadata(r)
}

// advanceFormer goes on with the former peers that all nodes have forgotten: the nodes run forget-peer
// once more, and then it is done.
func advanceFormer(tx *model.Tx, definition string, former []model.FormerPeer) []model.FormerPeer {
	if len(former) == 0 {
		return nil
	}
	var keepers []*model.Resource
	members := map[int]bool{}
	for _, r := range replicas(tx, definition) {
		if r.DRBD != nil && !left(r) {
			members[r.DRBD.NodeID] = true
		}
		if desired.HasMetadata(r) {
			keepers = append(keepers, r)
		}
	}
	var out []model.FormerPeer
	for _, f := range former {
		switch {
		case len(keepers) == 0 || members[f.NodeID]: // the latter where its deletion was taken back
			continue
		case slices.ContainsFunc(keepers, func(r *model.Resource) bool { return !hasForgotten(tx, r, f) }):
		case f.Again:
			continue
		default:
			f.Again, f.Order = true, max(tx.Now.UnixNano(), f.Order+1)
		}
		out = append(out, f)
	}
	return out
}

func hasForgotten(tx *model.Tx, r *model.Resource, f model.FormerPeer) bool {
	st, ok := tx.ResourceStatus.Get(r.Definition, r.Node)
	return ok && st.DRBD != nil && st.DRBD.Forgotten[f.NodeID] == f.Order
}
