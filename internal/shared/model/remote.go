package model

import "time"

// RemoteKind is how a remote is spoken to.
type RemoteKind string

// Kinds of remotes.
const (
	RemoteS3      RemoteKind = "s3"
	RemoteLinstor RemoteKind = "linstor"
	RemoteEBS     RemoteKind = "ebs"
)

// LocalRemote is the remote that stands for this cluster itself. It is not stored, and no stored
// remote can have its name.
const LocalRemote = "@local"

// Remote is a place outside the cluster that backups go to.
type Remote struct {
	Name string
	UUID string
	Kind RemoteKind
	// Endpoint is the address of the service, or the URL of another cluster's controller.
	Endpoint string
	// Bucket and PathStyle are for S3, Region for S3 and EBS, Zone for EBS.
	Bucket    string `json:",omitempty"`
	PathStyle bool   `json:",omitempty"`
	Region    string `json:",omitempty"`
	Zone      string `json:",omitempty"`
	// CA has the certificates, in PEM, that vouch for an S3 endpoint; empty trusts the host's authorities.
	CA string `json:",omitempty"`
	// MaxRateKiB, in KiB a second, and MaxConcurrent limit the transfers of all nodes together; 0 is no limit.
	MaxRateKiB, MaxConcurrent int32 `json:",omitempty"`
	// Cluster is the identity of another cluster.
	Cluster string `json:",omitempty"`
	// Holdfast tells that Holdfast controls that cluster, and not LINSTOR.
	Holdfast bool `json:",omitempty"`
	// Fingerprint is the SHA-256 of another controller's certificate where no authority
	// vouches for it.
	Fingerprint string `json:",omitempty"`
	// Token, AccessKey, SecretKey and Passphrase are encrypted by the master key. No call of the
	// API shows them.
	Token      string `json:",omitempty"`
	AccessKey  string `json:",omitempty"`
	SecretKey  string `json:",omitempty"`
	Passphrase string `json:",omitempty"`
	// Created is when it was first stored.
	Created time.Time
	// Damage lists the backups in the bucket that are known to be damaged.
	Damage []Damage `json:",omitempty"`
}

// DamageKind is how damage was found, which decides what can refute it.
type DamageKind string

// Kinds of damage.
const (
	// DamageIncomplete means that the listing of the bucket lacks an object or a base of the backup.
	DamageIncomplete DamageKind = "incomplete"
	// DamageData means that an object was not read back as it was written.
	DamageData DamageKind = "data"
	// DamageFileSystem means that a restore test found errors in the file system. A restore still works.
	DamageFileSystem DamageKind = "file-system"
)

// Damage is evidence against one backup, and so against all incrementals that are based on it.
type Damage struct {
	Backup, Resource string
	Kind             DamageKind
	Why              string
	Since            time.Time
}

func (w *World) putRemote(r *Remote) { w.Remotes.m.Set(Key(r.Name), r) }

// PutRemote stores a remote.
func (tx *Tx) PutRemote(r *Remote) {
	tx.putRemote(r)
	tx.record(kindRemote, Key(r.Name), r)
}

// DeleteRemote removes a remote.
func (tx *Tx) DeleteRemote(name string) {
	tx.Remotes.m.Delete(Key(name))
	tx.record(kindRemote, Key(name), nil)
}
