package placer

// State is the outcome for a pool.
type State string

// States of a Decision.
const (
	Chosen   State = "chosen"
	Eligible State = "eligible"
	Rejected State = "rejected"
)

// Code is the machine-readable reason for a pool's state. Codes are part of the API.
type Code string

// Codes of rejected pools, in the order of the filters.
const (
	CodeUnknownNode         Code = "unknown_node"
	CodeDisklessMismatch    Code = "wrong_class"
	CodeOffline             Code = "offline"
	CodeMinIOSize           Code = "min_io_size"
	CodeDeleting            Code = "node_deleting"
	CodeEvacuating          Code = "node_evacuating"
	CodeMaintenance         Code = "node_in_maintenance"
	CodeEvicted             Code = "node_evicted"
	CodeNotListed           Code = "node_not_listed"
	CodeReplicasOnSame      Code = "replicas_on_same"
	CodeForbiddenValue      Code = "forbidden_value"
	CodeReplicasOnDifferent Code = "replicas_on_different"
	CodeAutoplaceTarget     Code = "autoplace_target"
	CodeLayer               Code = "layer_unsupported"
	CodeProvider            Code = "provider_unsupported"
	CodeAlreadyHasReplica   Code = "already_deployed"
	CodeDoNotPlaceWith      Code = "not_place_with"
	CodeRequirementNotMet   Code = "requirement"
	CodeNoCapacity          Code = "capacity_unknown"
	CodeFull                Code = "pool_full"
	CodeNotEnoughSpace      Code = "not_enough_space"
	CodeThinFree            Code = "thin_pool_low"
	CodeNoRoomForData       Code = "no_room_for_data"
	CodeFailingDisk         Code = "failing_disk"
	CodePoolNotListed       Code = "pool_not_listed"
	CodeKindNotListed       Code = "provider_not_listed"
	CodeSharedSpace         Code = "shared_space_used"
	CodeMixing              Code = "mixing_not_allowed"
)

// Codes of pools that passed the filters.
const (
	CodeChosen              Code = "chosen"
	CodeNotNeeded           Code = "not_needed"
	CodeLowerScore          Code = "lower_score"
	CodeNodeTaken           Code = "node_taken"
	CodeConflictsWithChosen Code = "does_not_combine"
	CodeUnsatisfied         Code = "not_enough_others"
)

// Decision is the placer's decision for one pool. Pool is the pointer that the caller passed in.
type Decision struct {
	*Pool
	State State
	Code  Code
	// Score is set only for pools that passed the filters.
	Score float64
	cause *cause
}

// cause holds the details of a reason. It is formatted only on demand. item is what the code refers to, such as a
// pool, a property or the requested list. observed is what the placer found, such as the node's value of that
// property or the node of a conflicting replica. For CodeConflictsWithChosen, item describes the conflict.
type cause struct {
	code       Code
	item       string
	observed   string
	want, have int64
}

// UsableKiB returns the space available to new volumes in the pool.
func (d *Decision) UsableKiB() int64 { return UsableKiB(d.Pool) }

// Result is a placement with the reasons for it.
type Result struct {
	Resource string
	Diskless bool
	// Wanted is the place count that results from the query. Deployed is the number of replicas that count
	// toward it. Needed is the number of replicas that remained to be placed; it is negative if there is a
	// surplus.
	Wanted   int
	Deployed int
	Needed   int
	// Chosen holds the decisions for the chosen pools, best score first.
	Chosen []Decision
	// Decisions has one entry per pool, sorted by node and pool name.
	Decisions []Decision
	// Exact is true if no combination has a higher total score. It is false only if the constraints were too
	// complex for an exhaustive search.
	Exact bool
	// ScoreSum is the total score of the chosen pools.
	ScoreSum float64
	// deployedOn lists the nodes of the replicas counted in Deployed.
	deployedOn []string
}
