package drbd

import (
	"fmt"
	"slices"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// restartInterruptedResync makes a disk that was detached in the middle of a resync receive all data again.
//
// DRBD 9.3.3 counts a block as resynced without flushing it. A power cut loses what is in a write cache, and the blocks
// that a thin pool has allocated within the last second. If the resync just continued, the disk would become UpToDate
// without them. The metadata does not tell a power cut from a shutdown.
func (p *planner) restartInterruptedResync(v Volume, m Metadata) {
	mayResume := func(peer int) bool { return !slices.Contains(m.FullSync, peer) }
	hasBegun := m.Current.WithoutRoleBit() != drbd.JustCreated
	if m.Inconsistent && hasBegun && slices.ContainsFunc(m.Slots, mayResume) {
		p.addCommand(provider.EffectModify,
			fmt.Sprintf("restart the interrupted resync of volume %d, whose last blocks may be lost", v.Number),
			p.metaCommand(v, "invalidate")...)
	}
}
