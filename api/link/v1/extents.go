package link

// PathExtents is the endpoint that returns the ranges of a snapshot that contain data.
const PathExtents = "/link/extents"

// ExtentsRequest asks for the allocated ranges of a snapshot's device or, if a base is given, for the changed
// ranges. The response is a v1.SnapshotExtents.
type ExtentsRequest struct {
	Fence    Fence      `json:"fence"`
	Resource string     `json:"resource"`
	Snapshot string     `json:"snapshot"`
	Volume   ShipVolume `json:"volume"`
}
