package link

// PathServices is where a satellite takes the files of gateway targets.
const PathServices = "/link/services"

// ServicesRequest has the files that a node's promoter shall follow.
type ServicesRequest struct {
	Fence Fence         `json:"fence"`
	Files []ServiceFile `json:"files,omitempty"`
	// Gone are the paths of files that shall not be there. Files that are in neither list stay.
	Gone []string `json:"gone,omitempty"`
	// Replaces has by path the checksum of a foreign file that may be overwritten or removed.
	Replaces map[string]string `json:"replaces,omitempty"`
	// Checks are questions, by a name that the answer repeats. They change nothing.
	Checks map[string]ServiceCheck `json:"checks,omitempty"`
}

// ServiceCheck asks whether a node could run a start list.
type ServiceCheck struct {
	Entries []string `json:"entries"`
	// Probe are IP addresses that no host may have.
	Probe []string `json:"probe,omitempty"`
}

// ServiceFindings answer a ServiceCheck.
type ServiceFindings struct {
	// Lacks is the missing program, kernel module or network, with the correction; empty for nothing.
	Lacks string `json:"lacks,omitempty"`
	// InUse are the probed addresses at which a host answers.
	InUse []string `json:"in_use,omitempty"`
	// Clients are the addresses and ports of the clients that are connected to the services.
	Clients []string `json:"clients,omitempty"`
}

// ServiceFile is one file. Its text may hold the password of clients.
type ServiceFile struct {
	Path string `json:"path"`
	Text string `json:"text"`
	// ExportedKiB is the size of the volumes whose file systems the target exports. The node that
	// serves the target grows them when it changes; 0 leaves them alone.
	ExportedKiB int64 `json:"exported_kib,omitempty"`
}

// ServicesAnswer tells what the node could not do.
type ServicesAnswer struct {
	// Problems are in words, by path.
	Problems map[string]string `json:"problems,omitempty"`
	// Here has the paths of files whose resource is in use on the node, each with the service
	// that does not run; empty where all run.
	Here     map[string]string          `json:"here,omitempty"`
	Findings map[string]ServiceFindings `json:"findings,omitempty"`
	// Services are the resources for which the node has a promoter configuration, sorted.
	Services []string `json:"services,omitempty"`
}
