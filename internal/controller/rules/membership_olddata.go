package rules

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// mayBeOld are the nodes that a replica with a failed disk must not connect to. DRBD counts
// its vote as that of a disk with the data, but the replica cannot tell whether a node that it
// meets again has what was written meanwhile. That is left to replicas with disks. Where there
// is none, a node that was there when the disk failed has all data, and any other node has not.
func mayBeOld(tx *model.Tx, r *model.Resource) []string {
	if !skipsDisk(r) {
		return nil
	}
	w := tx.World
	st, known := w.ResourceStatus.Get(r.Definition, r.Node)
	if !known {
		return miscount(r)
	}
	if !slices.ContainsFunc(st.Volumes, idle) {
		return nil // what is written here reaches its disks
	}
	fails := failsNow(tx, r, st)
	var out []string
	for _, o := range replica.Replicas(w, r.Definition) {
		if sameNode(o, r) || !holdsData(o) || replica.Linked(w, r.Definition, r.Node, o.Node) {
			continue
		}
		has, others := proven(w, r, o)
		if was := !fails && !slices.Contains(miscount(r), o.Node); has || !others && was {
			continue
		}
		out = append(out, o.Node)
	}
	return out
}

// mayBeOldFor are the nodes that a diskless replica must not connect to because a replica whose
// disk has failed does not. It would have the vote of the failed disk, and old data to read.
func mayBeOldFor(w *model.World, r *model.Resource) []string {
	var out []string
	for _, o := range replica.Replicas(w, r.Definition) {
		if !sameNode(o, r) && replica.HasDisk(o) && o.DRBD != nil && skipsDisk(o) {
			out = append(out, miscount(o)...)
		}
	}
	return slices.DeleteFunc(out, func(node string) bool { return model.Key(node) == model.Key(r.Node) })
}

// failsNow tells whether a disk is reported to have failed that was in use until now, or to
// be left alone from now on.
func failsNow(tx *model.Tx, r *model.Resource, st *model.ResourceStatus) bool {
	was, known := tx.Base().Resources.Get(r.Definition, r.Node)
	before, told := tx.Base().ResourceStatus.Get(r.Definition, r.Node)
	return slices.ContainsFunc(st.Volumes, func(v model.VolumeStatus) bool {
		if !idle(v) || v.DiskState == "" {
			return false
		}
		if !known || !skipsDisk(was) {
			return true
		}
		if !told {
			return false
		}
		old, has := before.Volume(v.Number)
		return has && !idle(old)
	})
}

// idle tells whether DRBD does not use the disk of a volume. Where it does not run there is
// no state.
func idle(v model.VolumeStatus) bool {
	return slices.Contains([]string{"", drbd.DiskFailed, drbd.DiskDiskless}, v.DiskState)
}

// holdsData tells whether a replica, active or not, has a disk with data that counts.
func holdsData(r *model.Resource) bool {
	return r.DRBD != nil && r.Deleting == nil && r.Diskless == model.Diskful && !skipsDisk(r)
}

// proven tells whether node o has compared its data with a copy that replica r is connected to, or
// with all other copies. Two nodes that r has lost cannot vouch for each other; a replica that is to
// be deleted can as long as it is there. The result 'others' tells whether there are any copies to
// compare with.
func proven(w *model.World, r, o *model.Resource) (has, others bool) {
	all := true
	for _, x := range replica.Replicas(w, r.Definition) {
		if sameNode(x, r) || sameNode(x, o) || x.DRBD == nil || x.Diskless != model.Diskful || skipsDisk(x) {
			continue
		}
		met := replica.Linked(w, o.Definition, o.Node, x.Node)
		if met && replica.Linked(w, r.Definition, r.Node, x.Node) && replica.UpToDate(w, x) && replica.UpToDate(w, o) {
			return true, true
		}
		if holdsData(x) {
			others, all = true, all && met
		}
	}
	return others && all, others
}
