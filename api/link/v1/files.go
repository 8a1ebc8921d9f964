package link

// PathFiles is the endpoint for inspecting external files.
const PathFiles = "/link/files"

// FilesRequest lists the external files that a node should have.
type FilesRequest struct {
	Fence Fence `json:"fence"`
	// Fingerprint identifies this instruction. The response echoes it.
	Fingerprint string `json:"fingerprint,omitempty"`
	// Files is the complete list. The satellite removes any file that it wrote earlier and that is not
	// listed.
	Files []ExternalFile `json:"files,omitempty"`
	// TransferredPaths lists the paths that now belong to gateway targets. The satellite keeps these files
	// but stops tracking them.
	TransferredPaths []string `json:"ceded,omitempty"`
	// Token is the node's API token.
	Token NodeToken `json:"token,omitzero"`
	// TLS is nil unless the cluster has asked for encrypted replication.
	TLS *NodeTLS `json:"tls,omitempty"`
	// CheckOnly asks only for the state of the files. Nothing is written or removed.
	CheckOnly bool `json:"look,omitempty"`
}

// NodeToken is the API token that the clients on a node use. The zero value removes a token that the satellite wrote.
type NodeToken struct {
	Secret string `json:"secret,omitempty"`
	// Group is the name or ID of the group that may read the token.
	Group string `json:"group,omitempty"`
	// Adopted means that the node keeps the token that LINSTOR wrote, whose secret the controller does not have.
	Adopted bool `json:"adopted,omitempty"`
	// RevokedHashes identifies the node's previous tokens, which may be replaced even if LINSTOR wrote them.
	RevokedHashes []string `json:"revoked,omitempty"`
}

// ExternalFile is a file that a satellite writes. Its content may contain secrets.
type ExternalFile struct {
	Path string `json:"path"`
	// AltSuffixes lists alternative file name suffixes under which the file may exist.
	AltSuffixes []string `json:"alt_suffixes,omitempty"`
	Content     []byte   `json:"content"`
}

// FilesResponse reports the state of each file by its requested path.
type FilesResponse struct {
	Fingerprint string               `json:"fingerprint,omitempty"`
	Files       map[string]FileState `json:"files,omitempty"`
	// TLS is the result of FilesRequest.TLS.
	TLS *NodeTLSReport `json:"tls,omitempty"`
	// Problem is an error that affects all files, including those that should have been removed.
	Problem string `json:"problem,omitempty"`
}

// FileState is the state of a file on a node.
type FileState struct {
	// Allowed reports whether the satellite's configuration allows writing to the file's directory.
	Allowed bool `json:"allowed"`
	// ActualPath is the path at which the file exists. It is empty if the file does not exist.
	ActualPath string `json:"actual,omitempty"`
	// ContentMatches reports whether the file has the requested content.
	ContentMatches bool `json:"same"`
	// Problem describes why the file is not in its desired state. It is empty if there is no problem.
	Problem string `json:"problem,omitempty"`
}
