package drbd

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// metadataEntries is the number of peers, and of earlier UUIDs, that drbdmeta expects in a dump.
const metadataEntries = 32

// startDay0Bitmap completes the fresh metadata of a disk that skips the initial sync and gets a day-0 bitmap. It
// restores a dump, because set-gi changes only one node ID at a time.
func (p *planner) startDay0Bitmap(v Volume, c CreateGrant) error {
	layout, err := p.w.Meta[v.Number].Layout.Resolve()
	if err != nil {
		return err
	}
	s := day0Start{
		layout: layout, day0: c.Day0, drbdmeta: slices.Clip(p.metaCommand(v, "")[:6]),
		dumpPath: filepath.Join(p.w.Dir, fmt.Sprintf(".%s.%d.md", p.w.Resource.FullName(), v.Number)),
	}
	if !c.KeepsData {
		why := fmt.Sprintf("set the initial generation identifiers of volume %d", v.Number)
		p.out.Steps = append(p.out.Steps,
			provider.Step{Write: new(s.file()), Effect: provider.EffectCreate, RecordOnly: true, Why: why},
			provider.Step{Cmd: new(s.command()), Effect: provider.EffectCreate, Why: why},
			provider.Step{Remove: s.dumpPath, Effect: provider.EffectCreate, RecordOnly: true, Why: why})
		return nil
	}
	for _, n := range p.diskfulPeers() {
		s.peers = append(s.peers, n.NodeID)
	}
	seed := day0Seed{start: s, blocks: p.o.Lower[v.Number].Blocks, exactKiB: v.SizeKiB}
	p.out.Steps = append(p.out.Steps, provider.Step{Func: seed.write, Effect: provider.EffectCreate,
		Why: fmt.Sprintf("record the allocated blocks of volume %d in its DRBD metadata", v.Number)})
	return nil
}

// day0Start describes the superblock to write.
type day0Start struct {
	// layout is resolved.
	layout drbd.MetaLayout
	day0   drbd.UUID
	// sizeKiB is the size of the DRBD device, or 0 if the bitmap has no content that DRBD has to read.
	sizeKiB int64
	// peers are the node IDs that get the first bitmap slots, which stay empty.
	peers []int
	// drbdmeta is the command line up to the subcommand.
	drbdmeta []string
	dumpPath string
}

func (s day0Start) file() hostio.File { return hostio.File{Path: s.dumpPath, Data: s.dump()} }

func (s day0Start) command() hostio.Cmd {
	return hostio.Command(append(s.drbdmeta, "restore-md", s.dumpPath)...)
}

func (s day0Start) restore(ctx context.Context, h hostio.Host) error {
	if err := h.WriteFile(ctx, s.file()); err != nil {
		return err
	}
	_, err := hostio.RunChecked(ctx, h, s.command())
	return errors.Join(err, h.Remove(ctx, s.dumpPath))
}

// dump returns the input of "drbdmeta restore-md", without the content of the bitmap.
func (s day0Start) dump() []byte {
	var b strings.Builder
	fmt.Fprintf(&b, "version \"v09\";\nmax-peers %d;\nnode-id -1;\ncurrent-uuid 0x%s;\nflags 0x%08x;\n",
		s.layout.Peers, s.day0, flagDiskConsistent|flagDiskUpToDate|flagActivityLogClean)
	for id := range metadataEntries {
		uuid, flags := drbd.UUID(0), flagPeerConnected // see drbd.Day0NodeID; the flag has no other effect
		if id == drbd.Day0NodeID {
			uuid, flags = drbd.Day0BitmapUUID(s.day0), 0
		}
		fmt.Fprintf(&b, "peer[%d] {\nbitmap-index %d;\nbitmap-uuid 0x%s;\nbitmap-dagtag 0x%016X;\nflags 0x%08x;\n}\n",
			id, slices.Index(s.peers, id), uuid, 0, flags)
	}
	// After the first sync of a disk that was attached while connected, DRBD 9.3.5 can keep the bitmap UUID for that
	// peer. The first new generation then leaves day0 in no entry that a handshake compares, and the peer would be
	// rejected as unrelated. The history makes it the target of a full sync instead.
	fmt.Fprintf(&b, "history-uuids {\n0x%s;\n%s}\n", s.day0, strings.Repeat("0x0000000000000000;\n", metadataEntries-1))
	fmt.Fprintf(&b, "la-size-sect %d;\nbm-byte-per-bit %d;\ndevice-uuid 0x%016X;\nla-peer-max-bio-size 0;\n",
		2*s.sizeKiB, s.layout.BitmapBlockKiB<<10, 0)
	fmt.Fprintf(&b, "al-stripes %d;\nal-stripe-size-4k %d;\n", s.layout.ALStripes, s.layout.ALStripeSizeKiB/4)
	for slot := range s.layout.Peers {
		fmt.Fprintf(&b, "bitmap[%d] {\n}\n", slot)
	}
	return []byte(b.String())
}

// day0Seed starts the day-0 bitmap in the internal metadata of a restored volume. Its data is older than the metadata,
// so the bitmap must start with the blocks that are allocated.
type day0Seed struct {
	start  day0Start
	blocks layer.Blocks
	// exactKiB is the configured size of the DRBD device, or 0.
	exactKiB int64
}

// write writes the superblock last, so that the metadata stays fresh until it is complete. The bitmap does not go
// through drbdmeta, which would take time quadratic in its size.
func (s day0Seed) write(ctx context.Context, h hostio.Host) error {
	if s.blocks == nil {
		return errors.New("the storage does not list its allocated blocks")
	}
	m, err := s.readFreshMetadata(ctx, h)
	if err != nil {
		return err
	}
	if err := s.writeBitmap(ctx, m); err != nil {
		return err
	}
	s.start.layout.Peers, s.start.layout.BitmapBlockKiB = m.MaxPeers, int(m.BitmapBlockBytes>>10)
	// This is the size that DRBD would choose. It does not read the bitmap of a device that has none yet.
	s.start.sizeKiB = m.NetKiB()
	if s.exactKiB > 0 {
		s.start.sizeKiB = min(s.start.sizeKiB, s.exactKiB)
	}
	return s.start.restore(ctx, h)
}

// readFreshMetadata asks drbdmeta where the bitmap is, because the user's data ends there.
func (s day0Seed) readFreshMetadata(ctx context.Context, h hostio.Host) (Metadata, error) {
	r, err := runDumpMD(ctx, h, append(s.start.drbdmeta, "dump-md")...)
	if err != nil {
		return Metadata{}, err
	}
	m, err := ParseDumpMD(string(r.Stdout), string(r.Stderr), r.ExitCode)
	if err == nil && (!m.IsFresh() || m.NeedsMove || len(m.Slots) > 0 || len(s.start.peers) > m.MaxPeers) {
		err = errors.New("the metadata is not the one that was just created")
	}
	return m, err
}

func (s day0Seed) writeBitmap(ctx context.Context, m Metadata) error {
	allocated, err := s.blocks.Allocated(ctx)
	if err != nil {
		allocated = []hostio.Extent{{Length: m.bmOffset}} // a later sync is then slow, but complete
	}
	return m.bitmap().mark(ctx, s.blocks, allocated, m.day0Slots(nil)[len(s.start.peers):])
}
