package rules

import (
	"cmp"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// reconcileQuorum updates the DRBD quorum option of a definition after its replicas have changed.
func reconcileQuorum(tx *model.Tx, d *model.Definition) {
	in := replica.QuorumInput(tx.World, d)
	if len(in.Members) == 0 {
		return
	}
	decision := replica.DecideQuorum(tx.World, in)
	turnsOff := decision.Value == drbd.QuorumOff && in.Current == drbd.QuorumMajority
	if turnsOff && in.SetBy != drbd.QuorumByUser && mayBePartitioned(tx, d) {
		return // it would allow a split brain
	}
	if decision.Changed && (!turnsOff || !isAddingThirdDisk(tx, d)) {
		setQuorum(tx, d, decision)
	}
}

// trackQuorumSetting maintains model.Resource.MayIgnoreQuorum. Each node enforces only the setting that it has applied.
func trackQuorumSetting(tx *model.Tx, d *model.Definition) {
	usesQuorum := replica.UsesQuorum(tx.World, d)
	for _, r := range replicas(tx, d.Name) {
		// A replica that is leaving gets no settings anymore.
		if r.DRBD == nil || membership.IsLeaving(r) || r.MayIgnoreQuorum != usesQuorum {
			continue
		}
		mayBeTold := tx.Online(r.Node) || replica.IsNodeUndecided(tx.World, r.Node)
		if (usesQuorum && hasAppliedConfig(tx, r)) || (!usesQuorum && mayBeTold && replica.NeedsMetadata(r)) {
			next := *r
			next.MayIgnoreQuorum = !usesQuorum
			tx.PutResource(&next)
		}
	}
}

// trackUnseenWrites maintains model.Resource.MayHaveUnseenWrites. It must see a replica whose node has just gone
// offline before decideMembership excludes it.
func trackUnseenWrites(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if has := replica.KeepsUnseenWrites(tx.Base(), tx.World, r); has != r.MayHaveUnseenWrites {
			next := *r
			next.MayHaveUnseenWrites = has
			tx.PutResource(&next)
		}
	}
}

func hasAppliedConfig(tx *model.Tx, r *model.Resource) bool {
	st, ok := replica.CurrentStatus(tx.World, r)
	return ok && tx.Online(r.Node) && (st.Progress == model.ProgressReady || (st.DRBD != nil && st.DRBD.ConfigApplied))
}

func mayBePartitioned(tx *model.Tx, d *model.Definition) bool {
	return awaitsFirstReports(tx, d) || replica.HasDisconnectedDisks(tx.World, d.Name, "")
}

// isAddingThirdDisk reports whether a resource with at least two diskful replicas is getting another one.
// Quorum must not be turned off while that replica is being added, because a disconnected node could then
// continue on its own.
func isAddingThirdDisk(tx *model.Tx, d *model.Definition) bool {
	disks, adding := 0, false
	for _, r := range replicas(tx, d.Name) {
		if isPendingDiskful(r) || (replica.IsAddingDisk(r) && r.Deleting == nil) {
			adding = true
		} else if replica.HasActiveDisk(r) {
			disks++
		}
	}
	return adding && disks > 1
}

func setQuorum(tx *model.Tx, d *model.Definition, decision drbd.QuorumDecision) {
	next := *d
	next.Props = replica.WithProp(d.Props, replica.KeyQuorum, decision.Value)
	tx.PutDefinition(&next)
	code := v1.InfoPropSet
	if decision.Value == drbd.QuorumOff {
		code = v1.InfoPropRemoved
	}
	tx.Note(v1.ApiCallRc{RetCode: code | v1.MaskResourceDefinition | v1.MaskModify,
		Message: "Property '" + replica.KeyQuorum + "' of resource definition '" + d.Name + "' was changed from '" +
			cmp.Or(d.Props[replica.KeyQuorum], "unset") + "' to '" + decision.Value + "' automatically.",
		Cause: decision.Reason, ObjRefs: map[string]string{"RscDfn": d.Name}})
}
