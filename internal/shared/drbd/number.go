package drbd

// Upper limits of DRBD's node IDs, minor numbers and volume numbers.
const (
	MaxNodeID       = 31
	MaxMinor        = 1<<20 - 1
	MaxVolumeNumber = 65534
)
