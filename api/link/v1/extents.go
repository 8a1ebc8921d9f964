package link

// PathExtents is where a satellite is asked where a snapshot holds data.
const PathExtents = "/link/extents"

// ExtentsRequest asks for the allocated ranges of a snapshot's device or, with a base, for the changed
// ranges. The answer is a v1.SnapshotExtents.
type ExtentsRequest struct {
	Fence    Fence      `json:"fence"`
	Resource string     `json:"resource"`
	Snapshot string     `json:"snapshot"`
	Volume   ShipVolume `json:"volume"`
}
