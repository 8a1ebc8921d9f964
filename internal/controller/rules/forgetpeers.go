package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/desired"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// forgetPeers makes all diskful nodes remove permanently deleted replicas from their DRBD metadata.
func forgetPeers(tx *model.Tx, d *model.Definition) {
	former := slices.Clone(d.DRBD.FormerPeers)
	for _, f := range newFormerPeers(tx, d.Name) {
		former = append(slices.DeleteFunc(former, func(o model.FormerPeer) bool { return o.NodeID == f.NodeID }), f)
	}
	if former = advanceFormerPeers(tx, d.Name, former); slices.Equal(former, d.DRBD.FormerPeers) {
		return
	}
	next := *d
	next.DRBD.FormerPeers = former
	tx.PutDefinition(&next)
}

// newFormerPeers returns the replicas that stop being peers with this transaction. An unreachable diskful
// replica remains a peer until it has been removed from the database, because its node may still be running
// and may have quorum.
func newFormerPeers(tx *model.Tx, definition string) []model.FormerPeer {
	var out []model.FormerPeer
	for old := range tx.Base().Resources.Under(definition) {
		if old.DRBD == nil || isExcludedDiskless(old) {
			continue
		}
		current, ok := tx.Resources.Get(old.Definition, old.Node)
		if !ok || current.UUID != old.UUID || isExcludedDiskless(current) {
			out = append(out, model.FormerPeer{
				NodeID:   old.DRBD.NodeID,
				Sequence: tx.Now.UnixNano(),
				HadDisk:  replica.NeedsMetadata(old) || old.DiskRemovalCount > 0,
			})
		}
	}
	return out
}

// isExcludedDiskless reports whether r is a deleted or inactive replica without DRBD metadata that its peers have
// excluded. Until they forget it, its missing vote cancels that of the tiebreaker that replaces it.
func isExcludedDiskless(r *model.Resource) bool {
	isGone := r.Deleting != nil || r.Inactive
	return isGone && membership.IsExcluded(r) && !replica.NeedsMetadata(r)
}

// advanceFormerPeers returns the former peers that some node still has to forget. Once all nodes have
// forgotten a peer, they run forget-peer a second time, because the last node may have passed the peer on to
// the others again. After the second pass, the entry is dropped.
func advanceFormerPeers(tx *model.Tx, definition string, former []model.FormerPeer) []model.FormerPeer {
	if len(former) == 0 {
		return nil
	}
	var withMetadata []*model.Resource
	members := map[int]bool{}
	for _, r := range replicas(tx, definition) {
		if r.DRBD != nil && !isExcludedDiskless(r) {
			members[r.DRBD.NodeID] = true
		}
		if desired.HasMetadataOnNode(r) || (r.Stopping && r.DRBD != nil && replica.NeedsMetadata(r)) { // it may be kept
			withMetadata = append(withMetadata, r)
		}
	}
	var out []model.FormerPeer
	for _, f := range former {
		switch {
		case len(withMetadata) == 0 || members[f.NodeID]: // a member again if it was undeleted or activated
			continue
		case slices.ContainsFunc(withMetadata, func(r *model.Resource) bool { return !hasForgotten(tx, r, f) }):
			// Kept until all have forgotten it.
		case f.SecondPass:
			continue
		default:
			f.SecondPass, f.Sequence = true, max(tx.Now.UnixNano(), f.Sequence+1)
		}
		out = append(out, f)
	}
	return out
}

func hasForgotten(tx *model.Tx, r *model.Resource, f model.FormerPeer) bool {
	st, ok := tx.ResourceStatus.Get(r.Definition, r.Node)
	return ok && st.DRBD != nil && st.DRBD.Forgotten[f.NodeID] == f.Sequence
}
