package simhost

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// keyDRBD is the content key of DRBD's metadata. Its value is a JSON-encoded drbdMD.
const keyDRBD = "drbd-md"

// drbdJustCreated is the current UUID of unused metadata.
const drbdJustCreated = 4

// noPeer is the key in drbdMD.Dirty for the bitmaps that are not assigned to a peer yet. They track all
// writes since the volume was created.
const noPeer = -1

// drbdMD is DRBD's metadata on a device.
type drbdMD struct {
	NodeID      int
	MaxPeers    int
	ALStripes   int
	ALStripeKiB int
	BlockBytes  int64
	Current     uint64
	Device      uint64
	History     []uint64
	// Bitmap maps node IDs to bitmap UUIDs, and Slots maps them to bitmap indexes.
	Bitmap map[int]uint64
	Slots  map[int]int
	// FirstSyncUUID is the bitmap UUID that the unused node IDs get when the first resync to the disk begins.
	FirstSyncUUID uint64 `json:",omitempty"`
	// Dirty is the out-of-sync bitmap: for each node ID, the content keys that the peer has missed.
	// NeedsFullSync is set for peers that must receive all data.
	Dirty         map[int]map[string]bool
	NeedsFullSync map[int]bool `json:"Full"`
	// SeenDiskful holds the peers that were ever connected with a disk. KnownNodes holds the peers that were
	// connected without a disk, or that are known from another node's metadata.
	SeenDiskful                                            map[int]bool `json:"Seen"`
	KnownNodes                                             map[int]bool `json:"Exists"`
	Consistent, UpToDate, Primary, CrashedPrimary, Unclean bool
	// SawPrimary is set if a peer was Primary, which DRBD records in the same flag as Primary.
	SawPrimary bool `json:",omitempty"`
	// NoActivityLog is set from an interrupted resize until the next attach.
	NoActivityLog bool `json:",omitempty"`
	// Flagged holds the node IDs whose flag "connected" a tool has set.
	Flagged map[int]bool `json:",omitempty"`
	// SharesDay0UUID is set if all unused node IDs have the bitmap UUID of day0NodeID.
	SharesDay0UUID bool `json:",omitempty"`
	// AgreedKiB is the size that the peers agreed on.
	AgreedKiB int64
	// DeviceBytes is the size that the device had when the internal metadata was placed at its end.
	DeviceBytes int64
	// FormerEndKiB is where the internal metadata ended before it was moved to the end of a grown device. The
	// old metadata differs on every node, and becomes part of the data area when the volume grows over it.
	// DiffersAtKiB is the offset from which the volume grew over it without a resync, or 0.
	FormerEndKiB int64 `json:",omitempty"`
	DiffersAtKiB int64 `json:",omitempty"`
}

// moveTo records that the internal metadata has moved to the end of a grown device.
func (d *drbdMD) moveTo(deviceBytes int64) {
	if d.DeviceBytes != deviceBytes {
		d.FormerEndKiB, d.DeviceBytes = d.DeviceBytes>>10, deviceBytes
	}
}

// metaKiB returns the size of the metadata for a device or data area of dataKiB.
func (d *drbdMD) metaKiB(dataKiB int64) int64 {
	roundUp := func(n, to int64) int64 { return (n + to - 1) / to * to }
	bits := (dataKiB<<10 + d.BlockBytes - 1) / d.BlockBytes
	bitmap := roundUp(roundUp((bits+7)/8, 8)*int64(d.MaxPeers), 4096) >> 10
	return roundUp(bitmap+roundUp(int64(d.ALStripes*d.ALStripeKiB), 4)+4, 4)
}

// netKiB returns the usable size of a device of deviceBytes.
func (d *drbdMD) netKiB(deviceBytes int64, internal bool) int64 {
	gross := deviceBytes >> 10 &^ 3
	if !internal {
		return gross
	}
	return gross - d.metaKiB(gross)
}

func readMD(d *Device) *drbdMD {
	text := d.content().Get(keyDRBD)
	md := &drbdMD{}
	if text == "" || json.Unmarshal([]byte(text), md) != nil {
		return nil
	}
	for _, m := range []*map[int]bool{&md.NeedsFullSync, &md.SeenDiskful, &md.KnownNodes, &md.Flagged} {
		if *m == nil {
			*m = map[int]bool{}
		}
	}
	return md
}

// writeMD writes the metadata if it has changed, and reports whether it did.
func writeMD(d *Device, md *drbdMD) bool {
	text, err := json.Marshal(md)
	if err != nil {
		panic(fmt.Sprintf("sim: cannot encode the DRBD metadata: %v", err))
	}
	if d.content().Get(keyDRBD) == string(text) {
		return false
	}
	d.content().Set(keyDRBD, string(text))
	return true
}

// currentWithRole returns the current UUID including the role bit.
func (d *drbdMD) currentWithRole() uint64 {
	if d.Primary {
		return d.Current | 1
	}
	return d.Current
}

// pushHistory adds a UUID to the history.
func (d *drbdMD) pushHistory(u uint64) {
	if u == 0 || u == drbdJustCreated || slices.Contains(d.History, u) {
		return
	}
	d.History = slices.Insert(d.History, 0, u)
	d.History = d.History[:min(len(d.History), 32)]
}

// allocSlot assigns a bitmap slot to a peer unless it has one. It returns false if no slot is free.
func (d *drbdMD) allocSlot(id int) bool {
	if _, has := d.Slots[id]; has {
		return true
	}
	used := map[int]bool{}
	for _, i := range d.Slots {
		used[i] = true
	}
	for i := range d.MaxPeers {
		if used[i] {
			continue
		}
		d.Slots[id] = i
		d.Dirty[id] = map[string]bool{}
		for key := range d.Dirty[noPeer] {
			d.Dirty[id][key] = true
		}
		d.NeedsFullSync[id] = d.Current == drbdJustCreated
		return true
	}
	return false
}

// learnNodes copies the set of known nodes from a peer's metadata, as the kernel does in every UUID exchange.
// A peer that has not forgotten a removed node therefore reintroduces it.
func (d *drbdMD) learnNodes(peer *drbdMD, self int) {
	known := maps.Clone(peer.KnownNodes)
	for id := range peer.Slots {
		known[id] = true
	}
	for id := range known {
		if _, has := d.Slots[id]; known[id] && !has && id != self {
			d.KnownNodes[id] = true
		}
	}
}

// peerFlags returns the metadata flags for a peer: whether it had a disk, whether it exists, and whether it
// has a bitmap.
func (d *drbdMD) peerFlags(id int) (w uint32) {
	_, hasSlot := d.Slots[id]
	for _, f := range []struct {
		on  bool
		bit uint32
	}{{d.isInvalidated(id), 1 << 3}, {d.SeenDiskful[id], 1 << 4}, {d.KnownNodes[id], 1 << 16}, {hasSlot, 1 << 31}} {
		if f.on {
			w |= f.bit
		}
	}
	return w
}

// invalidate makes a disk receive all data from each of its peers.
func (d *drbdMD) invalidate() {
	d.Consistent, d.UpToDate = false, false
	for peer := range d.Slots {
		d.NeedsFullSync[peer] = true
	}
}

// repair models "drbdmeta repair-md", which drbdadm runs before an attach since 9.24. The model has no bitmap UUID for
// the last node ID, which the others get.
func (d *drbdMD) repair() {
	for id := range d.Bitmap {
		isKept := d.Flagged[id] || (id == day0NodeID && d.isDay0NodeIDInMajority())
		if d.peerFlags(id) == 0 && !isKept {
			delete(d.Bitmap, id)
		}
	}
}

// isInvalidated reports whether a disk must receive all data from a peer.
func (d *drbdMD) isInvalidated(id int) bool { return !d.Consistent && d.NeedsFullSync[id] }

// forget frees a peer's bitmap slot and removes all information about the peer.
func (d *drbdMD) forget(id int) {
	delete(d.Slots, id)
	delete(d.Dirty, id)
	delete(d.NeedsFullSync, id)
	delete(d.SeenDiskful, id)
	delete(d.KnownNodes, id)
	delete(d.Bitmap, id)
}

// setOutOfSync records a write that a peer has missed.
func (d *drbdMD) setOutOfSync(id int, key string) {
	if d.Dirty[id] == nil {
		d.Dirty[id] = map[string]bool{}
	}
	d.Dirty[id][key] = true
}

// setInSync records that a peer is in sync.
func (d *drbdMD) setInSync(id int) {
	d.pushHistory(d.Bitmap[id])
	d.Bitmap[id] = 0
	d.Dirty[id] = map[string]bool{}
	delete(d.NeedsFullSync, id)
}

// syncDecision is the result of comparing the UUIDs of two nodes.
type syncDecision int

// Sync decisions, from the perspective of the first node.
const (
	inSync syncDecision = iota
	sourceBitmap
	sourceFull
	targetBitmap
	targetFull
	sourceDay0
	targetDay0
	splitBrain
	unrelated
)

// missedResyncEnd reports whether node b (with metadata y) has received the generation of node a (with
// metadata x) through a third node, without node a being notified. Node a has kept tracking writes for node b
// in its bitmap, and node b may be missing them.
func missedResyncEnd(x, y *drbdMD, a, b int) bool {
	bitmapUUID := x.Bitmap[b] &^ 1
	tracking := bitmapUUID != 0 && bitmapUUID != x.Current&^1
	outOfSync := x.NeedsFullSync[b] || len(x.Dirty[b]) > 0
	return tracking && y.Bitmap[a] == 0 && outOfSync
}

// compareMD compares the metadata x of node a with the metadata y of node b.
func compareMD(x, y *drbdMD, a, b int) syncDecision {
	xCurrent, yCurrent := x.Current&^1, y.Current&^1
	xBitmap, yBitmap := x.Bitmap[b]&^1, y.Bitmap[a]&^1
	isAncestor := func(u uint64, in *drbdMD) bool {
		if slices.Contains(in.History, u) {
			return true
		}
		for _, v := range in.Bitmap {
			if v&^1 == u {
				return true
			}
		}
		return false
	}
	switch {
	case xCurrent == drbdJustCreated && yCurrent == drbdJustCreated:
		return inSync
	case xCurrent == drbdJustCreated:
		return targetFull
	case yCurrent == drbdJustCreated:
		return sourceFull
	case xCurrent == yCurrent && missedResyncEnd(x, y, a, b):
		return sourceBitmap
	case xCurrent == yCurrent && missedResyncEnd(y, x, b, a):
		return targetBitmap
	case xCurrent == yCurrent:
		return inSync
	case xBitmap == yCurrent:
		return sourceBitmap
	case yBitmap == xCurrent:
		return targetBitmap
	case x.offersDay0(yCurrent):
		return sourceDay0
	case y.offersDay0(xCurrent):
		return targetDay0
	case isAncestor(yCurrent, x):
		return sourceFull
	case isAncestor(xCurrent, y):
		return targetFull
	case xBitmap != 0 && (xBitmap == yBitmap || isAncestor(xBitmap, y)), yBitmap != 0 && isAncestor(yBitmap, x):
		return splitBrain
	}
	return unrelated
}

// giLine returns the output line of get-gi for a peer.
func (d *drbdMD) giLine(id int, connected bool) string {
	history := append(slices.Clone(d.History), 0, 0)
	bit := map[bool]string{false: "0", true: "1"}
	flags := []bool{d.Consistent, d.UpToDate, d.Primary, d.CrashedPrimary, !d.Unclean, false, false, connected, false,
		false, false, d.SeenDiskful[id]}
	var line strings.Builder
	fmt.Fprintf(&line, "%016X:%016X:%016X:%016X", d.currentWithRole(), d.Bitmap[id], history[0], history[1])
	for _, f := range flags {
		line.WriteString(":" + bit[f])
	}
	return line.String()
}

// flagWord returns the flags field of dump-md.
func (d *drbdMD) flagWord() (w uint32) {
	for _, f := range []struct {
		on  bool
		bit uint32
	}{{d.Consistent, 1}, {d.Primary || d.SawPrimary, 2}, {d.UpToDate, 0x10}, {d.CrashedPrimary, 0x40},
		{!d.Unclean, 0x80}, {d.NoActivityLog, 0x100}} {
		if f.on {
			w |= f.bit
		}
	}
	return w
}

// dump returns the output of dump-md for dev at its current size.
func (d *drbdMD) dump(argv string, dev *Device, internal bool) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# DRBD meta data dump\n# %s\n# sim> %s\n#\n\nversion \"v09\";\n\n", simStamp, argv)
	if d.Unclean {
		b.WriteString("This_is_an_unclean_meta_data_dump._Don't_trust_the_bitmap.\n# You should \"apply-al\" first, " +
			"if you plan to restore this.\n\n")
	}
	kib := d.metaKiB(d.DeviceBytes >> 10 &^ 3)
	fmt.Fprintf(&b, "max-peers %d;\n# md_size_sect %d\n", d.MaxPeers, kib*2)
	if internal && d.DeviceBytes != dev.size() {
		fmt.Fprintf(&b, "#\n### Device seems to have been resized!\n"+
			"### dumping meta data from the last known position\n### current size of %s: %d byte\n"+
			"### expected position of meta data:\n## md_offset %d\n## al_offset 0\n## bm_offset 0\n"+
			"### last known size of %s: %d byte\n### adjusted position of meta data:\n",
			dev.Path, dev.size(), dev.size()&^4095-4096, dev.Path, d.DeviceBytes)
	}
	if internal {
		end := d.DeviceBytes &^ 4095
		al := int64(d.ALStripes*d.ALStripeKiB) << 10
		fmt.Fprintf(&b, "# md_offset %d\n# al_offset %d\n# bm_offset %d\n\n", end-4096, end-4096-al, end-kib<<10)
	}
	fmt.Fprintf(&b, "node-id %d;\ncurrent-uuid 0x%016X;\nflags 0x%08x;\n", d.NodeID, d.currentWithRole(), d.flagWord())
	for id := range 32 {
		index, has := d.Slots[id]
		if !has {
			index = -1
		}
		bitmap := d.Bitmap[id]
		if !has && bitmap == 0 && id != d.NodeID && d.Current == drbdJustCreated {
			bitmap = d.FirstSyncUUID
		}
		fmt.Fprintf(&b, "peer[%d] {\n    bitmap-index %d;\n    bitmap-uuid 0x%016X;\n"+
			"    bitmap-dagtag 0x0000000000000000;\n    flags 0x%08x;\n}\n", id, index, bitmap, d.peerFlags(id))
	}
	b.WriteString("history-uuids {\n")
	for i := range 32 {
		var u uint64
		if i < len(d.History) {
			u = d.History[i]
		}
		fmt.Fprintf(&b, "        0x%016X;\n", u)
	}
	fmt.Fprintf(&b, "}\n# al-extents 1237;\nla-size-sect %d;\nbm-byte-per-bit %d;\ndevice-uuid 0x%016X;\n"+
		"la-peer-max-bio-size 0;\nal-stripes %d;\nal-stripe-size-4k %d;\n",
		d.AgreedKiB*2, d.BlockBytes, d.Device, d.ALStripes, d.ALStripeKiB/4)
	for _, id := range slices.Sorted(maps.Keys(d.Slots)) {
		fmt.Fprintf(&b, "bitmap[%d] {\n   # at 0kB\n    0x%016X;\n}\n", d.Slots[id], len(d.Dirty[id]))
	}
	return b.String()
}

// simStamp is the timestamp in all output, because the model has no clock.
const simStamp = "2026-01-01 00:00:00 +0000 [1767225600]"
