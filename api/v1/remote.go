package v1

import (
	"cmp"
	"fmt"
)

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
	S3Options
	// EncryptionKey holds one key per line: an age identity, or 64 random hexadecimal digits. The first encrypts new
	// backups. The others, and the keys that the remote already has, only decrypt. It is never displayed.
	EncryptionKey string `json:"encryption_key,omitempty"`
	// ForgetOldKeys removes the keys that EncryptionKey does not contain.
	ForgetOldKeys bool `json:"forget_old_keys,omitempty"`
	// AllowUnencrypted lets a remote without a key write backups although the bucket has encrypted backups under
	// the same prefix. Nil leaves the setting unchanged.
	AllowUnencrypted *bool `json:"allow_unencrypted,omitempty"`
	// Managed means that a driver keeps the settings, and creates the remote again if it is missing. A provisioner
	// may then set the prefix, rotate the key and extend the lock. It can be set only at creation.
	Managed bool `json:"managed,omitempty"`
	// KeyIDs identifies the encryption keys, the current key first. It appears only in responses.
	KeyIDs []string `json:"key_ids,omitempty"`
	// Capabilities appears only in responses.
	Capabilities S3Capabilities `json:"capabilities,omitzero"`
}

// Features describes the options and the limitations of a remote in a few words each.
func (r *S3Remote) Features() (out []string) {
	add := func(applies bool, text string) {
		if applies {
			out = append(out, text)
		}
	}
	addOption := func(label string, value *string) { add(value != nil, label+*cmp.Or(value, new(""))) }
	addOption("prefix ", r.Prefix)
	add(len(r.KeyIDs) > 0, "encrypted")
	add(r.AllowUnencrypted != nil, "unencrypted backups allowed")
	add(r.Managed, "managed by a driver")
	add(r.LockDays != nil, fmt.Sprintf("%d-day lock", *cmp.Or(r.LockDays, new(int32))))
	addOption("", r.Access)
	addOption("as of ", r.AsOf)
	addOption("class ", r.StorageClass)
	addOption("SSE ", r.ServerSideEncryption)
	add(r.CredentialChain != nil, "credential chain")
	add(r.Capabilities.CannotWrite, "cannot write")
	add(r.Capabilities.CannotDelete, "cannot delete")
	add(r.Capabilities.CannotAbortUploads, "cannot abort uploads")
	add(r.Capabilities.MaxParts > 0, fmt.Sprint(r.Capabilities.MaxParts, " parts per object"))
	return out
}

// S3Options are Holdfast's extensions of an S3 remote. In a request, a nil field leaves its setting unchanged, and
// a zero value removes it.
type S3Options struct {
	// Prefix is the directory of the remote within the bucket.
	Prefix *string `json:"prefix,omitempty"`
	// StorageClass applies to the volume data, not to manifests.
	StorageClass *string `json:"storage_class,omitempty"`
	// ServerSideEncryption is "AES256", "aws:kms" or "aws:kms:" followed by the ID of a key.
	ServerSideEncryption *string `json:"server_side_encryption,omitempty"`
	// CredentialChain makes each host use its own AWS credentials instead of stored keys.
	CredentialChain *bool `json:"credential_chain,omitempty"`
	// Access is AccessReadWrite, AccessWriteOnly or AccessReadOnly.
	Access *string `json:"access,omitempty"`
	// LockDays is how long a new backup and all of its bases cannot be deleted by anyone.
	LockDays *int32 `json:"lock_days,omitempty"`
	// AsOf is a time in RFC 3339 format. The remote is then read-only, and ignores everything that was written to
	// its versioned bucket later.
	AsOf *string `json:"as_of,omitempty"`
}

// Values of S3Options.Access.
const (
	AccessReadWrite = "read-write"
	// AccessWriteOnly creates and reads backups, but never deletes them.
	AccessWriteOnly = "write-only"
	AccessReadOnly  = "read-only"
)

// S3Capabilities is the result of the test that runs when a remote is created or modified. The zero value describes
// a plain bucket with all permissions.
type S3Capabilities struct {
	CannotWrite  bool `json:"cannot_write,omitempty"`
	CannotDelete bool `json:"cannot_delete,omitempty"`
	// CannotAbortUploads means that unfinished uploads cannot be listed or removed.
	CannotAbortUploads bool `json:"cannot_abort_uploads,omitempty"`
	// MaxParts is the number of parts that an object can have, if that is less than the usual 10,000.
	MaxParts int `json:"max_parts,omitempty"`
	// WriteOnce means that Holdfast reads the oldest version of each object, and ignores delete markers.
	WriteOnce bool `json:"write_once,omitempty"`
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
