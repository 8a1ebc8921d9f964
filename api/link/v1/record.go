package link

import "encoding/json"

// PathInventory is the endpoint that returns a node's Inventory.
const PathInventory = "/link/inventory"

// NodeRecord is the key of the record of the node itself. It cannot collide with a resource name.
const NodeRecord = "/node"

// Records is the part of a controller's database that concerns one node. The satellite stores it without
// interpreting it, so that the database can be rebuilt from the nodes.
type Records struct {
	// Cluster is the ID of the cluster that the records belong to.
	Cluster string `json:"cluster,omitempty"`
	// Items holds the records by resource, and under NodeRecord. In a Set that is not full, a record without data
	// is deleted.
	Items map[string]Record `json:"items,omitempty"`
}

// Record describes a resource or a node as it was at a revision of the database.
type Record struct {
	Revision uint64          `json:"revision,omitempty"`
	Data     json.RawMessage `json:"data,omitempty"`
}

// InventoryRequest asks for the Inventory of a node. It changes nothing.
type InventoryRequest struct {
	Fence Fence `json:"fence"`
}

// Inventory is what a node knows about its resources without a controller.
type Inventory struct {
	Records Records `json:"records"`
	// Former holds the NodeRecord of the cluster to which the node belonged before, if any.
	Former Records `json:"former,omitzero"`
	// DRBD holds the configuration with which each replicated resource runs.
	DRBD map[string]*DRBD `json:"drbd,omitempty"`
	// Tags lists the ownership tags of the devices in the node's pools. If ScanProblem is set, it is incomplete.
	Tags        []string `json:"tags,omitempty"`
	ScanProblem string   `json:"scan_problem,omitempty"`
	// DeviceNames maps each of the Tags to the name of its device.
	DeviceNames map[string]string `json:"device_names,omitempty"`
	// Uses lists the replicas that are in use or connected to a Primary, according to a new scan.
	Uses []Use `json:"uses,omitempty"`
}

// Use describes a replica on which an application depends.
type Use struct {
	Resource string `json:"resource"`
	// UUID identifies the replica.
	UUID string `json:"uuid"`
	// Local is set if the replica itself is open or Primary, or if its state cannot be read.
	Local bool `json:"local,omitempty"`
	// Peers lists the connected nodes: all of them if Local is set, and otherwise those that are Primary.
	Peers []string `json:"peers,omitempty"`
}

// MaxOrphans is the number of orphans that are reported for one pool.
const MaxOrphans = 1000

// Orphan is a device that is named like a volume, but for which the node has no instruction.
type Orphan struct {
	Resource string `json:"resource"`
	Volume   int    `json:"volume"`
	// UUID is the ownership tag. It is empty if the device has none.
	UUID    string `json:"uuid,omitempty"`
	SizeKiB int64  `json:"size_kib"`
	Open    bool   `json:"open,omitempty"`
}
