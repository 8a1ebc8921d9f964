package lifecycle

import (
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/operation"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Joining returns the workflow in which a replica starts to replicate, either as an additional replica of
// existing data or after reactivation. Every connected node must first have the replica in its DRBD
// configuration, because DRBD sends writes only to the peers in its local configuration.
//
// It has no Advance function. The membership rule in package rules makes the replica a member,
// because it decides for all peers at once.
func Joining() operation.Workflow {
	return operation.Workflow{Name: "join replicas", Waits: joinWaits, Simulate: simulateJoin}
}

// MayJoin reports whether a new diskful replica no longer has to wait for any node.
func MayJoin(w *model.World, r *model.Resource) bool {
	if !membership.IsDiskVisible(r) || replica.NodeWithoutQuorumSetting(w, r) != "" {
		return false
	}
	unaware, withoutQuorum := replica.BlockingNodes(w, r)
	return len(unaware)+len(withoutQuorum) == 0
}

func joinWaits(w *model.World, d *model.Definition) []operation.Wait {
	var out []operation.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if !membership.IsJoining(r) {
			continue
		}
		wait := operation.Wait{Node: r.Node, Missing: "the replica is about to join", EndsSoon: true}
		if missing, reason, fix := DescribeBlockers(w, r); missing != "" {
			wait.Missing, wait.Reason, wait.Correction = "the replica "+missing, reason, fix
		}
		out = append(out, wait)
	}
	return out
}

// DescribeBlockers describes the nodes that a new diskful replica is waiting for. All results are empty if
// there are none.
func DescribeBlockers(w *model.World, r *model.Resource) (missing, reason, fix string) {
	unaware, withoutQuorum := replica.BlockingNodes(w, r)
	switch {
	case len(withoutQuorum) > 0:
		return "is waiting for quorum on " + describe.NodeNames(withoutQuorum), "too few nodes are connected there, " +
				"so the data may be stale, and the vote of a new replica must not give it quorum",
			"Bring the other nodes back or repair the network between them; " +
				"the operation then continues automatically. Use 'node lost' for nodes that are permanently lost."
	case len(unaware) > 0:
		return "is waiting for " +
				describe.NodeNames(unaware), "writes on a node that does not know about the replica yet " +
				"would not reach it",
			"Start the satellites on those nodes; the operation then continues automatically."
	}
	return "", "", ""
}

func simulateJoin(tx *model.Tx, d *model.Definition) bool {
	advanced := false
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if !membership.IsJoining(r) {
			continue
		}
		next, drbdState := *r, *r.DRBD
		drbdState.Membership.Stage = model.StageMember
		next.DRBD = &drbdState
		tx.PutResource(&next)
		advanced = true
	}
	return advanced
}
