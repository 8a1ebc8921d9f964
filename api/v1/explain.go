package v1

// Explanation is one row of the response of the explain endpoints. It gives an object's desired and observed
// state, what is missing, and the reason for the difference.
type Explanation struct {
	Object     string `json:"object"`
	Desired    string `json:"desired,omitempty"`
	Observed   string `json:"observed,omitempty"`
	Missing    string `json:"missing,omitempty"`
	Reason     string `json:"reason,omitempty"`
	Correction string `json:"correction,omitempty"`
}
