package v1

// MaintenanceEnter puts a node into maintenance mode. It is a Holdfast extension.
type MaintenanceEnter struct {
	// Force accepts that resources and services become unavailable.
	Force bool `json:"force,omitempty"`
}

// MaintenanceExit ends the maintenance mode of a node once its replicas are connected and up to date.
type MaintenanceExit struct {
	// Force ends the mode at once.
	Force bool `json:"force,omitempty"`
	// AfterRestart also waits until the satellite has restarted since the mode was entered.
	AfterRestart bool `json:"after_restart,omitempty"`
}
