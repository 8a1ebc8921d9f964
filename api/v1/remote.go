package v1

// RemoteList lists the remotes by kind.
type RemoteList struct {
	S3Remotes      []S3Remote      `json:"s3_remotes,omitempty"`
	LinstorRemotes []LinstorRemote `json:"linstor_remotes,omitempty"`
	EbsRemotes     []EbsRemote     `json:"ebs_remotes,omitempty"`
}

// S3Remote is an S3 bucket that stores backups.
type S3Remote struct {
	RemoteName   string `json:"remote_name,omitempty"`
	Endpoint     string `json:"endpoint,omitempty"`
	Bucket       string `json:"bucket,omitempty"`
	Region       string `json:"region,omitempty"`
	AccessKey    string `json:"access_key,omitempty"`
	SecretKey    string `json:"secret_key,omitempty"`
	UsePathStyle bool   `json:"use_path_style,omitempty"`
	// CACertificate holds the PEM CA certificates that verify the endpoint instead of the hosts' trusted CAs.
	// Nil leaves them unchanged, and an empty string removes them.
	CACertificate *string `json:"ca_certificate,omitempty"`
	RemoteLimits
}

// LinstorRemote is another cluster that receives backups.
type LinstorRemote struct {
	RemoteName string `json:"remote_name,omitempty"`
	URL        string `json:"url,omitempty"`
	Passphrase string `json:"passphrase,omitempty"`
	ClusterID  string `json:"cluster_id,omitempty"`
	// Token is an API token of the other cluster. It is never displayed.
	Token string `json:"token,omitempty"`
	// Fingerprint is the hexadecimal SHA-256 of the other controller's certificate, for a certificate that no
	// trusted CA has signed.
	Fingerprint string `json:"fingerprint,omitempty"`
	RemoteLimits
}

// RemoteLimits limits the combined load that all nodes put on a remote. A nil field leaves the limit
// unchanged, and 0 means unlimited.
type RemoteLimits struct {
	// MaxRateKiB is the combined rate of backups, restores and verifications in KiB/s.
	MaxRateKiB *int32 `json:"max_rate_kib,omitempty"`
	// MaxConcurrent is the maximum number of concurrent backup uploads.
	MaxConcurrent *int32 `json:"max_concurrent,omitempty"`
}

// EbsRemote is an EBS endpoint.
type EbsRemote struct {
	RemoteName       string `json:"remote_name,omitempty"`
	Endpoint         string `json:"endpoint,omitempty"`
	Region           string `json:"region,omitempty"`
	AvailabilityZone string `json:"availability_zone,omitempty"`
	AccessKey        string `json:"access_key,omitempty"`
	SecretKey        string `json:"secret_key,omitempty"`
}
