// Package joining is the flow by which a replica begins to take part in replication: a further copy of
// data, or a replica that is activated again. Every connected node must have it in its DRBD
// configuration first, since a kernel sends writes to the peers in its own configuration alone.
//
// The rule about membership takes the step, as it decides about all peers at once.
package joining

import (
	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/membership"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/workflow"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is the flow, for the list of all.
func Flow() workflow.Flow {
	return workflow.Flow{Name: "let replicas join", Waits: waits, Foresee: foresee}
}

// MayCome tells whether a copy that is about to take part waits for nobody any more.
func MayCome(w *model.World, r *model.Resource) bool {
	if !membership.Announced(r) {
		return false
	}
	untold, powerless := replica.Awaited(w, r)
	return len(untold)+len(powerless) == 0
}

func waits(w *model.World, d *model.Definition) []workflow.Wait {
	var out []workflow.Wait
	for _, r := range replica.Replicas(w, d.Name) {
		if !membership.Joining(r) {
			continue
		}
		wait := workflow.Wait{Node: r.Node, Missing: "the replica is about to take part", Soon: true}
		if missing, why, fix := Awaits(w, r); missing != "" {
			wait.Missing, wait.Why, wait.Fix = "the replica "+missing, why, fix
		}
		out = append(out, wait)
	}
	return out
}

// Awaits says which nodes a copy that is about to take part waits for; empty for none.
func Awaits(w *model.World, r *model.Resource) (missing, why, fix string) {
	untold, powerless := replica.Awaited(w, r)
	switch {
	case len(powerless) > 0:
		return "waits for a quorum of " + describe.NodeNames(powerless), "too few nodes see each other there, so the data may be old, and the vote of a new copy must not make it usable",
			"Bring the other nodes, or the network between them, back; it goes on by itself. Use 'node lost' for nodes that will never come back."
	case len(untold) > 0:
		return "waits for " + describe.NodeNames(untold), "what is written on a node that does not know of it yet would not reach it",
			"Start the satellites there; it goes on by itself."
	}
	return "", "", ""
}

func foresee(tx *model.Tx, d *model.Definition) bool {
	moved := false
	for _, r := range replica.Replicas(tx.World, d.Name) {
		if !membership.Joining(r) {
			continue
		}
		next, own := *r, *r.DRBD
		own.Membership.Stage, next.DRBD = model.StageMember, &own
		tx.PutResource(&next)
		moved = true
	}
	return moved
}
