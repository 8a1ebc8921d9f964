package link

import "time"

// PathCollect is the endpoint that collects diagnostic data from a satellite.
const PathCollect = "/link/collect"

// CollectRequest asks for the logs and the state of a node.
type CollectRequest struct {
	Fence Fence `json:"fence"`
	// Since excludes older log entries.
	Since time.Time `json:"since"`
}

// CollectResponse contains the collected files, with secrets removed.
type CollectResponse struct {
	Files []CollectedFile `json:"files"`
}

// CollectedFile is one file of a support report.
type CollectedFile struct {
	// Name is a slash-separated path and may include directories.
	Name string `json:"name"`
	Data []byte `json:"data,omitempty"`
}
