package drbd

// When a device has grown while it was detached, "drbdmeta check-resize" moves the internal metadata to its end. It
// looks for the old bitmap with the size of the new one, so every mark ends up at another block and slot (drbd-utils
// 9.22 to 9.34, v08_move_internal_md_after_resize). A resync would then miss the blocks that differ.

import (
	"fmt"
	"path/filepath"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// moveOfflineMetadata first writes a record, because nothing in the metadata shows later that it was moved.
func (p *planner) moveOfflineMetadata(v Volume, m Metadata) {
	if !m.NeedsMove {
		return
	}
	if !m.IsFresh() {
		p.out.Steps = append(p.out.Steps, provider.Step{
			Write:  &hostio.File{Path: p.w.moveRecordPath(v.Number), Mode: 0o600},
			Effect: provider.EffectModify, RecordOnly: true,
			Why: fmt.Sprintf("record that the bitmaps of volume %d are being moved", v.Number),
		})
	}
	p.addCommand(provider.EffectModify,
		fmt.Sprintf("move the metadata of volume %d to the end of its enlarged device", v.Number),
		p.metaCommand(v, "check-resize")...)
}

// replaceMisplacedMarks marks all blocks toward the peers that had marks before the move. After a crash, those may have
// been any peers.
func (p *planner) replaceMisplacedMarks(v Volume, m Metadata) {
	peers := m.Marked
	if !m.NeedsMove {
		if !p.o.MoveRecords[v.Number] {
			return
		}
		peers = m.Slots
	}
	for _, id := range peers {
		p.addCommand(provider.EffectModify,
			fmt.Sprintf("mark all blocks of volume %d toward node ID %d, whose bitmap was moved", v.Number, id),
			p.setGICommand(v, drbd.FullSyncGI(id))...)
	}
	p.out.Steps = append(p.out.Steps, provider.Step{
		Remove: p.w.moveRecordPath(v.Number), Effect: provider.EffectModify, RecordOnly: true,
		Why: fmt.Sprintf("remove the record of the moved bitmaps of volume %d", v.Number),
	})
}

// moveRecordPath names a file that outlives a deactivation. If the volume is deleted in just that moment, the next one
// with its name may get an unnecessary resync.
func (w *DesiredState) moveRecordPath(volume int) string {
	return filepath.Join(w.Dir, ".backup", fmt.Sprintf("%s.%d.moved", w.Resource.FullName(), volume))
}
