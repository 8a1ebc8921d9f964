package link

// PathReactor is the endpoint at which a satellite accepts commands for the services on its node.
const PathReactor = "/link/reactor"

// ReactorRequest is a drbd-reactorctl command: status, evict, disable, enable or restart.
type ReactorRequest struct {
	Fence Fence  `json:"fence"`
	Verb  string `json:"verb"`
	// Name selects a configuration file. If it is empty, the command applies to all files.
	Name string `json:"name,omitempty"`
	// Now makes the disable command also stop the services.
	Now bool `json:"now,omitempty"`
	// Wait delays the response until an eviction has finished. The eviction may stop the controller that
	// requested it.
	Wait bool `json:"wait,omitempty"`
}

// ReactorResponse is the result of the command.
type ReactorResponse struct {
	ExitCode int    `json:"exit_code"`
	Stdout   string `json:"stdout,omitempty"`
	Stderr   string `json:"stderr,omitempty"`
	// ActiveNode is the node that runs the services after an eviction, if known.
	ActiveNode string `json:"active,omitempty"`
}
