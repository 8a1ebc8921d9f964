package drbd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// checkDay0Bitmap completes or withdraws a day-0 bitmap before its disk is attached.
//
// After a crash, the bitmap can miss the last writes. DRBD skips the activity log if it has last seen no Primary, and
// never logs the blocks of a resync. The metadata does not tell a crash from a shutdown; both leave it unclean.
func (p *planner) checkDay0Bitmap(v Volume, m Metadata) {
	want := p.w.Meta[v.Number]
	if want.Day0BitmapUUID == 0 || m.Current.WithoutRoleBit() == want.Day0BitmapUUID {
		return // a disk that is receiving its first sync has no bitmap to offer yet
	}
	holders := slices.DeleteFunc(slices.Sorted(maps.Keys(m.Bitmap)), func(id int) bool {
		return m.Bitmap[id].WithoutRoleBit() != want.Day0BitmapUUID
	})
	if !slices.Contains(holders, drbd.Day0NodeID) {
		p.out.LostDay0Bitmaps = append(p.out.LostDay0Bitmaps, v.Number)
		return
	}
	withdrawal := p.day0WithdrawalSteps(v, m, holders)
	blocks := p.o.Lower[v.Number].Blocks
	canComplete := want.HasDay0Bitmap && blocks != nil && v.MetaPath == ""
	switch {
	case p.hasUnusableDay0Bitmap(v.Number, m) || (m.Unclean && !canComplete):
		p.out.LostDay0Bitmaps = append(p.out.LostDay0Bitmaps, v.Number)
		p.out.Steps = append(p.out.Steps, withdrawal...)
	case m.Unclean:
		c := day0Completion{blocks: blocks, bitmap: m.bitmap(), slots: m.day0Slots(holders), withdrawal: withdrawal,
			reportLoss: func() { p.w.ReportLostDay0Bitmap(v.Number) }}
		p.out.Steps = append(p.out.Steps, provider.Step{Func: c.run, Effect: provider.EffectModify,
			Why: fmt.Sprintf("add the allocated blocks of volume %d to its day-0 bitmap", v.Number)})
		p.addCommand(provider.EffectModify, fmt.Sprintf("mark the metadata of volume %d as clean", v.Number),
			p.metaCommand(v, "apply-al")...)
	}
}

// unflagDay0NodeID follows "drbdmeta invalidate", which sets a flag on all node IDs. DRBD never clears it on the unused
// ones, and would no longer offer the day-0 bitmap.
func (p *planner) unflagDay0NodeID(v Volume) {
	if p.w.Meta[v.Number].HasDay0Bitmap {
		p.addCommand(provider.EffectModify, fmt.Sprintf("keep offering the day-0 bitmap of volume %d", v.Number),
			p.setGICommand(v, drbd.NoFullSyncGI(drbd.Day0NodeID))...)
	}
}

// day0WithdrawalSteps move the UUID of a day-0 bitmap to the history, so that a new disk that asks for it gets a full
// sync. Node ID 0 comes last, so that an interrupted attempt is repeated.
func (p *planner) day0WithdrawalSteps(v Volume, m Metadata, holders []int) (steps []provider.Step) {
	for i, id := range slices.Backward(holders) {
		gi := drbd.WithdrawDay0GI(id, p.w.Meta[v.Number].Day0BitmapUUID, m.History, i == len(holders)-1)
		steps = append(steps, provider.Step{Cmd: new(hostio.Command(p.setGICommand(v, gi)...)),
			Effect: provider.EffectModify,
			Why:    fmt.Sprintf("withdraw the unreliable day-0 bitmap of volume %d from node ID %d", v.Number, id)})
	}
	return steps
}

// hasUnusableDay0Bitmap reports whether DRBD would not offer the bitmap, whether a resize has damaged it, or whether a
// peer has lost its disk meanwhile. DRBD keeps the slot of that peer, and later takes it for a day-0 bitmap without
// filling it (drbd_nl.c, drbd_adm_attach and clear_peer_slot).
func (p *planner) hasUnusableDay0Bitmap(volume int, m Metadata) bool {
	isMisplaced := m.NeedsMove || p.o.MoveRecords[volume]
	hasStaleSlot := slices.ContainsFunc(p.w.Resource.peers(), func(n Node) bool {
		return n.Diskless && slices.Contains(m.Slots, n.NodeID)
	})
	return m.isDay0NodeIDFlagged || isMisplaced || m.NoActivityLog || hasStaleSlot
}

// day0Completion marks the blocks that a thin pool has allocated. All others read as zeros, so the bitmap is then
// complete, whatever DRBD has lost.
type day0Completion struct {
	blocks layer.Blocks
	bitmap onDiskBitmap
	slots  []int
	// withdrawal is executed if that fails, so that the disk can be attached nevertheless.
	withdrawal []provider.Step
	reportLoss func()
}

func (c day0Completion) run(ctx context.Context, h hostio.Host) error {
	allocated, cause := c.blocks.Allocated(ctx)
	if cause == nil {
		cause = c.bitmap.mark(ctx, c.blocks, allocated, c.slots)
	}
	if cause == nil {
		return nil
	}
	c.reportLoss()
	for _, s := range c.withdrawal {
		if err := provider.Execute(ctx, h, s); err != nil {
			return errors.Join(cause, err)
		}
	}
	return nil
}

func (l *Layer) recordLostDay0Bitmap(resource string, volume int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lostDay0Bitmaps[markedVolume{resource: resource, peerVolume: peerVolume{volume: volume}}] = true
}

// reportLostDay0Bitmaps repeats what a plan has found, until the controller no longer counts on those bitmaps.
func (l *Layer) reportLostDay0Bitmaps(w *DesiredState, lost []int, reports map[int]*link.DRBDVolumeReport) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for number, report := range reports {
		key := markedVolume{resource: w.Resource.Name, peerVolume: peerVolume{volume: number}}
		isLost := l.lostDay0Bitmaps[key] || slices.Contains(lost, number)
		report.Day0BitmapLost = isLost && w.Meta[number].HasDay0Bitmap
		if delete(l.lostDay0Bitmaps, key); report.Day0BitmapLost {
			l.lostDay0Bitmaps[key] = true
		}
	}
}
