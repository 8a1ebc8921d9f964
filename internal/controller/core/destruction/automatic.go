package destruction

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/protection"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Enforce records the automatic destructions of a transaction, and reverts those that are not allowed. The code
// that plans a removal normally waits until it is allowed; this is the safeguard against its mistakes. It does not
// fail the transaction, which may also carry a node's report or work for other resources.
func Enforce(tx *model.Tx) {
	acts := find(tx)
	if len(acts) == 0 {
		return
	}
	isApproved := map[string]bool{}
	for _, d := range tx.Touched().Destructions {
		isApproved[d.Object] = true
	}
	for _, a := range acts {
		if isApproved[a.Object] {
			continue
		}
		a.Refusal = refusal(tx, a)
		if a.Refusal != "" {
			revert(tx, a)
		}
		tx.RecordDestruction(a.Destruction)
	}
}

// refusal returns why an automatic destruction is not allowed, or "".
func refusal(tx *model.Tx, a act) string {
	switch {
	case a.Reason == reasonNone:
		return reasonNone
	case a.kind == kindSnapshot && protection.IsViolated(tx.World, a.snapshot):
		return "it is protected"
	case a.kind == kindOverwrite && checkSubstitute(tx.World, a, nil) != nil:
		return "the replica that would replace it has lost its storage"
	case a.kind == kindDisk && !isIncomplete(tx.Base(), a.definition):
		return diskRefusal(tx, a)
	}
	return ""
}

func diskRefusal(tx *model.Tx, a act) string {
	// The removal of a disk ends the findings about it.
	w, mayDiffer := tx.World, tx.Base().ReplicasMayDiffer(a.definition) && !endsScrub(tx, a.definition)
	switch now, _ := w.Resources.Get(a.Resource, a.Node); {
	case now.Deleting != nil && replica.IsInUse(w, now):
		return "it is in use"
	case a.replica.MayHaveUnseenWrites:
		return "its node may have written to it while its satellite was offline"
	case !w.Online(a.Node) && replica.MayWriteUnseen(tx.Base(), a.replica): // the removal itself may turn quorum off
		return "its node is offline, and may have been writing to it"
	case !replica.HasDataElsewhere(w, a.replica):
		return "no other replica is known to have its data"
	case mayDiffer && replica.IsUpToDate(w, a.replica) && !replica.HasFailedDisk(w, a.replica):
		return "a scrub has found that the replicas differ"
	}
	return ""
}

// endsScrub reports whether a transaction replaces the findings about a resource.
func endsScrub(tx *model.Tx, old *model.Definition) bool {
	now, _ := tx.Definitions.Get(old.Name)
	return now.Scrubs != old.Scrubs && !tx.ReplicasMayDiffer(now)
}

func revert(tx *model.Tx, a act) {
	switch {
	case a.snapshot != nil:
		tx.RevertSnapshot(a.snapshot)
	case a.isRepair:
		tx.RevertDefinition(a.definition)
	case a.replica != nil:
		tx.RevertResource(a.replica)
	default:
		tx.RevertDefinition(a.definition)
		for r := range tx.Base().Resources.Under(a.Resource) {
			tx.RevertResource(r)
		}
	}
}
