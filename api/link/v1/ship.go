package link

import "github.com/holdfast-storage/holdfast/api/v1"

// PathShip is where a satellite is told which volumes it shall ship.
const PathShip = "/link/ship"

// Remote is how a place outside the cluster is reached. It holds keys, and is never stored
// or shown.
type Remote struct {
	Endpoint  string `json:"endpoint"`
	Bucket    string `json:"bucket"`
	Region    string `json:"region,omitempty"`
	Zone      string `json:"zone,omitempty"`
	AccessKey string `json:"access_key"`
	SecretKey string `json:"secret_key"`
	PathStyle bool   `json:"path_style,omitempty"`
	// CA has certificates in PEM that replace the authorities which the host trusts.
	CA string `json:"ca,omitempty"`
	// Offer is another node that offers its volumes; the other fields are empty then.
	Offer *Offer `json:"offer,omitempty"`
	// Listen are the objects that a node of a LINSTOR cluster sends: the satellite waits for a
	// connection for each of them. The other fields are empty then.
	Listen []string `json:"listen,omitempty"`
	// Ports are where the satellite may listen, for Listen and for a ShipOffer.
	Ports []PortRange `json:"ports,omitempty"`
}

// PortRange is a range of TCP ports, both ends included.
type PortRange struct {
	Min int `json:"min"`
	Max int `json:"max"`
}

// Delivery is a node of a LINSTOR cluster that waits for volumes.
type Delivery struct {
	Host string `json:"host"`
	// Ports has the port for each object, by its key.
	Ports map[string]int `json:"ports"`
}

// Offer is where a node offers volumes to a node of another cluster, for one transfer.
type Offer struct {
	// Addresses are those of the node; the first that answers is used. A satellite that
	// leaves them out is reached at its node's own.
	Addresses []string `json:"addresses,omitempty"`
	Port      int      `json:"port"`
	// Fingerprint is the SHA-256 of its certificate, and Token what it asks for.
	Fingerprint string `json:"fingerprint"`
	Token       string `json:"token"`
}

// ShipRequest has all the work that a node shall do for backups. Work that is missing in it is
// given up, and what it has left at the remote is removed.
type ShipRequest struct {
	Fence Fence     `json:"fence"`
	Jobs  []ShipJob `json:"jobs,omitempty"`
	// RateKiB limits what goes over the network for all jobs together, in KiB a second; 0 is no
	// limit.
	RateKiB int64 `json:"rate_kib,omitempty"`
}

// ShipKind is what is done for a backup.
type ShipKind string

// Kinds of work.
const (
	// ShipUpload makes objects of a snapshot.
	ShipUpload ShipKind = "upload"
	// ShipDownload makes a snapshot out of objects.
	ShipDownload ShipKind = "download"
	// ShipVerify reads objects back and checks them.
	ShipVerify ShipKind = "verify"
	// ShipOffer lets a node of another cluster read the snapshot, for as long as the job is
	// asked for.
	ShipOffer ShipKind = "offer"
)

// ShipJob is the work on one snapshot. It is done once, however often it is asked for.
type ShipJob struct {
	ID     string   `json:"id"`
	Kind   ShipKind `json:"kind"`
	Remote Remote   `json:"remote"`
	// RateKiB limits this job, in KiB a second; 0 is no limit. It may change while the job runs.
	RateKiB int64 `json:"rate_kib,omitempty"`
	// Check has the file system of a download checked.
	Check bool `json:"check,omitempty"`
	// Resource and Snapshot name what is read or made on the node.
	Resource string       `json:"resource"`
	Snapshot string       `json:"snapshot"`
	Volumes  []ShipVolume `json:"volumes"`
	// Deliver is where the volumes of an offer are sent to; nil where they are fetched, or as long
	// as it is not known.
	Deliver *Delivery `json:"deliver,omitempty"`
}

// ShipVolume is one volume of a ShipJob.
type ShipVolume struct {
	Number int    `json:"number"`
	Suffix string `json:"suffix,omitempty"`
	// UUID is the identity of the snapshot's device, Pool where it lies.
	UUID string `json:"uuid,omitempty"`
	Pool string `json:"pool,omitempty"`
	// SizeKiB is how large a device is made for a download.
	SizeKiB int64 `json:"size_kib,omitempty"`
	// BaseSnapshot and BaseUUID are the earlier snapshot from which an upload differs; empty
	// uploads everything.
	BaseSnapshot string `json:"base_snapshot,omitempty"`
	BaseUUID     string `json:"base_uuid,omitempty"`
	// Objects are what is written, or what is read in this order.
	Objects []ShipObject `json:"objects"`
}

// ShipObject is one object at a remote.
type ShipObject struct {
	Key string `json:"key"`
	// Bytes is the size of an object that is read; 0 where it is not known.
	Bytes int64 `json:"bytes,omitempty"`
	// Parts are what it was made of; none are known of backups that others have made.
	Parts []ShipPart `json:"parts,omitempty"`
}

// ShipPart is a piece of an object with its SHA-256.
type ShipPart struct {
	Bytes int64  `json:"bytes"`
	Sum   []byte `json:"sum"`
}

// ShipAnswer tells how far the work is.
type ShipAnswer struct {
	Jobs []ShipReport `json:"jobs,omitempty"`
	// Leaving are those whose remains are still being removed.
	Leaving []string `json:"leaving,omitempty"`
}

// ShipReport is how far one ShipJob is.
type ShipReport struct {
	ID string `json:"id"`
	// Done tells that all of it is complete, Problem why it has ended without that.
	Done    bool          `json:"done,omitempty"`
	Problem *v1.ApiCallRc `json:"problem,omitempty"`
	// TotalKiB is how much of the volumes there is to look at, ReadKiB how much was.
	TotalKiB int64 `json:"total_kib,omitempty"`
	ReadKiB  int64 `json:"read_kib,omitempty"`
	// MovedKiB is what went over the network.
	MovedKiB int64              `json:"moved_kib,omitempty"`
	Volumes  []ShipVolumeReport `json:"volumes,omitempty"`
	// Offer is where the volumes can be read now.
	Offer *Offer `json:"offer,omitempty"`
	// Ports are those on which the satellite waits for a sender, by the objects' keys.
	Ports map[string]int `json:"ports,omitempty"`
}

// ShipVolumeReport is what has become of a volume that is complete.
type ShipVolumeReport struct {
	Number int    `json:"number"`
	Suffix string `json:"suffix,omitempty"`
	// SizeKiB is the size of the device, AllocatedKiB what it takes in its pool.
	SizeKiB      int64 `json:"size_kib"`
	AllocatedKiB int64 `json:"allocated_kib"`
	// FileSystem is what was checked on a download.
	FileSystem string     `json:"file_system,omitempty"`
	Bytes      int64      `json:"bytes,omitempty"`
	Parts      []ShipPart `json:"parts,omitempty"`
}

// Keys in the ObjRefs of a ShipReport's Problem that is evidence of a damaged backup.
const (
	// RefDamagedObject names an object that is missing or is not as it was written.
	RefDamagedObject = "DamagedObject"
	// RefDamagedFileSystem names a volume whose file system has failed its check.
	RefDamagedFileSystem = "DamagedFileSystem"
)
