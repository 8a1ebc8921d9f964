package backupmanifest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
)

// Manifest describes a backup. Its fields match LINSTOR's format. Times are in Unix milliseconds.
type Manifest struct {
	Resource string `json:"rscName"`
	Node     string `json:"nodeName"`
	Started  int64  `json:"startTimestamp"`
	Finished int64  `json:"finishTimestamp,omitempty"`
	// BasedOn is the manifest key of the base backup, if this backup is incremental.
	BasedOn      string                  `json:"basedOn,omitempty"`
	Layers       Layer                   `json:"layerData"`
	Definition   Definition              `json:"rscDfn"`
	Replica      Replica                 `json:"rsc"`
	LUKS         *LUKS                   `json:"luksInfo,omitempty"`
	Volumes      map[string][]DataObject `json:"backups"`
	Cluster      string                  `json:"clusterId"`
	SnapshotUUID string                  `json:"snapDfnUuid"`
	// Holdfast holds Holdfast's extensions, which LINSTOR ignores.
	Holdfast *Extensions `json:"holdfast,omitempty"`
	// KeyID identifies the key with which the manifest was read. It is empty if the manifest is not encrypted.
	KeyID string `json:"-"`
}

// Extended returns Holdfast's extensions, which are empty for a backup of LINSTOR.
func (m *Manifest) Extended() *Extensions { return cmp.Or(m.Holdfast, &Extensions{}) }

// DataObject is an object that holds the data of a volume or of one of its auxiliary devices.
type DataObject struct {
	Name     string `json:"name"`
	Finished int64  `json:"finishedTimestamp"`
	Node     string `json:"node"`
}

// Layer is a layer of the replica that was backed up, together with the layers below it.
type Layer struct {
	Kind     string        `json:"kind"`
	Children []Layer       `json:"children"`
	Suffix   string        `json:"rscNameSuffix"`
	Volumes  []LayerVolume `json:"volumeList,omitempty"`

	DRBD         *DRBDDefinition `json:"drbdRscDfn,omitempty"`
	NodeID       *int            `json:"nodeId,omitempty"`
	PortCount    *int            `json:"portCount,omitempty"`
	PeerSlots    int             `json:"peerSlots,omitempty"`
	ALStripes    int             `json:"alStripes,omitempty"`
	ALStripeSize int             `json:"alStripeSize,omitempty"`
	Flags        int64           `json:"flags,omitempty"`
}

// DRBDDefinition holds the DRBD settings of a resource definition.
type DRBDDefinition struct {
	Suffix       string `json:"rscNameSuffix"`
	PeerSlots    int    `json:"peerSlots"`
	ALStripes    int    `json:"alStripes"`
	ALStripeSize int    `json:"alStripeSize"`
	Transport    string `json:"transportType"`
	Port         *int   `json:"port"`
}

// LayerVolume is a volume of a layer. Sizes are in KiB.
type LayerVolume struct {
	Kind   string `json:"kind"`
	Number int    `json:"vlmNr"`
	// Pool, Usable and Allocated are set for the storage layer.
	Pool              *Pool                 `json:"storPoolApi,omitempty"`
	Usable            int64                 `json:"usableSize,omitempty"`
	Allocated         int64                 `json:"allocatedSize,omitempty"`
	SnapshotUsable    int64                 `json:"snapshotUsableSize,omitempty"`
	SnapshotAllocated int64                 `json:"snapshotAllocatedSize,omitempty"`
	DRBD              *DRBDVolumeDefinition `json:"drbdVlmDfn,omitempty"`
	// Password is the LUKS passphrase, encrypted with the master key.
	Password string `json:"encryptedPassword,omitempty"`
}

// Pool is the storage pool of a volume.
type Pool struct {
	Kind     string          `json:"kind"`
	Name     string          `json:"storPoolName"`
	Provider v1.ProviderKind `json:"deviceProviderKind"`
}

// DRBDVolumeDefinition holds the DRBD settings of a volume definition.
type DRBDVolumeDefinition struct {
	Suffix string `json:"rscNameSuffix"`
	Number int    `json:"vlmNr"`
}

// Definition is the resource definition. Older manifests have a single property map, LegacyProps. LINSTOR
// adds entries to the maps that it reads, so they must be present even if they are empty.
type Definition struct {
	SnapshotProps map[string]string           `json:"snapDfnProps"`
	Props         map[string]string           `json:"rscDfnProps"`
	LegacyProps   map[string]string           `json:"props,omitempty"`
	Flags         int64                       `json:"flags"`
	Volumes       map[string]VolumeDefinition `json:"vlmDfns"`
}

// VolumeDefinition is a volume definition.
type VolumeDefinition struct {
	SnapshotProps map[string]string `json:"snapVlmDfnProps"`
	Props         map[string]string `json:"vlmDfnProps"`
	LegacyProps   map[string]string `json:"props,omitempty"`
	Flags         int64             `json:"flags"`
	SizeKiB       int64             `json:"size"`
}

// Flags of volume definitions.
const (
	FlagEncrypted = 1 << 1
	FlagGross     = 1 << 3
)

// Replica is the replica that was backed up.
type Replica struct {
	SnapshotProps map[string]string        `json:"snapProps"`
	Props         map[string]string        `json:"rscProps"`
	Flags         int64                    `json:"flags"`
	Volumes       map[string]ReplicaVolume `json:"vlms"`
}

// ReplicaVolume is a volume of a replica.
type ReplicaVolume struct {
	SnapshotProps map[string]string `json:"snapVlmProps"`
	Props         map[string]string `json:"vlmProps"`
	Flags         int64             `json:"flags"`
}

// LUKS is the master key of the cluster that created the backup, wrapped with its passphrase.
type LUKS struct {
	Key  string `json:"masterPassword"`
	Hash string `json:"masterCryptHash"`
	Salt string `json:"masterCryptSalt"`
	// Derivation names Holdfast's key derivation. Empty means LINSTOR's key derivation.
	Derivation string `json:"holdfastDerivation,omitempty"`
}

// Extensions holds the information that only Holdfast records.
type Extensions struct {
	// Suspect is set if the backup was read from a snapshot that may contain wrong data.
	Suspect bool `json:"suspect,omitempty"`
	// ResourceUUID is the UUID of the resource definition. RestoredFrom holds the identities of the resources from
	// whose backups it was restored; see Manifest.Identity.
	ResourceUUID string   `json:"resource_uuid,omitempty"`
	RestoredFrom []string `json:"restored_from,omitempty"`
	// ContentID identifies the bytes of a snapshot that is shipped to another cluster, for use as a common base.
	ContentID string `json:"content_id,omitempty"`
	// Sources holds the UUIDs of the source volumes by volume number. An encrypted volume stores this UUID on
	// its device, so the UUID is part of the backed-up data.
	Sources map[string]string `json:"sources,omitempty"`
	// Schedule is the name of the schedule that created the backup.
	Schedule string `json:"schedule,omitempty"`
	// TakenAt is when the snapshot was taken, in Unix milliseconds. It is set if the snapshot existed before
	// the backup started.
	TakenAt int64 `json:"taken,omitempty"`
	// Parts holds the parts of each object and their checksums.
	Parts map[string][]Part `json:"parts,omitempty"`
	// Layouts holds the position of the data on each volume's storage, by volume number.
	Layouts map[string]Layout `json:"layouts,omitempty"`
	// DataKeys holds the secret keys of encrypted objects. Only an encrypted manifest may have them.
	DataKeys map[string]string `json:"data_keys,omitempty"`
	// Digests holds the result of shipping.Digest for the snapshot, by volume number. It omits the volumes that were
	// not read entirely, as is usual for an incremental.
	Digests map[string]string `json:"digests,omitempty"`
	// Sums holds the shipping.BlockSum of the snapshot, by volume number.
	Sums map[string]string `json:"sums,omitempty"`
	// Used holds the shipping.UsedMap of a ZFS snapshot, by volume number.
	Used        map[string][]byte `json:"used,omitempty"`
	Consistency v1.Consistency    `json:"consistency,omitempty"`
	// LockedUntil is the earliest end of the object locks of the backup and all of its bases.
	LockedUntil time.Time `json:"locked_until,omitzero"`
	Placement   Placement `json:"placement,omitzero"`
}

// Placement describes the redundancy and the resource group of the resource at the time of the backup.
type Placement struct {
	// Replicas is the number of diskful replicas.
	Replicas int    `json:"replicas"`
	Group    string `json:"group"`
	// ReplicaCount is the number that was requested for the resource, or 0 if it followed its group.
	ReplicaCount int `json:"replica_count,omitempty"`
	// PlaceCount, Pools and Layers are from the group's placement policy.
	PlaceCount int               `json:"place_count,omitempty"`
	Pools      []string          `json:"pools,omitempty"`
	Layers     []string          `json:"layers,omitempty"`
	GroupProps map[string]string `json:"group_props,omitempty"`
}

// Layout describes where the data of a volume is on its storage.
type Layout struct {
	// UsableKiB is the size of the data, and HeaderKiB that of the LUKS header before it. Both are 0 if unknown.
	UsableKiB int64 `json:"usable_kib,omitempty"`
	HeaderKiB int64 `json:"header_kib,omitempty"`
	// ExternalMetadata is set if DRBD's metadata was on another device, so that no room is left for it.
	ExternalMetadata bool `json:"external_metadata,omitempty"`
}

// Part is a part of an object and its SHA-256 checksum.
type Part struct {
	Bytes int64  `json:"bytes"`
	Sum   []byte `json:"sha256"`
	// Segment and ChunkBytes are described at link.ShipPart.
	Segment    int   `json:"segment,omitempty"`
	ChunkBytes int64 `json:"chunk_bytes,omitempty"`
}

// Parse parses a backup manifest.
func Parse(data []byte) (Manifest, error) {
	var m Manifest
	err := checkComplexity(data)
	if err == nil {
		err = json.Unmarshal(data, &m)
	}
	if err != nil {
		return m, fmt.Errorf("cannot parse backup manifest: %w", err)
	}
	if m.Resource == "" || len(m.Definition.Volumes) == 0 {
		return m, fmt.Errorf("cannot parse backup manifest: it has no resource name or no volumes")
	}
	for nr := range m.Definition.Volumes {
		if n, err := strconv.Atoi(nr); err != nil || strconv.Itoa(n) != nr {
			return m, fmt.Errorf("cannot parse backup manifest: %q is not a volume number", nr)
		}
	}
	return m, nil
}

// DataTime returns the point in time whose data the backup contains, in milliseconds.
func (m *Manifest) DataTime() int64 {
	if m.Holdfast != nil && m.Holdfast.TakenAt != 0 {
		return m.Holdfast.TakenAt
	}
	return m.Started
}

// Stack returns the layers of the replica from top to bottom.
func (m *Manifest) Stack() []v1.LayerType {
	var out []v1.LayerType
	for l := &m.Layers; l != nil; l = l.dataChild() {
		out = append(out, v1.LayerType(strings.ToUpper(l.Kind)))
	}
	return out
}

// dataChild returns the child layer that holds the data. Children for auxiliary devices follow it in the
// list.
func (l *Layer) dataChild() *Layer {
	if len(l.Children) == 0 {
		return nil
	}
	return &l.Children[0]
}

// FindLayer returns the layer of the given kind, or nil.
func (m *Manifest) FindLayer(kind v1.LayerType) *Layer {
	for l := &m.Layers; l != nil; l = l.dataChild() {
		if strings.EqualFold(l.Kind, string(kind)) {
			return l
		}
	}
	return nil
}

// StorageVolume returns the storage-layer device that holds the data of a volume.
func (m *Manifest) StorageVolume(number int) (LayerVolume, bool) {
	return m.volume(v1.LayerTypeStorage, number)
}

// Layout returns the layout of a volume. It omits sizes that do not fit on the volume's storage.
func (m *Manifest) Layout(number int) (out Layout) {
	if m.Holdfast != nil {
		out = m.Holdfast.Layouts[strconv.Itoa(number)]
	}
	storage, _ := m.StorageVolume(number)
	if out.UsableKiB <= 0 || out.HeaderKiB < 0 || out.UsableKiB > storage.Usable-out.HeaderKiB {
		out.UsableKiB, out.HeaderKiB = 0, 0
	}
	// LINSTOR lists external metadata as another layer below DRBD.
	isMetadata := func(l Layer) bool { return l.Suffix == capability.DRBDMetaSuffix }
	if l := m.FindLayer(v1.LayerTypeDrbd); l != nil && slices.ContainsFunc(l.Children, isMetadata) {
		out.ExternalMetadata = true
	}
	return out
}

// Password returns the encrypted passphrase of a volume, or "" if the volume is not encrypted.
func (m *Manifest) Password(number int) string {
	v, _ := m.volume(v1.LayerTypeLuks, number)
	return v.Password
}

func (m *Manifest) volume(kind v1.LayerType, number int) (LayerVolume, bool) {
	if l := m.FindLayer(kind); l != nil {
		for _, v := range l.Volumes {
			if v.Number == number {
				return v, true
			}
		}
	}
	return LayerVolume{}, false
}

// Bytes returns the total size of the data objects. It is 0 for backups created by LINSTOR.
func (m *Manifest) Bytes() (total int64) {
	if m.Holdfast == nil {
		return 0
	}
	for _, parts := range m.Holdfast.Parts {
		for _, p := range parts {
			total += p.Bytes
		}
	}
	return total
}
