package model

import "time"

// TrashEntry is a deleted resource whose storage is kept under other names; see link.TrashName.
type TrashEntry struct {
	ID               string
	Deleted, Expires time.Time
	// Definition and Connections are as they were before the deletion.
	Definition  Definition
	Connections []ResourceConnection `json:",omitempty"`
	// Disks is never empty.
	Disks []TrashDisk
	// Peers lists all DRBD nodes that the metadata of the disks may know.
	Peers []FormerPeer `json:",omitempty"`
	// SharesBlocks is set if the resource had snapshots or was a clone, so that a purge may free little space.
	SharesBlocks bool `json:",omitempty"`
	// QuotaUsage is what the entry counts in the quotas of its group; see package quota.
	QuotaUsage [4]int64
}

// TrashDisk is a diskful replica in the trash.
type TrashDisk struct {
	Resource
	// Stored is set once the node has renamed the storage and the replica's record is removed.
	Stored bool `json:",omitempty"`
	// UpToDate is set if the replica was known to have the latest data.
	UpToDate bool `json:",omitempty"`
	// UsedKiB maps the key of each of the disk's pools to the space that the disk occupied there.
	UsedKiB map[string]int64
}

// Uses reports whether the disk has storage in a pool.
func (k *TrashDisk) Uses(at Location) bool {
	_, ok := k.UsedKiB[Key(at.Pool)]
	return ok && Key(k.Node) == Key(at.Node)
}

// TrashIn iterates over the disks in the trash that have storage in a pool.
func (w *World) TrashIn(at Location) func(yield func(*TrashEntry, *TrashDisk) bool) {
	return func(yield func(*TrashEntry, *TrashDisk) bool) {
		for e := range w.Trash.All {
			for i := range e.Disks {
				if e.Disks[i].Uses(at) && !yield(e, &e.Disks[i]) {
					return
				}
			}
		}
	}
}

func (w *World) putTrash(e *TrashEntry) { w.Trash.m.set(Key(e.ID), e) }

// PutTrash stores an entry of the trash.
func (tx *Tx) PutTrash(e *TrashEntry) {
	tx.putTrash(e)
	tx.record(kindTrash, Key(e.ID), e)
}

// DeleteTrash removes the record of an entry of the trash, but not its storage.
func (tx *Tx) DeleteTrash(id string) {
	tx.Trash.m.delete(Key(id))
	tx.record(kindTrash, Key(id), nil)
}
