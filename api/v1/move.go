package v1

// MoveRequest is the body of the requests that drain a storage pool or move the disks of a resource. It is a
// Holdfast extension.
type MoveRequest struct {
	// ToPool is the destination on the same node. If it is empty, the disks move to other nodes.
	ToPool string `json:"to_pool,omitempty"`
	// ToNode is the node to which one disk of a resource moves. If it is empty, the placer chooses.
	ToNode string `json:"to_node,omitempty"`
	// AllowDegraded accepts one replica fewer during a move to ToPool if no node can hold a temporary replica.
	AllowDegraded bool `json:"allow_degraded,omitempty"`
}

// RebuildRequest is the body of the request that recreates the failed disks in a storage pool. It is a Holdfast
// extension.
type RebuildRequest struct {
	// Backing is the new storage of a pool that is unusable, such as "vg/thin". Its name may be unchanged.
	Backing string `json:"backing,omitempty"`
}

// RebalanceRequest is the body of the request that evens out the usage of storage pools. It is a Holdfast extension.
type RebalanceRequest struct {
	// StoragePool restricts the rebalancing to the pools with this name.
	StoragePool string `json:"storage_pool,omitempty"`
}

// RefPlanDetail is the key in ApiCallRc.ObjRefs of a message that describes an effect which is missing from the changes
// of a plan, such as the moves that follow later.
const RefPlanDetail = "PlanDetail"
