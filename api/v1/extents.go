package v1

// SnapshotExtents says where a volume of a snapshot holds data, or differs from an earlier snapshot.
// The extents may cover more than that, never less.
type SnapshotExtents struct {
	// SizeBytes is the size of the volume's device.
	SizeBytes int64 `json:"size_bytes"`
	// Extents ascend and do not overlap.
	Extents []Extent `json:"extents"`
}

// Extent is a range of a volume, in bytes.
type Extent struct {
	Offset int64 `json:"offset"`
	Length int64 `json:"length"`
}
