package drbd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// metadataEntries is the number of peers, and of earlier UUIDs, that drbdmeta expects in a dump.
const metadataEntries = 32

// seedDay0Bitmap completes the fresh internal metadata of a restored volume, which skips the initial sync. Its data is
// older than the metadata, so the bitmap must start with the blocks that are allocated.
func (p *planner) seedDay0Bitmap(v Volume, c CreateGrant) {
	s := day0Seed{
		blocks: p.o.Lower[v.Number].Blocks, layout: p.w.Meta[v.Number].Layout, day0: c.Day0, exactKiB: v.SizeKiB,
		drbdmeta: slices.Clip(p.metaCommand(v, "")[:6]),
		dumpPath: filepath.Join(p.w.Dir, fmt.Sprintf(".%s.%d.md", p.w.Resource.FullName(), v.Number)),
	}
	for _, n := range p.diskfulPeers() {
		s.peers = append(s.peers, n.NodeID)
	}
	p.out.Steps = append(p.out.Steps, provider.Step{Func: s.write, Effect: provider.EffectCreate,
		Why: fmt.Sprintf("record the allocated blocks of volume %d in its DRBD metadata", v.Number)})
}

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

// hasUnusableDay0Bitmap reports whether a resize has damaged the bitmap, or whether a peer has lost its disk meanwhile.
// DRBD keeps the slot of that peer, and later takes it for a day-0 bitmap without filling it (drbd_nl.c,
// drbd_adm_attach and clear_peer_slot).
func (p *planner) hasUnusableDay0Bitmap(volume int, m Metadata) bool {
	isMisplaced := m.NeedsMove || p.o.MoveRecords[volume]
	return isMisplaced || m.NoActivityLog || slices.ContainsFunc(p.w.Resource.peers(), func(n Node) bool {
		return n.Diskless && slices.Contains(m.Slots, n.NodeID)
	})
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

// day0Seed describes the metadata to write.
type day0Seed struct {
	blocks layer.Blocks
	layout drbd.MetaLayout
	day0   drbd.UUID
	// exactKiB is the configured size of the DRBD device, or 0.
	exactKiB int64
	// peers are the node IDs of the other disks. They get the first bitmap slots, which stay empty.
	peers []int
	// drbdmeta is the command line up to the subcommand.
	drbdmeta []string
	dumpPath string
}

// write writes the superblock last, so that the metadata stays fresh until it is complete. The bitmap does not go
// through drbdmeta, which would take time quadratic in its size.
func (s day0Seed) write(ctx context.Context, h hostio.Host) error {
	if s.blocks == nil {
		return errors.New("the storage does not list its allocated blocks")
	}
	layout, err := s.layout.Resolve()
	if err != nil {
		return err
	}
	m, err := s.readFreshMetadata(ctx, h)
	if err != nil {
		return err
	}
	if err := s.writeBitmap(ctx, m); err != nil {
		return err
	}
	if err := h.WriteFile(ctx, hostio.File{Path: s.dumpPath, Data: s.dump(m, layout)}); err != nil {
		return err
	}
	_, err = hostio.RunChecked(ctx, h, hostio.Command(append(s.drbdmeta, "restore-md", s.dumpPath)...))
	return errors.Join(err, h.Remove(ctx, s.dumpPath))
}

// readFreshMetadata asks drbdmeta where the bitmap is, because the user's data ends there.
func (s day0Seed) readFreshMetadata(ctx context.Context, h hostio.Host) (Metadata, error) {
	r, err := runDumpMD(ctx, h, append(s.drbdmeta, "dump-md")...)
	if err != nil {
		return Metadata{}, err
	}
	m, err := ParseDumpMD(string(r.Stdout), string(r.Stderr), r.ExitCode)
	if err == nil && (!m.IsFresh() || m.NeedsMove || len(m.Slots) > 0 || len(s.peers) > m.MaxPeers) {
		err = errors.New("the metadata is not the one that was just created")
	}
	return m, err
}

func (s day0Seed) writeBitmap(ctx context.Context, m Metadata) error {
	allocated, err := s.blocks.Allocated(ctx)
	if err != nil {
		allocated = []hostio.Extent{{Length: m.bmOffset}} // a later sync is then slow, but complete
	}
	return m.bitmap().mark(ctx, s.blocks, allocated, m.day0Slots(nil)[len(s.peers):])
}

// dump returns the input of "drbdmeta restore-md", without the content of the bitmap. It has the size that DRBD would
// choose, because DRBD does not read the bitmap of a device that has none yet.
func (s day0Seed) dump(m Metadata, layout drbd.MetaLayout) []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "version \"v09\";\nmax-peers %d;\nnode-id -1;\ncurrent-uuid 0x%s;\nflags 0x%08x;\n",
		m.MaxPeers, s.day0, flagDiskConsistent|flagDiskUpToDate|flagActivityLogClean)
	for id := range metadataEntries {
		uuid, flags := drbd.UUID(0), 0
		if id == drbd.Day0NodeID {
			uuid, flags = drbd.Day0BitmapUUID(s.day0), flagPeerConnected // as in drbd.Day0GI
		}
		fmt.Fprintf(&b, "peer[%d] {\nbitmap-index %d;\nbitmap-uuid 0x%s;\nbitmap-dagtag 0x%016X;\nflags 0x%08x;\n}\n",
			id, slices.Index(s.peers, id), uuid, 0, flags)
	}
	fmt.Fprintf(&b, "history-uuids {\n%s}\n", strings.Repeat("0x0000000000000000;\n", metadataEntries))
	sizeKiB := m.NetKiB()
	if s.exactKiB > 0 {
		sizeKiB = min(sizeKiB, s.exactKiB)
	}
	fmt.Fprintf(&b, "la-size-sect %d;\nbm-byte-per-bit %d;\ndevice-uuid 0x%016X;\nla-peer-max-bio-size 0;\n",
		2*sizeKiB, m.BitmapBlockBytes, 0)
	fmt.Fprintf(&b, "al-stripes %d;\nal-stripe-size-4k %d;\n", layout.ALStripes, layout.ALStripeSizeKiB/4)
	for slot := range m.MaxPeers {
		fmt.Fprintf(&b, "bitmap[%d] {\n}\n", slot)
	}
	return []byte(b.String())
}
