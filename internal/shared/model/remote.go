package model

import (
	"time"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// RemoteKind is the protocol of a remote.
type RemoteKind string

// Kinds of remotes.
const (
	RemoteS3      RemoteKind = "s3"
	RemoteLinstor RemoteKind = "linstor"
	RemoteEBS     RemoteKind = "ebs"
)

// LocalRemote is the name of the remote that refers to this cluster. It is not stored, and no stored remote
// can have this name.
const LocalRemote = "@local"

// Remote is a backup destination outside the cluster.
type Remote struct {
	Name string
	UUID string
	Kind RemoteKind
	// Endpoint is the address of the service, or the URL of another cluster's controller.
	Endpoint string
	// Bucket and PathStyle apply to S3, Region to S3 and EBS, and Zone to EBS.
	Bucket    string `json:",omitempty"`
	PathStyle bool   `json:",omitempty"`
	Region    string `json:",omitempty"`
	Zone      string `json:",omitempty"`
	// CA holds the PEM-encoded CA certificates for an S3 endpoint. If it is empty, the host's CAs are
	// trusted.
	CA string `json:",omitempty"`
	// MaxRateKiB (in KiB/s) and MaxConcurrent limit the transfers of all nodes combined; 0 means no limit.
	MaxRateKiB, MaxConcurrent int32 `json:",omitempty"`
	// Cluster is the ID of the remote cluster.
	Cluster string `json:",omitempty"`
	// RunsHoldfast is set if the remote cluster runs Holdfast rather than LINSTOR.
	RunsHoldfast bool `json:",omitempty"`
	// Fingerprint pins the SHA-256 hash of the remote controller's certificate if no trusted CA has signed
	// it.
	Fingerprint string `json:",omitempty"`
	// Token, AccessKey, SecretKey and Passphrase are encrypted with the master key. The API never exposes
	// them.
	Token      string `json:",omitempty"`
	AccessKey  string `json:",omitempty"`
	SecretKey  string `json:",omitempty"`
	Passphrase string `json:",omitempty"`
	// Options and Capabilities apply to S3.
	Options      link.S3Options    `json:",omitzero"`
	Capabilities v1.S3Capabilities `json:",omitzero"`
	// EncryptionKey holds the keys for backups, encrypted with the master key. Recipients lists their public keys.
	EncryptionKey string   `json:",omitempty"`
	Recipients    []string `json:",omitempty"`
	// AllowUnencrypted and Managed are those of v1.S3Remote.
	AllowUnencrypted, Managed bool `json:",omitempty"`
	// HasReleased is set if the last listing of the bucket had released backups, which a timer then deletes.
	HasReleased bool `json:",omitempty"`
	// Created is when the remote was first stored.
	Created time.Time
	// Damage lists the backups in the bucket that are known to be damaged.
	Damage []Damage `json:",omitempty"`
	// Suspects selects the backups that were read from a replica in which a scrub later found damage.
	Suspects []SuspectPeriod `json:",omitempty"`
}

// CanWrite reports whether the remote accepts new backups.
func (r *Remote) CanWrite() bool { return !r.Options.IsReadOnly() && !r.Capabilities.CannotWrite }

// CanDelete reports whether Holdfast deletes objects of the remote.
func (r *Remote) CanDelete() bool {
	return r.CanWrite() && r.Options.Access != v1.AccessWriteOnly && !r.Capabilities.CannotDelete
}

// IsExtended reports whether the remote has settings that LINSTOR and older satellites do not know.
func (r *Remote) IsExtended() bool { return r.Options != link.S3Options{} || r.EncryptionKey != "" }

// DamageKind is how the damage was detected, which determines the check that can clear it.
type DamageKind string

// Kinds of damage.
const (
	// DamageIncomplete means that an object of the backup, or its base backup, is missing from the bucket
	// listing.
	DamageIncomplete DamageKind = "incomplete"
	// DamageData means that the content of an object differs from what was written.
	DamageData DamageKind = "data"
	// DamageContent means that the objects are intact, but the restored volume differs from the snapshot.
	DamageContent DamageKind = "content"
	// DamageSuspected means that the backup was read from a replica that may have had wrong data.
	DamageSuspected DamageKind = "suspected"
	// DamageFileSystem means that a restore test found errors in the file system. A restore still works.
	DamageFileSystem DamageKind = "file-system"
)

// Damage records that a backup is damaged, which also affects all incremental backups based on it.
type Damage struct {
	// Backup is the backup's ID on the remote, and Resource is the name of its resource.
	Backup, Resource string
	Kind             DamageKind
	Reason           string
	// Since is when the damage was detected.
	Since time.Time
}

func (w *World) putRemote(r *Remote) { w.Remotes.m.set(Key(r.Name), r) }

// PutRemote stores a remote.
func (tx *Tx) PutRemote(r *Remote) {
	tx.putRemote(r)
	tx.record(kindRemote, Key(r.Name), r)
	tx.touched.Schedules = true
}

// DeleteRemote removes a remote.
func (tx *Tx) DeleteRemote(name string) {
	tx.Remotes.m.delete(Key(name))
	tx.record(kindRemote, Key(name), nil)
	tx.touched.Schedules = true
}
