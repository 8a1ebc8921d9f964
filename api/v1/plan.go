package v1

// Plan is the response to a mutating request with dry_run=true. It describes what would change, on which
// nodes, with which commands, and how data redundancy would be affected. A dry run changes nothing.
type Plan struct {
	// Messages holds the response entries that the real request would return.
	Messages []ApiCallRc `json:"messages,omitempty"`
	// Changes lists the changes to the desired state.
	Changes []PlanChange `json:"changes,omitempty"`
	// Nodes lists the steps that each node would run.
	Nodes []NodePlan `json:"nodes,omitempty"`
	// Redundancy describes how data redundancy would change.
	Redundancy []RedundancyChange `json:"redundancy,omitempty"`
	// Placement holds the placer's decision for each candidate.
	Placement []PlacementDecision `json:"placement,omitempty"`
}

// PlanAction is the kind of change to an object of the desired state.
type PlanAction string

// The actions of a PlanChange.
const (
	PlanActionCreate  PlanAction = "create"
	PlanActionModify  PlanAction = "modify"
	PlanActionDestroy PlanAction = "destroy"
)

// PlanChange is one change of the desired state.
type PlanChange struct {
	// Object is the kind of the object, such as "resource".
	Object string `json:"object"`
	Name   string `json:"name"`
	// Node is empty for objects that do not belong to a node.
	Node    string     `json:"node,omitempty"`
	Action  PlanAction `json:"action"`
	Details string     `json:"details,omitempty"`
}

// NodePlan lists the steps that one node would run.
type NodePlan struct {
	Node string `json:"node"`
	// Reachable is false if the node could not be queried. Reason then explains why.
	Reachable bool       `json:"reachable"`
	Reason    string     `json:"reason,omitempty"`
	Steps     []PlanStep `json:"steps,omitempty"`
}

// Comparison lists the steps that the nodes would run to match the controller's current desired state.
type Comparison struct {
	// SafeMode is the reason why the controller is in safe mode and sends no instructions to the nodes. It is
	// empty in normal operation.
	SafeMode string     `json:"safe_mode,omitempty"`
	Nodes    []NodePlan `json:"nodes"`
	// Missing describes, in safe mode, the resources and changes that only the nodes have recorded.
	Missing []string `json:"missing,omitempty"`
}

// PlanStep is one command or file change on a node.
type PlanStep struct {
	Resource    string `json:"resource,omitempty"`
	Volume      *int32 `json:"volume,omitempty"`
	Layer       string `json:"layer,omitempty"`
	Command     string `json:"command"`
	Reason      string `json:"reason,omitempty"`
	Effect      string `json:"effect,omitempty"`
	Destructive bool   `json:"destructive,omitempty"`
}

// RedundancyChange compares the redundancy of a resource before and after a change.
type RedundancyChange struct {
	Resource string `json:"resource"`
	Before   string `json:"before"`
	After    string `json:"after"`
	Warning  string `json:"warning,omitempty"`
}

// PlacementDecision is the placer's decision about one storage pool.
type PlacementDecision struct {
	Node        string  `json:"node"`
	StoragePool string  `json:"storage_pool,omitempty"`
	Decision    string  `json:"decision"`
	Score       float64 `json:"score,omitempty"`
	Reason      string  `json:"reason,omitempty"`
	// Code is a stable, machine-readable name for the reason.
	Code string `json:"code,omitempty"`
}
