package model

import (
	"slices"
	"strings"
	"time"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// TargetKind is the protocol of a gateway target, as it appears in the paths of the gateway API.
type TargetKind string

// Protocols of targets.
const (
	TargetISCSI TargetKind = "iscsi"
	TargetNFS   TargetKind = "nfs"
	TargetNVMe  TargetKind = "nvme-of"
)

// Target exports a resource to clients outside the cluster over a network protocol. It runs on the node on
// which the resource is in use.
type Target struct {
	Kind TargetKind
	// ID is the name by which clients know the target: an IQN, an NQN or the name of an NFS service.
	ID   string
	UUID string
	// Definition is the name of the resource definition that backs the target.
	Definition string
	// Addresses lists the service IP addresses, in CIDR notation, which move with the target.
	Addresses []string
	// Allowed lists the initiators or networks that may connect. An empty list allows all.
	Allowed []string `json:",omitempty"`
	// Networks lists the networks from which the initiators of an NVMe target may connect. An empty list allows all.
	Networks []string `json:",omitempty"`
	Username string   `json:",omitempty"`
	// Password is the password with which initiators authenticate. The API never exposes it. As soon as the
	// master key is unlocked, a rule replaces it with EncryptedPassword; see World.DecryptTarget.
	Password          string `json:",omitempty"`
	EncryptedPassword string `json:",omitempty"`
	// Implementation is the server implementation that the user chose; empty selects the default.
	Implementation string         `json:",omitempty"`
	Volumes        []TargetVolume `json:",omitempty"`
	// ReplacedChecksum is set if the target was adopted from LINSTOR Gateway. It is the checksum of the
	// configuration file that LINSTOR Gateway wrote, and permits nodes to overwrite a file with that
	// checksum.
	ReplacedChecksum string `json:",omitempty"`
	// Stopped is set if the target must not be served on any node.
	Stopped bool `json:",omitempty"`
	// Deleting is when deletion was requested; nil if the target is not being deleted.
	Deleting *time.Time `json:",omitempty"`
	// Generation counts the requests for the target, so that no request is satisfied by an earlier report.
	Generation int `json:",omitempty"`
	// ModifiedGeneration is the Generation of the last change to the addresses or the access rules.
	ModifiedGeneration int `json:",omitempty"`
	// IsStopConfirmed is set once all nodes have stopped the target, until it is started again.
	IsStopConfirmed bool `json:",omitempty"`
	// StoppedGeneration is the Generation of the last request to stop the target.
	StoppedGeneration int `json:",omitempty"`
}

// TargetVolume describes how one volume is presented to clients. Volume 0 is private to the target and holds
// the state that the server needs after a failover.
type TargetVolume struct {
	Number int
	// Ready is set once the volume has become usable for the first time. It is not served before then.
	Ready bool `json:",omitempty"`
	// Identity is the identifier by which clients recognize the volume. It never changes.
	Identity string `json:",omitempty"`
	// Device and Product preserve the device path and the SCSI product ID of a target that was adopted from
	// LINSTOR Gateway. Device defaults to /dev/drbdMINOR, and Product defaults to Identity.
	Device  string `json:",omitempty"`
	Product string `json:",omitempty"`
	// FileSystem and Path apply to NFS. They are the file system type and the export path.
	FileSystem string `json:",omitempty"`
	Path       string `json:",omitempty"`
}

// ShouldRun reports whether the target is supposed to be served.
func (t *Target) ShouldRun() bool { return !t.Stopped && t.Deleting == nil }

// Volume returns the volume with the given number.
func (t *Target) Volume(number int) (TargetVolume, bool) {
	i := slices.IndexFunc(t.Volumes, func(v TargetVolume) bool { return v.Number == number })
	if i < 0 {
		return TargetVolume{}, false
	}
	return t.Volumes[i], true
}

// DecryptTarget returns a target with its password in Password. It fails if the master key is needed but locked.
func (w *World) DecryptTarget(t *Target) (*Target, error) {
	if t.EncryptedPassword == "" {
		return t, nil
	}
	key, unlocked := w.MasterKey()
	if !unlocked {
		return nil, apierror.New(v1.FailNotFoundCryptKey, "The CHAP password of target '%s' is locked.", t.ID).
			Because("the master passphrase has not been entered since the controller was started").
			Fix("Enter it with 'encryption enter-passphrase'.")
	}
	password, err := key.Decrypt(t.EncryptedPassword)
	if err != nil {
		return nil, apierror.New(v1.FailCryptInit, "The CHAP password of target '%s' cannot be decrypted.", t.ID).
			Because("%v", err).Fix("Restore the controller's database from a backup.").Wrap(err)
	}
	out := *t
	out.Password, out.EncryptedPassword = password, ""
	return &out, nil
}

func (w *World) putTarget(t *Target) { w.Targets.m.set(Key(string(t.Kind), t.ID), t) }

// PutTarget stores a target.
func (tx *Tx) PutTarget(t *Target) {
	tx.putTarget(t)
	tx.record(kindTarget, Key(string(t.Kind), t.ID), t)
	tx.touched.Files = true
}

// DeleteTarget removes a target but not its resource definition.
func (tx *Tx) DeleteTarget(kind TargetKind, id string) {
	tx.Targets.m.delete(Key(string(kind), id))
	tx.record(kindTarget, Key(string(kind), id), nil)
	tx.touched.Files = true
}

// TargetOf returns the target that is backed by the given resource definition.
func (w *World) TargetOf(definition string) (*Target, bool) {
	for t := range w.Targets.All {
		if strings.EqualFold(t.Definition, definition) {
			return t, true
		}
	}
	return nil, false
}
