package drbd

import (
	"fmt"
	"slices"
)

// Day0NodeID is the node ID that no replica has, so that it can name a disk's day-0 bitmap.
//
// DRBD records every write in the bitmap slots that belong to no peer. If the disk started empty, they list all blocks
// that may differ from zero. A source that finds the current UUID of a new disk among its bitmap UUIDs sends the blocks
// in that bitmap, and takes the lowest node ID that matches (drbd_receiver.c, drbd_find_bitmap_by_uuid). The bitmap of
// a real peer must never come first, because a resync clears it.
const Day0NodeID = 0

// HasReliableDay0Bitmap reports whether a module keeps its day-0 bitmaps complete. Several releases before 9.2.14 did
// not, and the handshake has changed until the releases that fix the divergence of replicas.
func (v Version) HasReliableDay0Bitmap() bool { return v.Known() && !hasDivergenceBug(v) }

// day0BitmapMask leaves the role bit unchanged.
const day0BitmapMask UUID = 0x3333333333333332

// Day0BitmapUUID returns the UUID that a volume's complete day-0 bitmaps have. It is not day0 itself, which DRBD also
// gives to the incomplete bitmaps of a disk that started with data.
func Day0BitmapUUID(day0 UUID) UUID { return day0 ^ day0BitmapMask }

// Day0GI replaces StartGIs for an empty disk that gets a day-0 bitmap. s is StartSkip or StartFull.
//
// With StartFull, the disk is Inconsistent and asks for the blocks in the day-0 bitmap of its source. DRBD copies the
// UUID to Day0NodeID when the sync starts. If it were set there already, the first attach would fill all bitmaps.
func Day0GI(s Start, day0 UUID) SetGI {
	if s == StartFull {
		return SetGI{Day0NodeID, Day0BitmapUUID(day0).String()}
	}
	return SetGI{Day0NodeID, fmt.Sprintf("%s:%s:::1:1%s", day0, Day0BitmapUUID(day0), keepBitmapUUID)}
}

// WithdrawDay0GI takes the UUID of a day-0 bitmap away from a node ID. With addToHistory, it also makes sure that the
// history has the UUID. drbdmeta can set only its first two entries.
func WithdrawDay0GI(nodeID int, uuid UUID, history []UUID, addToHistory bool) SetGI {
	arg := ":" + (uuid ^ unusedGenerationMask).String()
	switch {
	case !addToHistory || slices.Contains(history, uuid): // nothing to add
	case len(history) == 0:
		arg += ":" + uuid.String()
	default:
		arg += "::" + uuid.String()
	}
	return SetGI{nodeID, arg}
}
