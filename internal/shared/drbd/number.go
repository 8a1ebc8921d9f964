package drbd

// Limits of DRBD's numbers.
const (
	MaxNodeID       = 31
	MaxMinor        = 1<<20 - 1
	MaxVolumeNumber = 65534
)
