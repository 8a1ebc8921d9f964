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
	// Endorsements holds one certificate (DER) per rotation of the cluster's CA, oldest first, with which each CA
	// names its successor. They move a satellite from an earlier CA to the current CA.
	Endorsements [][]byte `json:"endorsements,omitempty"`
}

// LeaveRequest asks a satellite to leave its cluster. The satellite rejects the request while resources are
// assigned to it.
type LeaveRequest struct {
	Fence Fence `json:"fence"`
}
