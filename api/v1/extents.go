package v1

// SnapshotExtents lists the ranges in which a snapshot volume contains data or differs from an earlier
// snapshot. The extents may cover more than those ranges, but never less.
type SnapshotExtents struct {
	// SizeBytes is the size of the volume's device.
	SizeBytes int64 `json:"size_bytes"`
	// Extents is sorted by offset and has no overlaps.
	Extents []Extent `json:"extents"`
}

// Extent is a range of a volume, in bytes.
type Extent struct {
	Offset int64 `json:"offset"`
	Length int64 `json:"length"`
}
