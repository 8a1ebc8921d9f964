package name

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/drbd"
)

// Upper limits of numbers.
const (
	MaxVolumeNumber = drbd.MaxVolumeNumber
	MaxMinor        = drbd.MaxMinor
	MaxPort         = 65535
	MaxNodeID       = drbd.MaxNodeID
	MaxPeerSlots    = drbd.MaxPeers
)

// DefaultMinors returns the default of MinorNrAutoRange.
func DefaultMinors() Ranges { return Ranges{{Min: 1000, Max: 49999}} }

// DefaultPorts returns the default of TcpPortAutoRange.
func DefaultPorts() Ranges { return Ranges{{Min: 7000, Max: 7999}} }

// DefaultShippingPorts returns the default of SnapshotShipping/TcpPortRange.
func DefaultShippingPorts() Ranges { return Ranges{{Min: 12000, Max: 12999}} }

// CheckVolumeNumber validates a volume number.
func CheckVolumeNumber(n int) *apierror.Error {
	return checkRange(v1.FailInvalidVolumeNumber, "volume number", "volume_number", n, 0, MaxVolumeNumber)
}

// CheckMinor validates a DRBD minor number.
func CheckMinor(n int) *apierror.Error {
	return checkRange(v1.FailInvalidMinorNumber, "DRBD minor number", "minor_number", n, 0, MaxMinor)
}

// CheckPort validates the TCP port of a DRBD resource.
func CheckPort(n int) *apierror.Error {
	return checkRange(v1.FailInvalidTCPPort, "TCP port", "drbd_port", n, 1, MaxPort)
}

// CheckNodeID validates a DRBD node ID.
func CheckNodeID(n int) *apierror.Error {
	return checkRange(v1.FailInvalidNodeID, "DRBD node id", "node_id", n, 0, MaxNodeID)
}

// CheckPeerSlots validates the number of peer slots in a replica's metadata.
func CheckPeerSlots(n int) *apierror.Error {
	return checkRange(v1.FailInvalidRequest, "number of peer slots", "peer_slots", n, 1, MaxPeerSlots)
}

func checkRange(code v1.Code, kind, field string, n, low, high int) *apierror.Error {
	if n >= low && n <= high {
		return nil
	}
	return apierror.New(code, "%d is not a valid %s.", n, kind).
		Because("field '%s': it is not between %d and %d", field, low, high).
		Fix("Use a number from %d to %d.", low, high)
}
