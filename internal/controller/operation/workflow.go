// Package operation defines the kinds of work that outlast a request. Features declare them, and package runtime
// executes them.
//
//   - A Workflow is a change in several phases, each of which waits for the reports of nodes. The rules advance it in
//     the transaction that stores a report. Waiting requests, 'explain resource' and dry runs use the same declaration.
//   - A Kind is an operation that users can list, wait for and cancel. It may request an effect, such as a snapshot.
//   - A Timer is work that depends on time, such as an eviction.
//   - A Job is work for one resource that a schedule demands, such as a backup.
//
// Invariants: the current phase is part of the stored objects, so a workflow resumes after a controller
// restart at any point. A workflow that cannot proceed reports what it is waiting for.
package operation

import (
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Workflow is one kind of multi-phase change. Its functions are pure.
type Workflow struct {
	// Name describes the workflow, such as "grow volumes".
	Name string
	// Advance takes the next step for a definition if the nodes' reports allow it, and otherwise writes
	// nothing. It is nil if other code, such as the membership rule, takes the steps.
	Advance func(tx *model.Tx, d *model.Definition)
	// DependsOnOnline is set if the next step may depend on which nodes are online. Advance is then also
	// called when a node with a replica of the definition goes online or offline.
	DependsOnOnline bool
	// Waits returns the pending phases and what they are waiting for. It returns nothing if no change is in
	// progress.
	Waits func(w *model.World, d *model.Definition) []Wait
	// Simulate takes the next step as if all nodes had reported success, and reports whether there was a step
	// to take. It is used for plans, and its writes are never stored. It is nil if the later steps require no
	// work on the nodes.
	Simulate func(tx *model.Tx, d *model.Definition) bool
	// Kinds defines the operations of a workflow that users can list, wait for and cancel. Advance ends them,
	// so that the result is stored together with the change that decides it.
	Kinds []Kind
}

// Wait describes a phase that has not completed yet.
type Wait struct {
	// Node is the node whose replica is changing. It is empty if the change concerns the entire resource.
	Node string
	// Object is the object that is changing, and Desired and Observed are its states. All three are empty if
	// the object is the replica on Node.
	Object, Desired, Observed string
	// Missing describes what has not happened yet, and Reason why. Correction says what a user can do; it is
	// empty if the workflow continues automatically.
	Missing, Reason, Correction string
	// EndsSoon is set if the online nodes can complete the workflow without copying data. API requests wait
	// for such a workflow.
	EndsSoon bool
}

// Concerns reports whether the change involves the replica on a node.
func (w *Wait) Concerns(node string) bool {
	return w.Node == "" || model.Key(w.Node) == model.Key(node)
}
