package v1

// Tolerance is the largest failure that a resource or the controllers are certain to survive in their current state.
type Tolerance string

// The levels of tolerance.
const (
	// ToleratesNothing means that the failure of one node can stop the service.
	ToleratesNothing Tolerance = "nothing"
	// ToleratesNode means that the service survives the failure of any one node.
	ToleratesNode Tolerance = "one node"
	// ToleratesZone means that the service survives the failure of all nodes in any one zone.
	ToleratesZone Tolerance = "any one zone"
)

// ToleranceCounts counts the resources that have disks or depend on one snapshot, by their Tolerance.
type ToleranceCounts struct {
	Zone    int `json:"zone"`
	Node    int `json:"node"`
	Nothing int `json:"nothing"`
	// Controllers is what the API tolerates. Volume I/O does not depend on it.
	Controllers Tolerance `json:"controllers"`
}

// FailureOutcome is what becomes of a resource in a failure.
type FailureOutcome string

// The outcomes of a failure.
const (
	// FailureSurvived means that the resource stays writable on other nodes.
	FailureSurvived FailureOutcome = "writable"
	// FailureNoQuorum means that the data remains on other nodes, but cannot be written.
	FailureNoQuorum FailureOutcome = "no quorum"
	// FailureNoData means that no other node is known to have all the data.
	FailureNoData FailureOutcome = "no data"
)

// FailureReport predicts the consequences if nodes failed now. Without nodes, it lists what each resource tolerates.
type FailureReport struct {
	// Nodes are the nodes that are assumed to fail.
	Nodes []string `json:"nodes"`
	// UnknownZone lists those of the Nodes that are included only because they have no zone.
	UnknownZone []string `json:"unknown_zone,omitempty"`
	// ControllerSurvives is set if there are several controllers, and says whether one of them could lead.
	ControllerSurvives *bool `json:"controller_survives,omitempty"`
	// Resources lists the affected resources, worst first.
	Resources []ResourceFailure `json:"resources"`
}

// ResourceFailure is the prediction for one resource.
type ResourceFailure struct {
	Name      string    `json:"name"`
	Tolerates Tolerance `json:"tolerates"`
	// Outcome and Replicas, the number of up-to-date disks that remain, are set if nodes are assumed to fail.
	Outcome  FailureOutcome `json:"outcome,omitempty"`
	Replicas int            `json:"replicas,omitempty"`
	// Cause explains a bad Outcome or, without an Outcome, why the resource does not tolerate more.
	Cause string `json:"cause,omitempty"`
	// Interrupted lists the failed nodes that use the resource. Their applications must be started elsewhere.
	Interrupted []string `json:"interrupted,omitempty"`
}
