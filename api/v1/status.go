package v1

// ClusterStatus summarizes the health of the cluster and lists its alerts.
type ClusterStatus struct {
	Resources ResourceCounts `json:"resources"`
	Nodes     NodeCounts     `json:"nodes"`
	// Tolerance says which failures the resources and the controllers would survive now.
	Tolerance ToleranceCounts `json:"tolerance"`
	// Controllers lists the controllers by name, if there are several.
	Controllers []ControllerMember `json:"controllers,omitempty"`
	// Alerts is sorted by severity, most severe first, and then by age, oldest first.
	Alerts []Alert `json:"alerts"`
}

// ControllerMember is one of several controllers, as the leader sees it.
type ControllerMember struct {
	Name string `json:"name"`
	// State is "leader", "standby", "loading", "unknown" or "unreachable".
	State string `json:"state"`
}

// States of a ControllerMember.
const (
	// MemberLeader is the controller that makes all changes.
	MemberLeader = "leader"
	// MemberStandby is a controller that is ready to take over.
	MemberStandby = "standby"
	// MemberLoading is a controller that forwards requests, but must load the database before it can take over.
	MemberLoading = "loading"
	// MemberUnknown is a controller whose heartbeat is late.
	MemberUnknown = "unknown"
	// MemberUnreachable is a controller that is not running, or cannot reach the database or the leader.
	MemberUnreachable = "unreachable"
)

// ResourceCounts counts the resource definitions that have replicas, by health.
type ResourceCounts struct {
	Total int `json:"total"`
	// Healthy resources have all their desired replicas.
	Healthy int `json:"healthy"`
	// Unreplicated resources have disks on several nodes, but no DRBD layer that keeps them in sync.
	Unreplicated int `json:"unreplicated"`
	// Pending resources have replicas on nodes that have not connected since the controller started, or
	// replicas that DRBD is still connecting. No problem is known.
	Pending int `json:"pending"`
	// Syncing resources are usable while replicas are being created or resynchronized.
	Syncing int `json:"syncing"`
	// Degraded resources are usable, but are missing replicas that are not currently being restored.
	Degraded int `json:"degraded"`
	// Unavailable resources currently have no usable replica.
	Unavailable int `json:"unreachable"`
	// Unknown resources may or may not be usable, because the satellites that could report their state are
	// offline.
	Unknown int `json:"unknown"`
}

// NodeCounts counts the nodes that run a satellite.
type NodeCounts struct {
	Total  int `json:"total"`
	Online int `json:"online"`
	// Pending nodes have not connected since the controller started.
	Pending int `json:"pending"`
	// Maintenance counts the nodes in maintenance mode, whether or not they are online.
	Maintenance int `json:"maintenance,omitempty"`
	// Simulated counts the nodes whose property Aux/holdfast/simulated is true, as in the demo.
	Simulated int `json:"simulated,omitempty"`
}

// PropSimulated is the property that marks a node whose disks and I/O are not real.
const PropSimulated = "Aux/holdfast/simulated"

// The severities of an Alert.
const (
	// AlertCritical means that data is or may be unavailable, or is about to be lost or become unavailable.
	AlertCritical = "critical"
	// AlertWarning means that no data is known to be unavailable, but one more failure may change that.
	AlertWarning = "warning"
)

// The kinds of alerts.
const (
	// AlertUnavailable means that a resource has no usable replica, or that its rollback is waiting.
	AlertUnavailable = "unreachable"
	// AlertUnknown means that the satellites of all possibly UpToDate replicas are offline.
	AlertUnknown = "unknown"
	// AlertService means that a service or gateway target is not running on any node, or that a node cannot
	// run it as configured.
	AlertService = "service"
	// AlertConfig means that a setting refers to an object that does not exist, or is not in effect.
	AlertConfig = "config"
	// AlertStandAlone means that a DRBD connection is StandAlone, with or without a split brain.
	AlertStandAlone = "split"
	// AlertSuspended means that writes are suspended or rejected.
	AlertSuspended = "suspended"
	// AlertSafeMode means that the controller sends no instructions to the nodes until an operator confirms.
	AlertSafeMode = "safe-mode"
	// AlertUnauthenticated means that unauthenticated clients can control the cluster or a node.
	AlertUnauthenticated = "unauthenticated"
	// AlertLocked means that encrypted volumes or backup transfers are waiting for the master passphrase.
	AlertLocked = "locked"
	// AlertNode means that a node is offline or has been evicted, or that an evacuation or a migration is
	// blocked.
	AlertNode = "node"
	// AlertQuarantined means that the controller has disconnected a node because it sent invalid data.
	AlertQuarantined = "quarantined"
	// AlertController means that a controller of a highly available cluster is unreachable or cannot reach
	// the leader, or that the leader cannot serve HTTPS.
	AlertController = "controller"
	// AlertFailed means that a satellite could not bring a replica or a snapshot to its desired state, or
	// that a rollback has failed.
	AlertFailed = "failed"
	// AlertPool means that a storage pool reports a problem.
	AlertPool = "pool"
	// AlertSpace means that a storage pool is nearly full.
	AlertSpace = "space"
	// AlertBackup means that a backup, a restore test or an automatic snapshot has failed, or that a backup
	// is damaged.
	AlertBackup = "backup"
	// AlertOperation means that an operation has failed and has been neither acknowledged nor repeated,
	// a copy is waiting for an offline node, or a new volume cannot be added.
	AlertOperation = "operation"
	// AlertScrub means that a scrub has found different data, or has repaired a replica.
	AlertScrub = "scrub"
	// AlertRedundancy means that a replica is missing, outdated or out of sync, or that a replication link
	// is down or stalled.
	AlertRedundancy = "redundancy"
	// AlertUnreplicated means that a resource has disks on several nodes but no DRBD layer.
	AlertUnreplicated = "unreplicated"
)

// Alert is a condition that requires an operator's attention. It exists only as long as its cause does.
type Alert struct {
	// Kind is one of the alert kinds, such as AlertStandAlone.
	Kind     string `json:"kind"`
	Severity string `json:"severity"`
	// Message describes the condition in one sentence. Cause gives the reason, and Correction the remedy.
	Message    string `json:"message"`
	Cause      string `json:"cause,omitempty"`
	Correction string `json:"correction,omitempty"`
	// Command is a command line that fixes the problem or shows details.
	Command string `json:"command,omitempty"`
	// Runbook is the URL of the instructions for this kind of alert.
	Runbook string `json:"runbook,omitempty"`
	// Since is the start of the condition in Unix milliseconds, or 0 if it is unknown.
	Since int64 `json:"since,omitempty"`
	// Node, StoragePool and Resource identify the affected object, if there is exactly one.
	Node        string `json:"node,omitempty"`
	StoragePool string `json:"storage_pool,omitempty"`
	Resource    string `json:"resource,omitempty"`
	// ResourceGroup is the resource group whose requirements are not met.
	ResourceGroup string `json:"resource_group,omitempty"`
	// Resources lists the first few affected resources. Count is their total number.
	Resources []string `json:"resources,omitempty"`
	Count     int      `json:"count,omitempty"`
}

// AlertKinds returns all alert kinds, most severe first.
func AlertKinds() []string {
	return []string{AlertStandAlone, AlertUnavailable, AlertSuspended, AlertSafeMode, AlertLocked, AlertService,
		AlertScrub, AlertUnknown,
		AlertQuarantined, AlertNode, AlertController, AlertFailed, AlertPool, AlertSpace, AlertBackup, AlertOperation,
		AlertRedundancy, AlertUnreplicated, AlertConfig, AlertUnauthenticated}
}

// RunbookURL returns the address of the instructions for a kind of alert.
func RunbookURL(kind string) string {
	return "https://github.com/holdfast-storage/holdfast/blob/main/docs/operations/runbooks.md#" + kind
}

// HeaderStandby marks a 503 response of a controller that has not executed the request, because it is not
// the leader. The request can safely be sent to another controller.
const HeaderStandby = "Holdfast-Standby"
