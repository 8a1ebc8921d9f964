package model

import (
	"slices"
	"strings"
	"time"
)

// TrashEntry is a deleted resource whose storage is kept under other names; see link.TrashName.
type TrashEntry struct {
	ID               string
	Deleted, Expires time.Time
	// Definition and Connections are as they were before the deletion.
	Definition  Definition
	Connections []ResourceConnection `json:",omitempty"`
	// GroupUUID identifies the owner, because the name of a resource group can be reused.
	GroupUUID string `json:",omitempty"`
	// Target is the gateway target that was deleted with the resource, if any.
	Target *Target `json:",omitempty"`
	// Disks can be restored. An entry without them is hidden from users.
	Disks []TrashDisk
	// Unreplicated lists the nodes whose disks had data of their own at the deletion, even if those are gone now.
	Unreplicated []string `json:",omitempty"`
	// Purging lists the disks whose nodes have yet to confirm their destruction.
	Purging []TrashDisk `json:",omitempty"`
	// Peers lists all DRBD nodes that the metadata of the disks may know.
	Peers []FormerPeer `json:",omitempty"`
	// SharesBlocks is set if the resource had snapshots or was a clone, so that a purge may free little space.
	SharesBlocks bool `json:",omitempty"`
}

// TrashDisk is a diskful replica in the trash.
type TrashDisk struct {
	Resource
	// Stored is set once the node has renamed the storage and the replica's record is removed.
	Stored bool `json:",omitempty"`
	// Absent lists the numbers of the volumes whose creation had not finished. They have no data to lose.
	Absent []int `json:",omitempty"`
	// UpToDate is set if the replica was known to have the latest data.
	UpToDate bool `json:",omitempty"`
	// IsBehind is set if another disk RanAlone, which matters if that disk is not restored with this one.
	IsBehind bool `json:",omitempty"`
	// UsedKiB maps the key of each of the disk's pools to the space that the disk occupied there.
	UsedKiB map[string]int64
	// Problems holds the reasons why the node cannot purge the disk, by the key of the pool.
	Problems map[string]string `json:",omitempty"`
}

// Uses reports whether the disk has storage in a pool.
func (k *TrashDisk) Uses(at Location) bool {
	if !strings.EqualFold(k.Node, at.Node) {
		return false
	}
	_, ok := k.UsedKiB[Key(at.Pool)]
	return ok
}

// AllDisks iterates over Disks and Purging.
func (e *TrashEntry) AllDisks(yield func(*TrashDisk) bool) {
	for _, disks := range [][]TrashDisk{e.Disks, e.Purging} {
		for i := range disks {
			if !yield(&disks[i]) {
				return
			}
		}
	}
}

// IsPurging reports whether k is one of the entry's disks that are being destroyed.
func (e *TrashEntry) IsPurging(k *TrashDisk) bool {
	return slices.ContainsFunc(e.Purging, func(o TrashDisk) bool { return o.UUID == k.UUID })
}

// TrashIn iterates over the disks in the trash that have storage in a pool, including those that are being purged.
func (w *World) TrashIn(at Location) func(yield func(*TrashEntry, *TrashDisk) bool) {
	return func(yield func(*TrashEntry, *TrashDisk) bool) {
		for e := range w.Trash.All {
			for k := range e.AllDisks {
				if k.Uses(at) && !yield(e, k) {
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
	tx.touched.Trash = append(tx.touched.Trash, e.ID)
	tx.record(kindTrash, Key(e.ID), e)
}

// DeleteTrash removes the record of an entry of the trash, but not its storage.
func (tx *Tx) DeleteTrash(id string) {
	tx.Trash.m.delete(Key(id))
	tx.touched.Trash = append(tx.touched.Trash, id)
	tx.record(kindTrash, Key(id), nil)
}
