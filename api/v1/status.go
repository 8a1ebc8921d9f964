package v1

// ClusterStatus says whether the data is safe, and what needs somebody.
type ClusterStatus struct {
	Resources ResourceTally `json:"resources"`
	Nodes     NodeTally     `json:"nodes"`
	// Needs are ordered: what is worst, and then what has lasted longest, comes first.
	Needs []Need `json:"alerts"`
}

// ResourceTally counts resource definitions that have replicas, by how their data is.
type ResourceTally struct {
	Total int `json:"total"`
	// Whole resources have all copies of their data that they shall have.
	Whole int `json:"healthy"`
	// Unreplicated resources have disks on several nodes, and no DRBD that gives them the same data.
	Unreplicated int `json:"unreplicated"`
	// Awaited resources have copies on nodes that the controller has yet to hear from since
	// it was started; nothing is known to be wrong.
	Awaited int `json:"pending"`
	// Syncing resources can be used while copies of them are being made or brought up to date.
	Syncing int `json:"syncing"`
	// Degraded resources can be used, and lack copies that nothing brings back now.
	Degraded int `json:"degraded"`
	// Unreachable resources have no copy that can be used now.
	Unreachable int `json:"unreachable"`
	// Unknown resources may or may not be usable: the satellites that could tell are offline.
	Unknown int `json:"unknown"`
}

// NodeTally counts nodes with a satellite.
type NodeTally struct {
	Total  int `json:"total"`
	Online int `json:"online"`
	// Awaited nodes have yet to be heard from since the controller was started.
	Awaited int `json:"pending"`
}

// Severities of a Need.
const (
	// NeedCritical: data cannot be used, or is about to be lost or stopped.
	NeedCritical = "critical"
	// NeedWarning: everything can be used, and one more fault may change that.
	NeedWarning = "warning"
)

// Kinds of needs.
const (
	// NeedUnreachable: no copy of a resource's data can be used.
	NeedUnreachable = "unreachable"
	// NeedUnknown: the satellites of all replicas that may be good are offline.
	NeedUnknown = "unknown"
	// NeedService: a service or gateway target runs nowhere, or a node cannot run it as configured.
	NeedService = "service"
	// NeedConfig: a setting refers to an object that does not exist, or is not in effect.
	NeedConfig = "config"
	// NeedSplit: a DRBD connection is StandAlone, with or without a split brain.
	NeedSplit = "split"
	// NeedSuspended: writes are held or refused.
	NeedSuspended = "suspended"
	// NeedHeldBack: nodes get no orders until an operator agrees.
	NeedHeldBack = "safe-mode"
	// NeedOpen: strangers can command the cluster or a node.
	NeedOpen = "unauthenticated"
	// NeedLocked: encrypted volumes wait for the master passphrase.
	NeedLocked = "locked"
	// NeedNode: a node is not heard from, or was given up.
	NeedNode = "node"
	// NeedController: one of several controllers is unreachable, or cannot reach the leader.
	NeedController = "controller"
	// NeedFailed: a satellite could not do what is wanted of a resource.
	NeedFailed = "failed"
	// NeedPool: a storage pool reports a problem.
	NeedPool = "pool"
	// NeedSpace: a storage pool is nearly full.
	NeedSpace = "space"
	// NeedBackup: the last backup of a resource has failed, or is damaged.
	NeedBackup = "backup"
	// NeedCopies: resources have fewer copies than they shall have.
	NeedCopies = "redundancy"
	// NeedUnreplicated: a resource has disks on several nodes, and no DRBD.
	NeedUnreplicated = "unreplicated"
)

// Need is one thing that needs somebody. It comes and goes with its cause.
type Need struct {
	// Kind is one of the constants, such as split.
	Kind     string `json:"kind"`
	Severity string `json:"severity"`
	// What says it in a sentence, Why gives the reason, Correction what to do.
	What       string `json:"message"`
	Why        string `json:"cause,omitempty"`
	Correction string `json:"correction,omitempty"`
	// Command is a command line that helps or shows more.
	Command string `json:"command,omitempty"`
	// Since is when it began, in milliseconds since 1970; 0 where that is not known.
	Since int64 `json:"since,omitempty"`
	// Node, StoragePool and Resource are what it is about, where that is a single object.
	Node        string `json:"node,omitempty"`
	StoragePool string `json:"storage_pool,omitempty"`
	Resource    string `json:"resource,omitempty"`
	// ResourceGroup is the group that asks for what is missing.
	ResourceGroup string `json:"resource_group,omitempty"`
	// Resources are the first of the resources concerned, Count is how many there are.
	Resources []string `json:"resources,omitempty"`
	Count     int      `json:"count,omitempty"`
}

// NeedKinds are all kinds of needs, the worst first.
func NeedKinds() []string {
	return []string{NeedSplit, NeedUnreachable, NeedSuspended, NeedHeldBack, NeedLocked, NeedService, NeedUnknown,
		NeedNode, NeedController, NeedFailed, NeedPool, NeedSpace, NeedBackup, NeedCopies, NeedUnreplicated,
		NeedConfig, NeedOpen}
}

// HeaderStandby marks a 503 response of a controller that has not executed the request, because it is not
// the leader. The request can safely be sent to another controller.
const HeaderStandby = "Holdfast-Standby"
