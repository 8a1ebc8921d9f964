package simhost

import (
	"maps"
	"regexp"
	"strconv"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// day0NodeID is the first node ID. While no peer has it, its bitmap UUID names the bitmap of noPeer. The kernel treats
// all unused IDs like that.
const day0NodeID = 0

const lastNodeID = 31

// offersDay0 reports whether a peer with the given current UUID receives the blocks in the bitmap of noPeer.
func (d *drbdMD) offersDay0(current uint64) bool {
	_, isPeer := d.Slots[day0NodeID]
	isUnused := !isPeer && d.NodeID != day0NodeID && len(d.Slots) < d.MaxPeers
	return isUnused && d.isDay0NodeIDInMajority() && d.Bitmap[day0NodeID]&^1 == current
}

// isDay0NodeIDInMajority reports whether most unused node IDs without a flag have the bitmap UUID of day0NodeID. DRBD
// 9.3.5 offers only that UUID, and an attach gives it to the others. The last ID stands for all other unused ones.
func (d *drbdMD) isDay0NodeIDInMajority() bool {
	isFlagged := d.Flagged[day0NodeID] || d.NeedsFullSync[day0NodeID]
	return !isFlagged && (d.SharesDay0UUID || d.Flagged[lastNodeID])
}

// invalidateAllNodeIDs models "drbdmeta invalidate", which also flags the unused IDs.
func (d *drbdMD) invalidateAllNodeIDs() {
	d.invalidate()
	if d.NodeID != day0NodeID {
		d.NeedsFullSync[day0NodeID] = true
	}
}

// day0KiB returns the size of the day-0 sync that target needs from source, or 0.
func day0KiB(source, target *drbdVol) int64 {
	if !source.hasDisk() || !target.hasDisk() || !source.md.offersDay0(target.md.Current) {
		return 0
	}
	if s, _ := source.storage(); s != nil {
		return s.allocatedBytes() >> 10
	}
	return 0
}

// startDay0Sync starts a resync from l's node to o's node that replaces the bitmaps of both with that of noPeer.
func (l *drbdLink) startDay0Sync(o *drbdLink, nr int) {
	source, target := l.res.vols[nr].md, o.res.vols[nr].md
	source.Dirty[o.res.nodeID], target.Dirty[l.res.nodeID] = maps.Clone(source.Dirty[noPeer]), nil
	delete(source.NeedsFullSync, o.res.nodeID)
	delete(target.NeedsFullSync, l.res.nodeID)
	if target.Bitmap[day0NodeID] == 0 {
		target.Bitmap[day0NodeID], target.SharesDay0UUID = target.Current, true
	}
	l.startSync(o, nr, false)
}

var (
	dumpHeader  = regexp.MustCompile(`max-peers (\d+);\s*node-id -1;\s*current-uuid 0x(\w+);\s*flags 0x00000091;`)
	dumpHistory = regexp.MustCompile(`history-uuids \{\n0x([0-9A-F]{16});`)
	dumpPeer    = regexp.MustCompile(`peer\[(\d+)\] \{\s*bitmap-index (-?\d+);\s*bitmap-uuid 0x(\w+);[^}]*(\d);`)
	dumpLayout  = regexp.MustCompile(`(?s)la-size-sect (\d+);.*al-stripes (\d+);\s*al-stripe-size-4k (\d+);`)
)

// restoreMD models restore-md for metadata that is UpToDate and was never attached. The model has no blocks, so it
// assumes that the bitmap on the device lists all content for noPeer.
func (d *DRBD) restoreMD(c hostio.Cmd, o options, dev *Device) hostio.Result {
	text, _ := d.m.readFile(o.args[len(o.args)-1])
	header, layout := dumpHeader.FindStringSubmatch(string(text)), dumpLayout.FindStringSubmatch(string(text))
	if header == nil || layout == nil {
		return notModeled(c, "this dump")
	}
	number := func(s string) int { n, _ := strconv.Atoi(s); return n }
	md := newMD(dev)
	md.MaxPeers, md.Consistent, md.UpToDate = number(header[1]), true, true
	md.Current, _ = strconv.ParseUint(header[2], 16, 64)
	md.AgreedKiB, md.ALStripes, md.ALStripeKiB = int64(number(layout[1])/2), number(layout[2]), 4*number(layout[3])
	for _, peer := range dumpPeer.FindAllStringSubmatch(string(text), -1) {
		if slot := number(peer[2]); slot >= 0 {
			md.Slots[number(peer[1])] = slot
		}
		if uuid, _ := strconv.ParseUint(peer[3], 16, 64); uuid != 0 {
			md.Bitmap[number(peer[1])] = uuid
		}
		if peer[4] == "1" {
			md.Flagged[number(peer[1])] = true
		}
	}
	if history := dumpHistory.FindStringSubmatch(string(text)); history != nil {
		uuid, _ := strconv.ParseUint(history[1], 16, 64)
		md.pushHistory(uuid)
	}
	writeMD(dev, md)
	if md.AgreedKiB > 0 { // otherwise DRBD does not read the bitmap
		markAllContent(dev)
	}
	d.m.noteChange()
	return ok("Successfully restored meta data\n")
}

// markAllContent lists all content in the bitmap of noPeer.
func markAllContent(dev *Device) {
	md := readMD(dev)
	if md == nil {
		return
	}
	for key := range dev.content().all() {
		md.setOutOfSync(noPeer, key)
	}
	writeMD(dev, md)
}

// LoseDay0Marks leaves the metadata of an attached volume as a power cut does before DRBD has saved its bitmap.
func (d *DRBD) LoseDay0Marks(resource string, volume int) {
	d.net.change(func() { delete(d.res[resource].vols[volume].md.Dirty, noPeer) })
}

// InterruptResize leaves the metadata of an attached volume as a power cut during a resize does.
func (d *DRBD) InterruptResize(resource string, volume int) {
	d.net.change(func() {
		md := d.res[resource].vols[volume].md
		md.NoActivityLog = true
		delete(md.Dirty, noPeer)
	})
}
