package link

import (
	"fmt"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// PathShip is the endpoint at which a satellite receives its backup shipping jobs.
const PathShip = "/link/ship"

// Remote describes how to reach a destination outside the cluster. It contains credentials, and is never
// stored or displayed.
type Remote struct {
	Endpoint  string `json:"endpoint"`
	Bucket    string `json:"bucket"`
	Region    string `json:"region,omitempty"`
	Zone      string `json:"zone,omitempty"`
	AccessKey string `json:"access_key"`
	SecretKey string `json:"secret_key"`
	PathStyle bool   `json:"path_style,omitempty"`
	// CA holds PEM certificates that replace the host's trusted CAs.
	CA string `json:"ca,omitempty"`
	S3Options
	Capabilities v1.S3Capabilities `json:"capabilities,omitzero"`
	// Offer is set if the remote is another node that offers its volumes. The other fields are then empty.
	Offer *Offer `json:"offer,omitempty"`
	// Listen lists the keys of the objects that a node of a LINSTOR cluster sends. The satellite waits for
	// one connection per object. The other fields are then empty.
	Listen []string `json:"listen,omitempty"`
	// Senders lists the networks, in CIDR notation, from which connections for Listen are accepted.
	Senders []string `json:"senders,omitempty"`
	// Ports lists the ports on which the satellite may listen, for Listen and for ShipOffer jobs.
	Ports []PortRange `json:"ports,omitempty"`
}

// S3Options holds the values of v1.S3Options. Access is empty for v1.AccessReadWrite.
type S3Options struct {
	Prefix               string    `json:"prefix,omitempty"`
	StorageClass         string    `json:"storage_class,omitempty"`
	ServerSideEncryption string    `json:"server_side_encryption,omitempty"`
	CredentialChain      bool      `json:"credential_chain,omitempty"`
	Access               string    `json:"access,omitempty"`
	LockDays             int32     `json:"lock_days,omitempty"`
	AsOf                 time.Time `json:"as_of,omitzero"`
}

// IsReadOnly reports whether the options forbid all changes to the bucket.
func (o S3Options) IsReadOnly() bool { return o.Access == v1.AccessReadOnly || !o.AsOf.IsZero() }

// PortRange is an inclusive range of TCP ports.
type PortRange struct {
	Min int `json:"min"`
	Max int `json:"max"`
}

// Delivery is a node of a LINSTOR cluster that is waiting to receive volumes.
type Delivery struct {
	Host string `json:"host"`
	// Ports maps each object key to a port.
	Ports map[string]int `json:"ports"`
}

// Offer describes how another node can fetch the volumes of one transfer or block copy.
type Offer struct {
	// Addresses lists the addresses of the offering node; the first address that responds is used. If a
	// satellite omits them, the addresses of its node are used.
	Addresses []string `json:"addresses,omitempty"`
	Port      int      `json:"port"`
	// Fingerprint is the SHA-256 of the offering node's certificate. Token is the token that it requires.
	Fingerprint string `json:"fingerprint"`
	Token       string `json:"token"`
}

// ShipRequest lists all backup jobs of a node. The satellite aborts any job that is not listed, and removes
// that job's leftovers from the remote.
type ShipRequest struct {
	Fence Fence     `json:"fence"`
	Jobs  []ShipJob `json:"jobs,omitempty"`
	// Keep lists the IDs of further jobs, which the satellite neither starts nor aborts.
	Keep []string `json:"keep,omitempty"`
	// RateKiB limits the combined network traffic of all jobs, in KiB/s. 0 means unlimited.
	RateKiB int64 `json:"rate_kib,omitempty"`
}

// ShipKind is the kind of a backup job.
type ShipKind string

// The kinds of backup jobs.
const (
	// ShipUpload writes a snapshot to objects.
	ShipUpload ShipKind = "upload"
	// ShipDownload creates a snapshot from objects.
	ShipDownload ShipKind = "download"
	// ShipVerify reads objects back and verifies them.
	ShipVerify ShipKind = "verify"
	// ShipOffer lets a node of another cluster read the snapshot for as long as the job is requested.
	ShipOffer ShipKind = "offer"
)

// ShipExtended is appended to the kind of a job that an older satellite would execute incorrectly, for example
// without encryption. Such a satellite rejects the unknown kind.
const ShipExtended = "+2"

// ShipJob is a job for one snapshot. It runs once, no matter how often it is requested.
type ShipJob struct {
	ID     string   `json:"id"`
	Kind   ShipKind `json:"kind"`
	Remote Remote   `json:"remote"`
	// RateKiB limits this job, in KiB/s. 0 means unlimited. The limit may change while the job runs.
	RateKiB int64 `json:"rate_kib,omitempty"`
	// CheckFileSystem requests a file system check after a download.
	CheckFileSystem bool `json:"check,omitempty"`
	// Segments allows an upload to use several segments, which an older controller would not record.
	Segments bool `json:"segments,omitempty"`
	// Encrypt requests that an upload encrypts each volume with a new key.
	Encrypt bool `json:"encrypt,omitempty"`
	// Digest requests that an upload records, and a download compares, the digests of the volumes.
	Digest bool `json:"digest,omitempty"`
	// Resource and Snapshot name the snapshot that is read or created on the node.
	Resource string       `json:"resource"`
	Snapshot string       `json:"snapshot"`
	Volumes  []ShipVolume `json:"volumes"`
	// Deliver is the destination to which the volumes of an offer are sent. It is nil if the receiver fetches
	// them, or if the destination is not known yet.
	Deliver *Delivery `json:"deliver,omitempty"`
}

// ShipVolume is one volume of a ShipJob.
type ShipVolume struct {
	Number int    `json:"number"`
	Suffix string `json:"suffix,omitempty"`
	// UUID is the identity of the snapshot's device. Pool is the pool that holds the device.
	UUID string `json:"uuid,omitempty"`
	Pool string `json:"pool,omitempty"`
	// SizeKiB is the size of the device to create for a download.
	SizeKiB int64 `json:"size_kib,omitempty"`
	// BaseSnapshot and BaseUUID identify the base of an incremental upload. They are empty for a full upload.
	BaseSnapshot string `json:"base_snapshot,omitempty"`
	BaseUUID     string `json:"base_uuid,omitempty"`
	// Digest is the expected digest of a downloaded volume, or empty if it is unknown.
	Digest string `json:"digest,omitempty"`
	// Sum is the expected block sum of a downloaded volume, or empty if it is unknown.
	Sum string `json:"sum,omitempty"`
	// BaseSum is the block sum of the base of an upload. With it, the upload reports a sum but no digest, which
	// would need a read of the entire snapshot.
	BaseSum string `json:"base_sum,omitempty"`
	// BaseUsed is ShipVolumeReport.Used of the base.
	BaseUsed []byte `json:"base_used,omitempty"`
	// Original is the snapshot from which a downloaded backup was made. It is read to obtain Digest.
	Original *ShipOriginal `json:"original,omitempty"`
	// Objects lists the objects to write, or the objects to read in order.
	Objects []ShipObject `json:"objects"`
}

// ShipOriginal identifies the device of a snapshot on the node.
type ShipOriginal struct {
	Snapshot string `json:"snapshot"`
	UUID     string `json:"uuid"`
	Pool     string `json:"pool"`
}

// ShipObject is an object on a remote.
type ShipObject struct {
	Key string `json:"key"`
	// Bytes is the size of an object to read, or 0 if it is unknown.
	Bytes int64 `json:"bytes,omitempty"`
	// Parts lists the parts of the object. They are unknown for backups that were created elsewhere.
	Parts []ShipPart `json:"parts,omitempty"`
	// DataKey is the age identity that decrypts the parts, or empty if they are not encrypted.
	DataKey string `json:"data_key,omitempty"`
}

// SegmentInfix separates the key of an object from the number of a later segment.
const SegmentInfix = ".segment-"

// SegmentKey returns the key of a segment. An object with more parts than its service allows is stored as several
// segments, and segment 0 has the object's own key.
func SegmentKey(key string, segment int) string {
	if segment == 0 {
		return key
	}
	return fmt.Sprintf("%s%s%05d", key, SegmentInfix, segment)
}

// ShipPart is a part of an object with its SHA-256 checksum.
type ShipPart struct {
	Bytes   int64  `json:"bytes"`
	Sum     []byte `json:"sum"`
	Segment int    `json:"segment,omitempty"`
	// ChunkBytes is set if the entry stands for several parts of this size. Sum is then the hash of their hashes.
	ChunkBytes int64 `json:"chunk_bytes,omitempty"`
}

// ShipResponse reports the progress of the jobs.
type ShipResponse struct {
	Jobs []ShipReport `json:"jobs,omitempty"`
	// CleaningUp lists the jobs whose leftovers are still being removed.
	CleaningUp []string `json:"leaving,omitempty"`
}

// ShipReport is the progress of a ShipJob.
type ShipReport struct {
	ID string `json:"id"`
	// Done reports that the job has completed. Problem is set if the job ended without completing.
	Done    bool          `json:"done,omitempty"`
	Problem *v1.ApiCallRc `json:"problem,omitempty"`
	// TotalKiB is the amount of volume data to process. ReadKiB is the amount processed so far.
	TotalKiB int64 `json:"total_kib,omitempty"`
	ReadKiB  int64 `json:"read_kib,omitempty"`
	// TransferredKiB is the amount of data that has crossed the network.
	TransferredKiB int64              `json:"moved_kib,omitempty"`
	Volumes        []ShipVolumeReport `json:"volumes,omitempty"`
	// Offer describes where the volumes can currently be read.
	Offer *Offer `json:"offer,omitempty"`
	// Ports maps object keys to the ports on which the satellite waits for a sender.
	Ports map[string]int `json:"ports,omitempty"`
}

// ShipVolumeReport is the result for a completed volume.
type ShipVolumeReport struct {
	Number int    `json:"number"`
	Suffix string `json:"suffix,omitempty"`
	// SizeKiB is the size of the device. AllocatedKiB is the space that it occupies in its pool.
	SizeKiB      int64 `json:"size_kib"`
	AllocatedKiB int64 `json:"allocated_kib"`
	// FileSystem is the file system that was checked after a download.
	FileSystem string     `json:"file_system,omitempty"`
	Bytes      int64      `json:"bytes,omitempty"`
	Parts      []ShipPart `json:"parts,omitempty"`
	// DataKey is the result of ShipJob.Encrypt.
	DataKey string `json:"data_key,omitempty"`
	// Digest and Sum are what ShipJob.Digest has recorded or compared. Digest always stems from a read of the entire
	// snapshot.
	Digest string `json:"digest,omitempty"`
	Sum    string `json:"sum,omitempty"`
	// Used is a map of the ranges that hold data. Only uploads from ZFS report it.
	Used []byte `json:"used,omitempty"`
}

// Keys in the ObjRefs of ShipReport.Problem that indicate a damaged backup.
const (
	// RefDamagedObject names an object that is missing or has changed since it was written.
	RefDamagedObject = "DamagedObject"
	// RefDamagedContent names a restored volume that differs from its snapshot.
	RefDamagedContent = "DamagedContent"
	// RefDamagedFileSystem names a volume whose file system has failed its check.
	RefDamagedFileSystem = "DamagedFileSystem"
)
