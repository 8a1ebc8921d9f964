package v1

// MaintenanceEnter puts a node into maintenance mode. It is a Holdfast extension.
type MaintenanceEnter struct {
	// Force accepts that resources and services become unavailable.
	Force bool `json:"force,omitempty"`
	// StopUnreplicated accepts that a resource stops if it has no disk elsewhere, and no other node has attached it.
	StopUnreplicated bool `json:"stop_unreplicated,omitempty"`
	// Owner names a program that manages the mode. With an owner, the request can be repeated: for a node that is
	// in the mode already, it checks the risk again, and keeps the owner.
	Owner string `json:"owner,omitempty"`
}

// MaintenanceExit ends the maintenance mode of a node once its replicas are connected and up to date.
type MaintenanceExit struct {
	// Force ends the mode at once.
	Force bool `json:"force,omitempty"`
	// AfterRestart also waits until the satellite has restarted since the mode was entered.
	AfterRestart bool `json:"after_restart,omitempty"`
	// Owner, if set, ends the mode only if it was entered with this owner.
	Owner string `json:"owner,omitempty"`
}
