package link

// Paths of the endpoints with which a satellite joins or leaves a cluster.
const (
	PathClaim = "/link/claim"
	PathLeave = "/link/leave"
)

// Claim is the request with which a controller claims a satellite. It makes the satellite a member of the
// cluster whose CA issued the controller's certificate, or renews the certificate that the satellite already
// has from that cluster.
type Claim struct {
	// Certificate is the satellite's new certificate (DER), issued for the key that the satellite presented.
	Certificate []byte `json:"certificate"`
}

// LeaveRequest asks a satellite to leave its cluster. The satellite rejects the request while resources are
// assigned to it.
type LeaveRequest struct {
	Fence Fence `json:"fence"`
}
