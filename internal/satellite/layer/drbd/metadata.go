package drbd

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Metadata is the on-disk metadata of a volume, as printed by drbdmeta dump-md.
type Metadata struct {
	// Found is false if the device has no metadata. All other fields are then meaningless.
	Found bool
	// NeedsMove reports that the device has grown while it was detached, so the metadata is still at the
	// former end of the device.
	NeedsMove bool
	// Unclean reports that the activity log must be applied, which drbdadm does. Every attach sets it.
	Unclean bool
	// Inconsistent reports that the disk has never completed its initial sync, or that a later resync was
	// interrupted. It is false if the metadata does not say.
	Inconsistent bool
	// NoActivityLog reports that the activity log was off, as it is while a resize rewrites the bitmap.
	NoActivityLog bool
	// NodeID is -1 until the disk is attached for the first time.
	NodeID     int
	MaxPeers   int
	Current    drbd.UUID
	DeviceUUID drbd.UUID
	History    []drbd.UUID
	// Bitmap maps node IDs to bitmap UUIDs.
	Bitmap map[int]drbd.UUID
	// Slots lists the node IDs that have a bitmap slot.
	Slots []int
	// Marked lists the node IDs toward which blocks are out of sync.
	Marked []int
	// FullSync lists the node IDs toward which all blocks become out of sync when the disk is attached.
	FullSync []int
	// KnownPeers lists the node IDs that were once in the cluster or that a peer has reported. Until they are
	// forgotten, they count as voters even if they have no bitmap slot.
	KnownPeers []int
	// DataSectors is the size that the peers agreed on. It is 0 before the first attach.
	DataSectors      int64
	BitmapBlockBytes int64
	bmOffset         int64
	// slotOwners maps the bitmap slots that are in use to node IDs.
	slotOwners map[int]int
	// isDay0NodeIDFlagged is set if drbd.Day0NodeID has a flag other than that of FullSync.
	isDay0NodeIDFlagged bool
}

// bitmap returns the geometry of the bitmap in internal metadata.
func (m Metadata) bitmap() onDiskBitmap {
	return onDiskBitmap{dataBytes: m.bmOffset, blockBytes: m.BitmapBlockBytes, slots: m.MaxPeers}
}

// day0Slots returns the bitmap slots that are unused, or belong to the given node IDs.
func (m Metadata) day0Slots(holders []int) (slots []int) {
	for slot := range m.MaxPeers {
		if owner, isUsed := m.slotOwners[slot]; !isUsed || slices.Contains(holders, owner) {
			slots = append(slots, slot)
		}
	}
	return slots
}

// NetKiB returns the size of the data area in front of internal metadata.
func (m Metadata) NetKiB() int64 { return m.bmOffset >> 10 }

// IsFresh reports whether the metadata was just created and has never been used.
func (m Metadata) IsFresh() bool { return m.Found && m.NodeID < 0 && m.Current == drbd.JustCreated }

// wasNeverSynced reports whether no resync to the disk has ever begun. The current UUID alone does not prove that,
// because it may change only at the end. At the beginning, DRBD gives a bitmap UUID to each node ID that is not in use.
func (m Metadata) wasNeverSynced(nodes []Node) bool {
	bitmap, isKnown := m.Bitmap[drbd.MaxNodeID]
	isUnused := !slices.ContainsFunc(nodes, func(n Node) bool { return n.NodeID == drbd.MaxNodeID })
	return m.Current.WithoutRoleBit() == drbd.JustCreated && isKnown && isUnused && bitmap == 0
}

// Identity distinguishes different instances of metadata on the same device.
type Identity struct {
	Current    drbd.UUID
	DeviceUUID drbd.UUID
}

// Identity returns the identity of the metadata. It masks the role bit of the current UUID, which changes
// during use.
func (m Metadata) Identity() Identity { return Identity{m.Current.WithoutRoleBit(), m.DeviceUUID} }

// ForPeer returns the generation identifiers that the metadata holds for a peer.
func (m Metadata) ForPeer(node string, peerID int) drbd.Replica {
	return drbd.Replica{Node: node, GI: drbd.GI{Current: m.Current, Bitmap: m.Bitmap[peerID], History: m.History}}
}

// Metadata flags. flagDiskConsistent means that the disk holds consistent data, flagPeerSeen that a peer was
// seen with a disk, flagPeerExists that a peer was known at all, and flagPeerFullSync that its bitmap is to be filled.
const (
	flagDiskConsistent   = 1 << 0
	flagDiskUpToDate     = 1 << 4
	flagActivityLogClean = 1 << 7
	flagNoActivityLog    = 1 << 8

	flagPeerConnected = 1 << 0
	flagPeerFullSync  = 1 << 3
	flagPeerSeen      = 1 << 4
	flagPeerExists    = 1 << 16
)

const noMetadataMessage = "No valid meta data found"

// runDumpMD runs a command line of drbdmeta dump-md. The bitmaps of a volume with scattered writes take hundreds of
// megabytes, so it keeps only one line with marks of each.
func runDumpMD(ctx context.Context, h hostio.Host, argv ...string) (hostio.Result, error) {
	var kept []byte
	var isInBitmap, hasMarks bool
	r, err := hostio.RunByLine(ctx, h, hostio.Command(argv...), func(line string) {
		switch {
		case strings.HasPrefix(line, "bitmap["):
			isInBitmap, hasMarks = true, false
		case strings.HasPrefix(line, "}"):
			isInBitmap = false
		case isInBitmap && (hasMarks || !nonzeroWord.MatchString(line)):
			return
		case isInBitmap:
			hasMarks = true
		}
		kept = append(kept, line...)
	})
	if err != nil {
		return r, err
	}
	r.Stdout = kept
	return r, nil
}

// ParseDumpMD parses the result of drbdmeta dump-md, or of get-gi if only the presence of metadata matters.
// Any result other than valid metadata or an explicit report that there is none is an error.
func ParseDumpMD(stdout, stderr string, code int) (Metadata, error) {
	if strings.Contains(stderr, noMetadataMessage) || strings.Contains(stdout, noMetadataMessage) {
		return Metadata{}, nil
	}
	if code != 0 {
		return Metadata{}, fmt.Errorf("drbdmeta dump-md: exit code %d: %s", code, abbreviate(stderr))
	}
	m := Metadata{Found: true, NodeID: -1, Bitmap: map[int]drbd.UUID{}, slotOwners: map[int]int{}}
	d := dumpParser{md: &m, peer: -1, slot: -1}
	for line := range strings.Lines(stdout) {
		if err := d.parseLine(strings.TrimSpace(line)); err != nil {
			return Metadata{}, fmt.Errorf("drbdmeta dump-md: %w", err)
		}
	}
	for _, k := range []string{"version", "max-peers", "node-id", "current-uuid", "device-uuid"} {
		if !d.seen[k] {
			return Metadata{}, fmt.Errorf("drbdmeta dump-md: missing %s in %q", k, abbreviate(stdout))
		}
	}
	return m, nil
}

var (
	peerLine    = regexp.MustCompile(`^peer\[([0-9]{1,2})\]`)
	bitmapLine  = regexp.MustCompile(`^bitmap\[([0-9]{1,2})\]`)
	nonzeroWord = regexp.MustCompile(`0x0*[1-9A-Fa-f]`)
	plainLine   = regexp.MustCompile(`^(?:# ?)?([a-z_-]+) +("?[-0-9A-Za-zx]+"?);?(?: *#.*)?$`)
)

// dumpParser parses the output of dump-md line by line.
type dumpParser struct {
	md *Metadata
	// peer is the node ID of the peer block being parsed, or -1 outside a peer block.
	peer int
	// slot is that of the bitmap being parsed, or -1.
	slot      int
	inHistory bool
	seen      map[string]bool
}

func (d *dumpParser) parseLine(l string) error {
	switch {
	case strings.HasPrefix(l, "### Device seems to have been resized"):
		d.md.NeedsMove = true
	case strings.HasPrefix(l, "This_is_an_unclean_meta_data_dump"):
		d.md.Unclean = true
	case strings.HasPrefix(l, "peer["):
		m := peerLine.FindStringSubmatch(l)
		if m == nil {
			return fmt.Errorf("unexpected line %q", abbreviate(l))
		}
		d.peer, _ = strconv.Atoi(m[1])
	case strings.HasPrefix(l, "history-uuids"):
		d.inHistory = true
	case l == "}":
		d.peer, d.slot, d.inHistory = -1, -1, false
	case bitmapLine.MatchString(l):
		d.slot, _ = strconv.Atoi(bitmapLine.FindStringSubmatch(l)[1])
	case d.slot >= 0:
		owner, isUsed := d.md.slotOwners[d.slot]
		if isUsed && !slices.Contains(d.md.Marked, owner) && nonzeroWord.MatchString(l) {
			d.md.Marked = append(d.md.Marked, owner)
		}
	case d.inHistory:
		return d.parseHistoryLine(l)
	default:
		return d.parseKeyValue(l)
	}
	return nil
}

func (d *dumpParser) parseHistoryLine(l string) error {
	for s := range strings.SplitSeq(l, ";") {
		if strings.TrimSpace(s) == "" {
			continue
		}
		u, err := drbd.ParseUUID(s)
		if err != nil {
			return err
		}
		if u != 0 {
			d.md.History = append(d.md.History, u)
		}
	}
	return nil
}

func (d *dumpParser) parseKeyValue(l string) error {
	m := plainLine.FindStringSubmatch(l)
	if m == nil {
		return nil
	}
	key, val := m[1], m[2]
	if d.seen == nil {
		d.seen = map[string]bool{}
	}
	d.seen[key] = true
	var err error
	switch md := d.md; key {
	case "version":
		if val != `"v09"` {
			return fmt.Errorf("metadata has format %s, want v09", val)
		}
	case "max-peers":
		md.MaxPeers, err = strconv.Atoi(val)
	case "node-id":
		md.NodeID, err = strconv.Atoi(val)
	case "current-uuid":
		md.Current, err = drbd.ParseUUID(val)
	case "device-uuid":
		md.DeviceUUID, err = drbd.ParseUUID(val)
	case "la-size-sect":
		md.DataSectors, err = strconv.ParseInt(val, 10, 64)
	case "bm-byte-per-bit":
		md.BitmapBlockBytes, err = strconv.ParseInt(val, 10, 64)
	case "bm_offset":
		md.bmOffset, err = strconv.ParseInt(val, 10, 64)
	case "bitmap-uuid":
		md.Bitmap[d.peer], err = drbd.ParseUUID(val)
	case "flags":
		var flags uint64
		flags, err = strconv.ParseUint(val, 0, 32)
		d.addFlags(flags)
	case "bitmap-index":
		var slot int
		if slot, err = strconv.Atoi(val); err == nil && slot >= 0 {
			md.Slots, md.slotOwners[slot] = append(md.Slots, d.peer), d.peer
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	return nil
}

func (d *dumpParser) addFlags(flags uint64) {
	if d.peer < 0 {
		d.md.Inconsistent, d.md.NoActivityLog = flags&flagDiskConsistent == 0, flags&flagNoActivityLog != 0
		return
	}
	if flags&(flagPeerSeen|flagPeerExists) != 0 {
		d.md.KnownPeers = append(d.md.KnownPeers, d.peer)
	}
	if d.peer == drbd.Day0NodeID {
		d.md.isDay0NodeIDFlagged = flags&^flagPeerFullSync != 0
	}
	if flags&flagPeerFullSync != 0 {
		d.md.FullSync = append(d.md.FullSync, d.peer)
	}
}
