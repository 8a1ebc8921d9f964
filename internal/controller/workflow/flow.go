// Package workflow is the contract of a change in phases: one that takes several steps on several
// nodes, where each step needs what the nodes have reported about the step before. One folder
// below this one holds one flow; all/ lists them. The controller's rules take the steps.
// Calls that wait, 'explain resource' and plans (--dry-run) go over the same list.
//
// Invariant: the phase is part of the stored objects, so that a flow goes on after a restart of
// the controller at any point; and a flow that cannot go on says what it needs.
package workflow

import (
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Flow is one kind of change in phases. Its functions are pure.
type Flow struct {
	// Name says what happens, such as "grow volumes".
	Name string
	// Advance takes the next step for a definition, if what the nodes have reported allows it;
	// otherwise it writes nothing. It is nil where the rule about membership takes the steps.
	Advance func(tx *model.Tx, d *model.Definition)
	// Online tells that the next step may depend on which nodes are online: Advance is called also
	// when a node with a replica of a definition comes or goes.
	Online bool
	// Waits says what has not happened yet, and what it waits for; nothing where no change is
	// under way.
	Waits func(w *model.World, d *model.Definition) []Wait
	// Foresee takes the next step as if all nodes had reported well, and tells whether there is
	// such a step. It is for plans, and what it writes is never stored. Nil is a flow whose later
	// steps give the nodes nothing to do.
	Foresee func(tx *model.Tx, d *model.Definition) bool
}

// Wait is a phase that is not over yet.
type Wait struct {
	// Node is the node whose replica changes; empty where the change is one of the whole resource.
	Node string
	// Object is what changes, with the state that is wanted and the present one. All three are empty
	// where it is the replica on Node.
	Object, Wanted, Have string
	// Missing is what has not happened yet, Why is the reason, and Fix says what a user can do about
	// it; Fix is empty where the flow goes on by itself.
	Missing, Why, Fix string
	// Soon tells that the nodes that are online bring the flow to its end without copying data: a
	// call waits for that.
	Soon bool
}

// Concerns tells whether the replica on a node takes part in the change.
func (w *Wait) Concerns(node string) bool {
	return w.Node == "" || model.Key(w.Node) == model.Key(node)
}
