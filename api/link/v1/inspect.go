package link

// InspectRequest asks for the complete DRBD state of a resource on the node.
type InspectRequest struct {
	Fence    Fence  `json:"fence"`
	Resource string `json:"resource"`
}

// InspectResponse is the response to an InspectRequest. It contains no secrets.
type InspectResponse struct {
	// Running reports whether the resource is configured in the kernel.
	Running bool `json:"running"`
	// Role is Primary or Secondary. It is empty if the resource is not running.
	Role string `json:"role,omitempty"`
	// Open reports whether the resource is in use on the node.
	Open bool `json:"open,omitempty"`
	// Suspended lists the reasons why I/O is suspended: "user", "no-data", "fencing" or "quorum". It is empty
	// if I/O is not suspended.
	Suspended []string        `json:"suspended,omitempty"`
	Volumes   []InspectVolume `json:"volumes,omitempty"`
	Links     []DRBDLink      `json:"links,omitempty"`
}

// InspectVolume is the DRBD state of one volume of a resource.
type InspectVolume struct {
	Number int `json:"number"`
	// Disk is DRBD's disk state. It is empty if the resource is not running.
	Disk   string `json:"disk,omitempty"`
	Quorum *bool  `json:"quorum,omitempty"`
	// Generations holds the generation identifiers for each peer. If they could not be read, it is empty and
	// Problem gives the reason.
	Generations []InspectGI `json:"generations,omitempty"`
	Problem     string      `json:"problem,omitempty"`
}

// InspectGI holds a volume's generation identifiers for one peer, in hexadecimal.
type InspectGI struct {
	Peer    string `json:"peer"`
	Current string `json:"current"`
	Bitmap  string `json:"bitmap"`
	// History lists the older identifiers, newest first.
	History []string `json:"history,omitempty"`
}
