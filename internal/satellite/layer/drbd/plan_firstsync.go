package drbd

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// detachExposedSyncs detaches the disks whose first sync a reconnect could shorten, so that the next plan can take
// their UUID away. A Primary is left out, because its suspended requests could block the detach.
func (p *planner) detachExposedSyncs() error {
	for _, v := range p.w.Resource.volumes() {
		if !slices.Contains(p.o.ExposedFirstSyncs, v.Number) || !p.isAttached(v.Number) {
			continue
		}
		if p.o.State.hasLostAllSources(v.Number) && p.o.State.Role != drbd.RolePrimary {
			p.addCommand(provider.EffectModify,
				fmt.Sprintf("detach the disk of volume %d, whose first sync has lost its sources", v.Number),
				"drbdsetup", "detach", strconv.Itoa(v.Minor))
			p.stop = true
		}
	}
	return nil
}

// detachShortenedSyncs detaches the disks whose first sync was shortened, because DRBD can invalidate neither a Primary
// nor the target of a running resync. The next plan continues with restartFirstSync.
func (p *planner) detachShortenedSyncs() error {
	for _, v := range p.w.Resource.volumes() {
		if !slices.Contains(p.o.ShortenedFirstSyncs, v.Number) || !p.isAttached(v.Number) {
			continue
		}
		if len(p.o.peersWithData(v.Number)) == 0 {
			p.reportUnapplied(fmt.Sprintf("The first sync of volume %d was incomplete, and is repeated when an "+
				"up-to-date peer is connected. Do not use the volume until then.", v.Number))
			continue
		}
		p.addCommand(provider.EffectModify,
			fmt.Sprintf("detach the disk of volume %d, whose first sync a reconnect has shortened", v.Number),
			"drbdsetup", "detach", strconv.Itoa(v.Minor))
		p.stop = true
	}
	return nil
}

// restartFirstSync makes a detached disk receive all data if its first sync was shortened or interrupted. Invalidating
// it is not enough while it has the UUID that it took from its source, because DRBD may clear its bitmap again.
func (p *planner) restartFirstSync(v Volume, m Metadata) {
	isShortened := slices.Contains(p.o.ShortenedFirstSyncs, v.Number)
	if isShortened {
		p.addCommand(provider.EffectModify,
			fmt.Sprintf("repeat the first sync of volume %d, which a reconnect has shortened", v.Number),
			p.metaCommand(v, "invalidate")...)
	}
	if len(m.History) == 0 && (isShortened || m.isInFullFirstSync()) {
		gi := drbd.SetGI{NodeID: p.localNode().NodeID, Arg: drbd.JustCreated.String()}
		p.addCommand(provider.EffectModify, fmt.Sprintf("restart the first sync of volume %d", v.Number),
			p.setGICommand(v, gi)...)
	}
}

// isInFullFirstSync is awaitsFullSync for the metadata of a disk whose sync has begun.
func (m Metadata) isInFullFirstSync() bool {
	current := m.Current.WithoutRoleBit()
	isUnusedGeneration := func(id int) bool { return m.Bitmap[id] != 0 && m.Bitmap[id].WithoutRoleBit() != current }
	return m.Inconsistent && current != drbd.JustCreated && slices.ContainsFunc(m.Slots, isUnusedGeneration)
}
