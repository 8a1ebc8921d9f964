package backupmanifest

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// Meta describes a backup. Its fields are LINSTOR's; times are in milliseconds.
type Meta struct {
	Resource string `json:"rscName"`
	Node     string `json:"nodeName"`
	Begun    int64  `json:"startTimestamp"`
	Finished int64  `json:"finishTimestamp,omitempty"`
	// BasedOn is the name of the object that describes the backup on which this one rests.
	BasedOn      string            `json:"basedOn,omitempty"`
	Layers       Layer             `json:"layerData"`
	Definition   Definition        `json:"rscDfn"`
	Replica      Replica           `json:"rsc"`
	LUKS         *LUKS             `json:"luksInfo,omitempty"`
	Volumes      map[string][]Data `json:"backups"`
	Cluster      string            `json:"clusterId"`
	SnapshotUUID string            `json:"snapDfnUuid"`
	// Holdfast is what LINSTOR does not know and leaves out.
	Holdfast *Extra `json:"holdfast,omitempty"`
}

// Data is an object with the data of a volume, or of one of its parts.
type Data struct {
	Name     string `json:"name"`
	Finished int64  `json:"finishedTimestamp"`
	Node     string `json:"node"`
}

// Layer is one layer of the replica that the backup was made of, with those below.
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

// DRBDDefinition is DRBD's part of a resource definition.
type DRBDDefinition struct {
	Suffix       string `json:"rscNameSuffix"`
	PeerSlots    int    `json:"peerSlots"`
	ALStripes    int    `json:"alStripes"`
	ALStripeSize int    `json:"alStripeSize"`
	Transport    string `json:"transportType"`
	Port         *int   `json:"port"`
}

// LayerVolume is a volume of a layer; sizes are in KiB.
type LayerVolume struct {
	Kind   string `json:"kind"`
	Number int    `json:"vlmNr"`
	// Pool, Usable and Allocated are for storage.
	Pool              *Pool  `json:"storPoolApi,omitempty"`
	Usable            int64  `json:"usableSize,omitempty"`
	Allocated         int64  `json:"allocatedSize,omitempty"`
	SnapshotUsable    int64  `json:"snapshotUsableSize,omitempty"`
	SnapshotAllocated int64  `json:"snapshotAllocatedSize,omitempty"`
	DRBD              *Minor `json:"drbdVlmDfn,omitempty"`
	// Password is for LUKS: the passphrase, encrypted by the master key.
	Password string `json:"encryptedPassword,omitempty"`
}

// Pool is the storage pool of a volume.
type Pool struct {
	Kind     string          `json:"kind"`
	Name     string          `json:"storPoolName"`
	Provider v1.ProviderKind `json:"deviceProviderKind"`
}

// Minor is DRBD's part of a volume definition.
type Minor struct {
	Suffix string `json:"rscNameSuffix"`
	Number int    `json:"vlmNr"`
}

// Definition is the resource definition; Older files have one map of properties only. LINSTOR adds to the
// maps that it is given, so that they are there even if they are empty.
type Definition struct {
	SnapshotProps map[string]string           `json:"snapDfnProps"`
	Props         map[string]string           `json:"rscDfnProps"`
	Older         map[string]string           `json:"props,omitempty"`
	Flags         int64                       `json:"flags"`
	Volumes       map[string]VolumeDefinition `json:"vlmDfns"`
}

// VolumeDefinition is a volume definition; its size is in KiB.
type VolumeDefinition struct {
	SnapshotProps map[string]string `json:"snapVlmDfnProps"`
	Props         map[string]string `json:"vlmDfnProps"`
	Older         map[string]string `json:"props,omitempty"`
	Flags         int64             `json:"flags"`
	SizeKiB       int64             `json:"size"`
}

// Flags of volume definitions.
const (
	FlagEncrypted = 1 << 1
	FlagGross     = 1 << 3
)

// Replica is the replica that the backup was made of.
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

// LUKS is the master key of the cluster that made the backup, wrapped by its passphrase.
type LUKS struct {
	Key  string `json:"masterPassword"`
	Hash string `json:"masterCryptHash"`
	Salt string `json:"masterCryptSalt"`
	// Derivation is Holdfast's; empty is LINSTOR's way.
	Derivation string `json:"holdfastDerivation,omitempty"`
}

// Extra is what only Holdfast notes.
type Extra struct {
	// Sources are the identities of the volumes, by number: encrypted ones bear them.
	Sources map[string]string `json:"sources,omitempty"`
	// Schedule is the one by which the backup was made.
	Schedule string `json:"schedule,omitempty"`
	// Taken is the time of the data in milliseconds, if the snapshot existed before the backup began.
	Taken int64 `json:"taken,omitempty"`
	// Parts are the pieces of each object with their checksums.
	Parts map[string][]Part `json:"parts,omitempty"`
}

// Part is a piece of an object with its SHA-256.
type Part struct {
	Bytes int64  `json:"bytes"`
	Sum   []byte `json:"sha256"`
}

// Parse reads the description of a backup.
func Parse(data []byte) (Meta, error) {
	var m Meta
	if err := json.Unmarshal(data, &m); err != nil {
		return m, fmt.Errorf("read the description of a backup: %w", err)
	}
	if m.Resource == "" || len(m.Definition.Volumes) == 0 {
		return m, fmt.Errorf("read the description of a backup: it names no resource or no volumes")
	}
	for nr := range m.Definition.Volumes {
		if n, err := strconv.Atoi(nr); err != nil || strconv.Itoa(n) != nr {
			return m, fmt.Errorf("read the description of a backup: %q is no number of a volume", nr)
		}
	}
	return m, nil
}

// DataTime returns the point in time whose data the backup contains, in milliseconds.
func (m *Meta) DataTime() int64 {
	if m.Holdfast != nil && m.Holdfast.Taken != 0 {
		return m.Holdfast.Taken
	}
	return m.Begun
}

// Stack are the layers of the replica, from top to bottom.
func (m *Meta) Stack() []v1.LayerType {
	var out []v1.LayerType
	for l := &m.Layers; l != nil; l = l.below() {
		out = append(out, v1.LayerType(strings.ToUpper(l.Kind)))
	}
	return out
}

// below is the layer with the data; further devices of a layer come after it.
func (l *Layer) below() *Layer {
	if len(l.Children) == 0 {
		return nil
	}
	return &l.Children[0]
}

// Find gives the layer of a kind; nil where there is none.
func (m *Meta) Find(kind v1.LayerType) *Layer {
	for l := &m.Layers; l != nil; l = l.below() {
		if strings.EqualFold(l.Kind, string(kind)) {
			return l
		}
	}
	return nil
}

// Storage is the device with the data of a volume.
func (m *Meta) Storage(number int) (LayerVolume, bool) { return m.volume(v1.LayerTypeStorage, number) }

// Password is the encrypted passphrase of a volume; empty without encryption.
func (m *Meta) Password(number int) string {
	v, _ := m.volume(v1.LayerTypeLuks, number)
	return v.Password
}

func (m *Meta) volume(kind v1.LayerType, number int) (LayerVolume, bool) {
	if l := m.Find(kind); l != nil {
		for _, v := range l.Volumes {
			if v.Number == number {
				return v, true
			}
		}
	}
	return LayerVolume{}, false
}

// Bytes returns the size of the data objects; it is 0 for backups made by LINSTOR.
func (m *Meta) Bytes() (total int64) {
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
