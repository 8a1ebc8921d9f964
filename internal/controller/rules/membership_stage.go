package rules

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow/joining"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// advanceStages lets peers do without a replica that is deleted or deactivated, but not before it has
// let go. A deleted replica is then gone altogether; if its satellite is away, the kernels of its
// peers tell whether they still reach it. A joining replica becomes a member once all peers know of
// it.
func advanceStages(tx *model.Tx, d *model.Definition) {
	for _, r := range replicas(tx, d.Name) {
		if r.DRBD == nil {
			continue
		}
		m, out := r.DRBD.Membership, membership.Out(r)
		switch leaves := r.Deleting != nil || r.Inactive; {
		case leaves && !out && hasLetGo(tx, r):
			m.Stage = model.StageOut
		case !leaves && out && !stillJoins(tx, r):
			m.Stage = model.StageMember
		}
		remember(tx, r, m)
	}
}

func hasLetGo(tx *model.Tx, r *model.Resource) bool {
	if tx.Online(r.Node) {
		st, ok := replica.Reported(tx.World, r)
		return r.Inactive && ok && st.Progress == model.ProgressReady && st.DRBD == nil
	}
	return !membership.Stays(r) && replica.Unreached(tx.World, r)
}

// stillJoins tells whether a replica with a disk waits for nodes to know of it. A diskless
// replica cannot have old data, and waits for nobody.
func stillJoins(tx *model.Tx, r *model.Resource) bool {
	return replica.HasMetadata(r) && !joining.MayCome(tx.World, r)
}
