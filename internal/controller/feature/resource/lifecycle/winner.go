package lifecycle

// If the winner is given up before a volume is known to have data, the other disks would wait for it forever. That the
// controller knows of no data proves nothing: the winner may have been restored from a snapshot, or written to while
// the controller was down. So another disk takes its place only if no remaining disk has ever received anything, and if
// it has the content that the winner started with: none, or that of the snapshot. Otherwise, there is an alert.

import (
	"slices"

	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// superviseWinner records what the winner of an uninitialized volume provides, and replaces it once it is given up.
func superviseWinner(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition) {
	winner, exists := tx.Resources.Get(d.Name, vd.Props[drbdalloc.KeyWinner])
	isGone := !exists || !replica.NeedsMetadata(winner) || replica.IsAbandonedCopy(winner)
	disks := remainingDisks(tx.World, d.Name, vd.Number)
	if !vd.SourceLost {
		if !isGone && (winner.Deleting == nil || tx.Online(winner.Node)) {
			recordContent(tx, winner, vd)
			return
		}
		if slices.ContainsFunc(disks, func(r *model.Resource) bool { return skipsSync(r, vd.Number) }) {
			return // that disk is equivalent to the winner
		}
		vd.SourceLost = true
		tx.PutVolumeDefinition(d.Name, vd)
	}
	switch {
	case vd.StartsBlank && len(disks) > 0:
		initializeAgain(tx, d, vd, disks)
	case isGone:
		electRestored(tx, d, vd, disks)
	}
}

// recordContent sets StartsBlank while the winner still shows where its content comes from.
func recordContent(tx *model.Tx, winner *model.Resource, vd model.VolumeDefinition) {
	v, has := winner.Volume(vd.Number)
	isBlank := v.From == nil && !v.TakeOver
	if has && !v.Created && winner.DeletionCount == 0 && vd.StartsBlank != isBlank {
		vd.StartsBlank = isBlank
		tx.PutVolumeDefinition(winner.Definition, vd)
	}
}

func remainingDisks(w *model.World, definition string, number int) []*model.Resource {
	return slices.DeleteFunc(replica.Replicas(w, definition), func(r *model.Resource) bool {
		_, has := r.Volume(number)
		return !has || r.Deleting != nil || r.DRBD == nil || !replica.NeedsMetadata(r)
	})
}

func skipsSync(r *model.Resource, number int) bool {
	v, _ := r.Volume(number)
	return v.Start == string(drbd.StartSkip)
}

// isSettled reports whether a disk is in service on an online node.
func isSettled(w *model.World, r *model.Resource) bool {
	return w.Online(r.Node) && !r.Inactive && r.Toggle == model.ToggleNone
}

// isNeverSynced reports whether a node currently proves that its disk has never received data.
func isNeverSynced(w *model.World, r *model.Resource, number int) bool {
	st, isCurrent := replica.CurrentStatus(w, r)
	vs, _ := st.Volume(number)
	return isCurrent && vs.DiskState == drbd.DiskInconsistent && vs.DRBD != nil && vs.DRBD.NeverSynced
}

// electRestored lets the first disk that has yet to be restored from a snapshot start as the winner.
func electRestored(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition, disks []*model.Resource) {
	var best *model.Resource
	for _, r := range disks {
		v, _ := r.Volume(vd.Number)
		if !isSettled(tx.World, r) || (v.Created && !isNeverSynced(tx.World, r, vd.Number)) {
			return
		}
		if v.From != nil && (best == nil || r.DRBD.NodeID < best.DRBD.NodeID) {
			best = r
		}
	}
	if best != nil {
		changeVolume(tx, best, vd.Number, func(v *model.Volume) { v.Start = string(drbd.StartWinner) })
		replaceWinner(tx, d, vd, best)
	}
}

// initializeAgain hands a blank volume to the last step of hotadd.go, which declares an Inconsistent disk UpToDate.
func initializeAgain(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition, disks []*model.Resource) {
	for _, r := range disks {
		if !isSettled(tx.World, r) || !isNeverSynced(tx.World, r, vd.Number) {
			return
		}
	}
	for _, r := range disks[1:] {
		setStage(tx, r, vd.Number, model.HotAddBlank)
	}
	changeVolume(tx, disks[0], vd.Number, func(v *model.Volume) {
		v.HotAdd, v.Format = model.HotAddInitialize, replica.HasFileSystem(tx.World, d, vd, disks[0], v)
	})
	replaceWinner(tx, d, vd, disks[0])
}

func replaceWinner(tx *model.Tx, d *model.Definition, vd model.VolumeDefinition, winner *model.Resource) {
	// If the deletion of the former winner is canceled, it must not provide data as well.
	old, exists := tx.Resources.Get(d.Name, vd.Props[drbdalloc.KeyWinner])
	if exists && old.Node != winner.Node && replica.NeedsMetadata(old) {
		changeVolume(tx, old, vd.Number, func(v *model.Volume) { v.Start, v.Format = string(drbd.StartFull), false })
	}
	vd.Props = replica.WithProp(vd.Props, drbdalloc.KeyWinner, winner.Node)
	tx.PutVolumeDefinition(d.Name, vd)
}

func changeVolume(tx *model.Tx, r *model.Resource, number int, change func(*model.Volume)) {
	next := *r
	next.Volumes = slices.Clone(r.Volumes)
	for i := range next.Volumes {
		if next.Volumes[i].Number == number {
			change(&next.Volumes[i])
		}
	}
	tx.PutResource(&next)
}
