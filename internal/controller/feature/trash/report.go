package trash

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// ApplyReports records what a node has found in the trash of a pool. It affects only the disks of that node.
func ApplyReports(tx *model.Tx, at model.Location, reports []link.TrashReport) {
	for _, rep := range reports {
		e, ok := tx.Trash.Get(rep.Entry)
		if !ok {
			continue
		}
		for k := range e.AllDisks {
			if k.Uses(at) {
				applyReport(tx, e, k, at, rep)
			}
		}
	}
}

func applyReport(tx *model.Tx, e *model.TrashEntry, k *model.TrashDisk, at model.Location, rep link.TrashReport) {
	if isLost := rep.Incomplete && k.Stored; isLost || e.IsPurging(k) {
		reason := "no longer found in " + at.String()
		if rep.Reclaimed {
			reason = at.String() + " needed its space"
		}
		Purge(tx, onNode(e, at.Node), reason)
		if rep.Gone {
			leavePool(tx, e.ID, at)
			return
		}
	}
	pool := model.Key(at.Pool)
	// Each write causes another scan and report, so small changes are ignored, and the size of a stored disk is final.
	if old := k.UsedKiB[pool]; !k.Stored && max(rep.UsedKiB-old, old-rep.UsedKiB) > old/100 {
		changeDisk(tx, e.ID, at, func(k *model.TrashDisk) { k.UsedKiB[pool] = rep.UsedKiB })
	}
	if (rep.Problem == "") != (k.Problems[pool] == "") {
		changeDisk(tx, e.ID, at, func(k *model.TrashDisk) { k.Problems[pool] = fmt.Sprintf("%.500s", rep.Problem) })
	}
}

// leavePool records that a disk that is being purged has no storage in a pool anymore.
func leavePool(tx *model.Tx, id string, at model.Location) {
	changeDisk(tx, id, at, func(k *model.TrashDisk) {
		delete(k.UsedKiB, model.Key(at.Pool))
		delete(k.Problems, model.Key(at.Pool))
	})
}

// changeDisk changes a copy of the disk that an entry has in a pool, and stores it unless it has left all pools.
func changeDisk(tx *model.Tx, id string, at model.Location, change func(*model.TrashDisk)) {
	e, ok := tx.Trash.Get(id)
	if !ok {
		return
	}
	next := *e
	next.Disks, next.Purging = slices.Clone(e.Disks), slices.Clone(e.Purging)
	for k := range next.AllDisks {
		if k.Uses(at) {
			k.UsedKiB, k.Problems = maps.Clone(k.UsedKiB), maps.Collect(maps.All(k.Problems))
			change(k)
		}
	}
	next.Purging = slices.DeleteFunc(next.Purging, func(k model.TrashDisk) bool { return len(k.UsedKiB) == 0 })
	put(tx, &next)
}
