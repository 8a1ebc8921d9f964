package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// releaseLoneDisk clears model.Resource.RanAlone once the disk sees its data on another active disk.
func releaseLoneDisk(tx *model.Tx, d *model.Definition) {
	lone := replica.LoneDisk(tx.World, d.Name)
	if lone == nil || lone.Inactive || !tx.Online(lone.Node) {
		return
	}
	st, isCurrent := replica.CurrentStatus(tx.World, lone)
	if !isCurrent || st.DRBD == nil {
		return
	}
	for _, l := range st.DRBD.Links {
		peer, exists := tx.Resources.Get(d.Name, l.Peer)
		isBehind := func(v model.Volume) bool { return replica.PeerVolume(l, v.Number).Disk != drbd.DiskUpToDate }
		if exists && replica.HasActiveDisk(peer) && !slices.ContainsFunc(lone.Volumes, isBehind) {
			replica.SetRanAlone(tx, lone, false)
			return
		}
	}
}
