package link

// PathFiles is where a satellite takes the external files of its node.
const PathFiles = "/link/files"

// FilesRequest has the external files that a node shall have.
type FilesRequest struct {
	Fence Fence `json:"fence"`
	// Files are all that the node shall have: what the satellite has written before and is not
	// among them goes.
	Files []ExternalFile `json:"files,omitempty"`
	// Ceded are paths that belong to targets of the gateway by now: the files stay, and are forgotten.
	Ceded []string `json:"ceded,omitempty"`
	// Look only asks how these files are; nothing is written or removed.
	Look bool `json:"look,omitempty"`
}

// ExternalFile is one file. Its content may hold secrets.
type ExternalFile struct {
	Path string `json:"path"`
	// AltSuffixes are endings with which the file may be there instead.
	AltSuffixes []string `json:"alt_suffixes,omitempty"`
	Content     []byte   `json:"content"`
}

// FilesAnswer tells how the files are, by the path that was asked for.
type FilesAnswer struct {
	Files map[string]FileState `json:"files,omitempty"`
}

// FileState is one file on a node.
type FileState struct {
	// Allowed tells that the satellite's own settings let files be written into its folder.
	Allowed bool `json:"allowed"`
	// Actual is where the file is; empty where there is none.
	Actual string `json:"actual,omitempty"`
	// Same tells that it has the content asked for.
	Same bool `json:"same"`
	// Problem says in words why it is not as it shall be; empty if it is.
	Problem string `json:"problem,omitempty"`
}
