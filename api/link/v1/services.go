package link

// PathServices is the endpoint for checks of gateway targets.
const PathServices = "/link/services"

// ServicesRequest contains the configuration files for a node's promoter.
type ServicesRequest struct {
	Fence Fence         `json:"fence"`
	Files []ServiceFile `json:"files,omitempty"`
	// Remove lists the paths of the files to remove. Files that are in neither list are kept.
	Remove []string `json:"gone,omitempty"`
	// Fingerprints identifies, by path, the instructions in Files and Remove. The response echoes it.
	Fingerprints map[string]string `json:"fingerprints,omitempty"`
	// ReplacedChecksums holds, by path, the checksum of a file that Holdfast did not write but may overwrite
	// or remove.
	ReplacedChecksums map[string]string `json:"replaces,omitempty"`
	// Checks holds read-only checks, keyed by a name that the response echoes.
	Checks map[string]ServiceCheck `json:"checks,omitempty"`
	// Maintenance says whether the node must stop all of its services and start none. Nil changes nothing.
	Maintenance *bool `json:"maintenance,omitempty"`
}

// ServiceCheck asks whether a node could run the entries of a promoter's start list.
type ServiceCheck struct {
	Entries []string `json:"entries"`
	// ProbeAddresses lists IP addresses that must not be in use by any host.
	ProbeAddresses []string `json:"probe,omitempty"`
}

// ServiceFindings is the result of a ServiceCheck.
type ServiceFindings struct {
	// Missing describes the missing binary, kernel module or network, and the correction. It is empty if
	// nothing is missing.
	Missing string `json:"lacks,omitempty"`
	// InUse lists the probed addresses at which a host responds.
	InUse []string `json:"in_use,omitempty"`
	// Clients lists the addresses and ports of the clients that are connected to the services.
	Clients []string `json:"clients,omitempty"`
}

// ServiceFile is a promoter configuration file. Its text may contain the clients' password.
type ServiceFile struct {
	Path string `json:"path"`
	Text string `json:"text"`
	// Resource is the resource that the file's services use.
	Resource string `json:"resource,omitempty"`
	// ExportedKiB is the size of the volumes whose file systems the target exports. When it changes, the node
	// that serves the target grows the file systems. 0 leaves them unchanged.
	ExportedKiB int64 `json:"exported_kib,omitempty"`
}

// ServicesResponse is the response to a ServicesRequest.
type ServicesResponse struct {
	// Fingerprints identifies, by path, the instructions to which the other fields refer.
	Fingerprints map[string]string `json:"fingerprints,omitempty"`
	// Problems holds error descriptions by path.
	Problems map[string]string `json:"problems,omitempty"`
	// LocalServices has an entry for each file whose resource is in use on the node. The key is the file's
	// path. The value names a service that is not running, or is empty if all services are running.
	LocalServices map[string]string          `json:"here,omitempty"`
	Findings      map[string]ServiceFindings `json:"findings,omitempty"`
	// Outdated lists the paths in Problems that still have a file, which may have other access rules.
	Outdated []string `json:"outdated,omitempty"`
	// Stopping lists the paths of the removed files whose services have not stopped yet.
	Stopping []string `json:"stopping,omitempty"`
	// Services is the sorted list of the resources for which the node has a promoter configuration.
	Services []string `json:"services,omitempty"`
	// InvalidFiles lists the paths of the promoter files that cannot be read or parsed. The cause may quote a
	// password, so it is not sent.
	InvalidFiles []string `json:"invalid_files,omitempty"`
	// TargetFiles lists the paths of the unmodified files that Holdfast has written for targets, requested or not.
	TargetFiles []string `json:"target_files,omitempty"`
}
