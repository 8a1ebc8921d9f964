package v1

// ExternalFile is a file that satellites write. Content is base64-encoded.
type ExternalFile struct {
	Path        string   `json:"path,omitempty"`
	Content     string   `json:"content,omitempty"`
	AltSuffixes []string `json:"alt_suffixes,omitempty"`
}

// ExtFileCheckResult reports whether a node allows writing to a path.
type ExtFileCheckResult struct {
	Allowed bool `json:"allowed,omitempty"`
}

// ExtFileStatusResult reports whether the file on a node has the desired content.
type ExtFileStatusResult struct {
	ActualPath   string `json:"actual_path,omitempty"`
	ContentMatch bool   `json:"content_match"`
}
