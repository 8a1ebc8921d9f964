package v1

// DiskHealth is what a disk of a storage pool reports about itself through SMART. It is a Holdfast extension.
type DiskHealth struct {
	Device string `json:"device"`
	Model  string `json:"model,omitempty"`
	Serial string `json:"serial,omitempty"`
	// State is DiskHealthy, DiskWarning, DiskFailing or DiskUnknown. Reason explains every state but the first.
	State  string `json:"state"`
	Reason string `json:"reason,omitempty"`
	// Defects is the sum of the disk's counters of remapped and unreadable sectors and of uncorrected errors.
	Defects uint64 `json:"defects,omitempty"`
}

// Values of DiskHealth.State.
const (
	DiskHealthy = "healthy"
	DiskWarning = "warning"
	DiskFailing = "failing"
	DiskUnknown = "unknown"
)
