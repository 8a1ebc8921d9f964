package v1

// LogLevel is one of the values listed here.
type LogLevel string

// The log levels, from the quietest on.
const (
	LogLevelError LogLevel = "ERROR"
	LogLevelWarn  LogLevel = "WARN"
	LogLevelInfo  LogLevel = "INFO"
	LogLevelDebug LogLevel = "DEBUG"
	LogLevelTrace LogLevel = "TRACE"
)

// DatabaseBackupRequest names the copy of the database to be made.
type DatabaseBackupRequest struct {
	BackupName string `json:"backup_name,omitempty"`
}

// CreateMultiSnapshotRequest asks for several snapshots at the same moment.
type CreateMultiSnapshotRequest struct {
	Snapshots []Snapshot `json:"snapshots,omitempty"`
}

// S3Remote is a bucket that backups go to.
type S3Remote struct {
	RemoteName   string `json:"remote_name,omitempty"`
	Endpoint     string `json:"endpoint,omitempty"`
	Bucket       string `json:"bucket,omitempty"`
	Region       string `json:"region,omitempty"`
	AccessKey    string `json:"access_key,omitempty"`
	SecretKey    string `json:"secret_key,omitempty"`
	UsePathStyle bool   `json:"use_path_style,omitempty"`
	// CACertificate has the authorities, in PEM, that vouch for the endpoint in place of the hosts'
	// own. Nil changes nothing; an empty text removes them.
	CACertificate *string `json:"ca_certificate,omitempty"`
	RemoteLimits
}

// LinstorRemote is another cluster that backups go to.
type LinstorRemote struct {
	RemoteName string `json:"remote_name,omitempty"`
	URL        string `json:"url,omitempty"`
	Passphrase string `json:"passphrase,omitempty"`
	ClusterID  string `json:"cluster_id,omitempty"`
	// Token is one of the other cluster's; it is never shown.
	Token string `json:"token,omitempty"`
	// Fingerprint is the SHA-256 of the other controller's certificate in hexadecimal, where no
	// authority vouches for it.
	Fingerprint string `json:"fingerprint,omitempty"`
	RemoteLimits
}

// RemoteLimits bound what all nodes together ask of a remote. Nil changes nothing; 0 is no limit.
type RemoteLimits struct {
	// MaxRateKiB is in KiB a second, for backups, restores and checks together.
	MaxRateKiB *int32 `json:"max_rate_kib,omitempty"`
	// MaxConcurrent is the number of backups that are sent at a time.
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

// CreateAuthToken asks for a new API token.
type CreateAuthToken struct {
	Description string `json:"description"`
	// ExpiresAt is a date; the token ends when that day begins in UTC.
	ExpiresAt string `json:"expires_at,omitempty"`
	IpFilter  string `json:"ip_filter,omitempty"`
	// Role is reader, pool-creator, operator, provisioner or administrator; empty is administrator.
	Role string `json:"role,omitempty"`
	// ResourceGroups limit an operator to what is in them.
	ResourceGroups []string `json:"resource_groups,omitempty"`
}

// ModifyAuthToken changes an API token.
type ModifyAuthToken struct {
	Description string `json:"description,omitempty"`
	IpFilter    string `json:"ip_filter,omitempty"`
	IsActive    *bool  `json:"is_active,omitempty"`
}

// InitAuthTokenRequest turns token authentication on and makes the first token.
type InitAuthTokenRequest struct {
	OnlySatellites bool   `json:"only_satellites"`
	Description    string `json:"description,omitempty"`
	NoHTTPS        bool   `json:"no_https,omitempty"`
}
