package rules

import (
	"cmp"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// keepQuorum writes DRBD's option quorum to the definitions whose replicas have
// changed.
func keepQuorum(tx *model.Tx, d *model.Definition) {
	in := replica.Quorum(tx.World, d)
	if len(in.Members) == 0 {
		return
	}
	got := drbd.Quorum(in)
	ends := got.Value == drbd.QuorumOff && in.Current == drbd.QuorumMajority
	if got.Changed && (!ends || !replaces(tx, d)) {
		setQuorum(tx, d, got)
	}
}

// replaces tells whether two or more copies get a further copy, so that the quorum is not to end for
// the time until the new copy is there: quorum off would let a node that is cut off go on alone.
func replaces(tx *model.Tx, d *model.Definition) bool {
	disks, comes := 0, false
	for _, r := range replicas(tx, d.Name) {
		if begun(r) || replica.Adding(r) && r.Deleting == nil {
			comes = true
		} else if replica.HasDisk(r) {
			disks++
		}
	}
	return comes && disks > 1
}

func setQuorum(tx *model.Tx, d *model.Definition, got drbd.QuorumDecision) {
	next := *d
	next.Props = replica.WithProp(d.Props, replica.KeyQuorum, got.Value)
	tx.PutDefinition(&next)
	code := v1.InfoPropSet
	if got.Value == drbd.QuorumOff {
		code = v1.InfoPropRemoved
	}
	tx.Note(v1.ApiCallRc{RetCode: code | v1.MaskResourceDefinition | v1.MaskModify,
		Message: "Property '" + replica.KeyQuorum + "' of resource definition '" + d.Name + "' was changed from '" +
			cmp.Or(d.Props[replica.KeyQuorum], "unset") + "' to '" + got.Value + "' automatically.",
		Cause: got.Why, ObjRefs: map[string]string{"RscDfn": d.Name}})
}
