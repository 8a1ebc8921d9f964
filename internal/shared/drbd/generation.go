package drbd

import (
	"fmt"
	"strconv"
	"strings"
)

// UUID is a DRBD data generation identifier. Its lowest bit records whether the node was Primary, and is
// ignored in comparisons.
type UUID uint64

// JustCreated is the current UUID of metadata that has never been used.
const JustCreated UUID = 4

// ParseUUID parses a hexadecimal UUID with an optional 0x prefix.
func ParseUUID(s string) (UUID, error) {
	s = strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(s), "0x"), "0X")
	n, err := strconv.ParseUint(s, 16, 64)
	if err != nil {
		return 0, fmt.Errorf("generation identifier %.40q: want up to 16 hexadecimal digits", s)
	}
	return UUID(n), nil
}

// String formats the UUID as the DRBD tools do.
func (u UUID) String() string { return fmt.Sprintf("%016X", uint64(u)) }

// WithoutRoleBit returns the UUID without the role bit.
func (u UUID) WithoutRoleBit() UUID { return u &^ 1 }

// IsAssignable reports whether the UUID can be assigned to new metadata.
func (u UUID) IsAssignable() bool { return u.WithoutRoleBit() == u && u != 0 && u != JustCreated }

// Flags holds the flags that show-gi and get-gi print after the identifiers.
type Flags struct {
	Consistent, UpToDate, Primary, CrashedPrimary, ALClean, ALDisabled, PrimaryLostQuorum bool
	Connected, PeerOutdated, PeerFencing, FullSync, PeerDeviceSeen                        bool
}

// GI holds the generation identifiers of a volume with respect to one peer.
type GI struct {
	Current, Bitmap UUID
	// History lists earlier current UUIDs, newest first.
	History []UUID
	Flags   Flags
}

// Start selects how new metadata is initialized.
type Start string

// Initialization modes. The values are part of the database format.
const (
	// StartWinner is for the one replica that provides the volume's initial data. That replica is called the
	// winner.
	StartWinner Start = "winner"
	// StartSkip is for a replica that is known to start with the same data as the winner, such as a thin
	// volume that reads as zeros. It skips the initial sync.
	StartSkip Start = "skip"
	// StartFull is for a replica that receives a full sync from a peer.
	StartFull Start = "full"
)

// SetGI is the argument of drbdmeta set-gi for one node ID.
type SetGI struct {
	NodeID int
	Arg    string
}

// StartGIs returns the identifiers to write to new metadata, in order. day0 is the UUID that all replicas
// share as their starting point, and random is the winner's first UUID of its own.
//
// The local node's entry comes last, because it replaces the current UUID JustCreated. Finding JustCreated
// therefore proves that initialization is incomplete.
//
// Every known peer starts with an empty bitmap. For any other peer, the winner's history marks the peer's
// data as stale, so that the peer receives a full sync instead of being rejected as unrelated.
//
// For StartFull, each peer gets a bitmap UUID that no other node has. Otherwise DRBD fills in day0 when the sync
// starts. A second source that connects during the sync then sends only what was written since day0, and the
// replica becomes UpToDate without the data that a snapshot or a backup had provided before day0.
func StartGIs(s Start, nodeID int, peers []int, day0, random UUID) []SetGI {
	switch s {
	case StartWinner:
		var out []SetGI
		for _, id := range peers {
			out = append(out, SetGI{id, fmt.Sprintf(":%s::::%s", day0, keepBitmapUUID)})
		}
		return append(out, SetGI{nodeID, fmt.Sprintf("%s:%s:%s::1:1", random, day0, day0)})
	case StartSkip:
		// Only the current UUID matters, and it is the same for all node IDs.
		return []SetGI{{nodeID, fmt.Sprintf("%s::::1:1", day0)}}
	}
	var out []SetGI
	for _, id := range peers {
		out = append(out, SetGI{id, fmt.Sprintf(":%s::::%s", random^unusedGenerationMask, keepBitmapUUID)})
	}
	return out
}

// FullSyncGI sets only the flag with which the next attach marks all blocks as out of sync toward a peer.
func FullSyncGI(nodeID int) SetGI { return SetGI{nodeID, "::::::::::::::1"} }

// NoFullSyncGI clears that flag.
func NoFullSyncGI(nodeID int) SetGI { return SetGI{nodeID, "::::::::::::::0"} }

// keepBitmapUUID follows the first six fields of set-gi, and sets the peer's flag "connected", which has no other
// effect here. Since drbd-utils 9.24, each attach gives all node IDs without a slot and without a flag the same bitmap
// UUID (drbdmeta repair-md).
const keepBitmapUUID = "::::::1"

// unusedGenerationMask derives a UUID that never names data from one that may. It leaves the role bit unchanged.
const unusedGenerationMask UUID = 0x5555555555555554

// CurrentUUID returns the current UUID that results from the initialization mode.
func (s Start) CurrentUUID(day0, random UUID) UUID {
	switch s {
	case StartWinner:
		return random
	case StartSkip:
		return day0
	}
	return JustCreated
}
