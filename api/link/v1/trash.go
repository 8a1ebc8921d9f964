package link

import "strings"

// TrashName returns the resource name under which a node keeps the storage of a deleted replica. If the node gets an
// instruction for a replica with that UUID again, it renames the storage back.
func TrashName(replicaUUID string) string { return trashPrefix + replicaUUID }

const trashPrefix = "trash-"

// IsTrashName reports whether a resource name, which may have the suffix of a part, has the form of a TrashName.
func IsTrashName(name string) bool {
	const uuidLength = 36
	name, _, _ = strings.Cut(name, ".")
	return strings.HasPrefix(name, trashPrefix) && len(name) == len(trashPrefix)+uuidLength
}

// TrashRecordPrefix precedes the ID of an entry of the trash in the key of that entry's Record.
const TrashRecordPrefix = "/trash/"

// TrashDisk is the storage that a deleted replica has in one pool. It is the grant to destroy that storage, under its
// TrashName only, as soon as live data needs the space.
type TrashDisk struct {
	// Entry is the ID of the entry, and Replica the UUID of the deleted replica.
	Entry   string        `json:"entry"`
	Replica string        `json:"replica"`
	Devices []TrashDevice `json:"devices"`
	// Group is the resource group that owned the data; see Resource.Group.
	Group string    `json:"group,omitempty"`
	Rank  TrashRank `json:"rank,omitempty"`
	// UsedKiB is the last known allocation. LVM does not report that of an inactive thin volume.
	UsedKiB int64 `json:"used_kib,omitempty"`
	// SharesBlocks means that snapshots or other volumes may keep a part of the allocation.
	SharesBlocks bool `json:"shares_blocks,omitempty"`
	// Pending means that the devices may not have their TrashName yet.
	Pending bool `json:"pending,omitempty"`
	// Purge requests the destruction now.
	Purge bool `json:"purge,omitempty"`
}

// TrashDevice identifies a volume, or a part of it, by its ownership tag.
type TrashDevice struct {
	Volume int    `json:"volume"`
	Suffix string `json:"suffix,omitempty"`
	UUID   string `json:"uuid"`
	// Optional is set if the device may never have been created.
	Optional bool `json:"optional,omitempty"`
}

// TrashRank says how much is lost with a disk. Lower ranks are purged first.
type TrashRank int

// The ranks of a disk in the trash.
const (
	// TrashSpare is a disk whose data another node has too.
	TrashSpare TrashRank = iota
	// TrashPreferred is the one of several equal disks that should remain if all of their nodes need space at once.
	TrashPreferred
	// TrashLastCopy is a disk whose data no other node is known to have.
	TrashLastCopy
)

// TrashReport is the observed state of a TrashDisk.
type TrashReport struct {
	Entry   string `json:"entry"`
	UsedKiB int64  `json:"used_kib,omitempty"`
	// Incomplete reports that a device no longer exists, and Gone that none exists.
	Incomplete bool `json:"incomplete,omitempty"`
	Gone       bool `json:"gone,omitempty"`
	// Reclaimed reports that the running satellite has purged the disk because its space was needed.
	Reclaimed bool `json:"reclaimed,omitempty"`
	// Problem is why the disk cannot be purged.
	Problem string `json:"problem,omitempty"`
}
