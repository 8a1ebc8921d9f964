package drbd

import "slices"

// Day0NodeID is the node ID that no replica has, so that it can name a disk's day-0 bitmap.
//
// DRBD records every write in the bitmap slots that belong to no peer. If the disk started empty, they list all blocks
// that may differ from zero. A source sends the blocks in that bitmap if the current UUID of a new disk is the bitmap
// UUID of most node IDs that have neither a slot nor a flag (drbd_main.c, drbd_day0_node_id). The other unused IDs must
// not have that UUID from the start, because DRBD would then begin no new generation for a peer that is missing. They
// therefore get a flag, which leaves only this ID to be counted.
const Day0NodeID = 0

// HasReliableDay0Bitmap reports whether a module keeps its day-0 bitmaps complete, and finds them by the rule at
// Day0NodeID. That rule is internal to DRBD and has changed in a patch release. A module with another rule would reject
// a new disk as unrelated, so releases that are newer than the tested ones get full syncs.
func (v Version) HasReliableDay0Bitmap() bool { return v == Version{9, 2, 21} || v == Version{9, 3, 5} }

// day0BitmapMask leaves the role bit unchanged.
const day0BitmapMask UUID = 0x3333333333333332

// Day0BitmapUUID returns the UUID that a volume's complete day-0 bitmaps have. It is not day0 itself, which DRBD also
// gives to the incomplete bitmaps of a disk that started with data.
func Day0BitmapUUID(day0 UUID) UUID { return day0 ^ day0BitmapMask }

// Day0TargetGI replaces StartGIs for an empty disk that asks for the blocks in the day-0 bitmap of its source.
//
// DRBD copies the UUID to all unused node IDs when the sync starts. If it were set there already, the first attach
// would fill all bitmaps.
func Day0TargetGI(day0 UUID) SetGI { return SetGI{Day0NodeID, Day0BitmapUUID(day0).String()} }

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
