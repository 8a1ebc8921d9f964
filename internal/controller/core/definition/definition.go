// Package definition creates resource definitions and volume definitions. Both the definition endpoints and
// spawning from a resource group use it.
package definition

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/apicall"
	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/drbdalloc"
	"github.com/holdfast-storage/holdfast/internal/controller/core/netoptions"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/controller/core/volumekey"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// Spec describes a resource definition to be created.
type Spec struct {
	Name, ExternalName string
	// Group is the resource group. Empty means the default group.
	Group string
	Props map[string]string
	Stack []v1.LayerType
	// PeerSlots is 0 to use the value of the group or the default.
	PeerSlots int
	Port      int
	Secret    string
	Transport string
	// ReplicaCount is 0 to use the place count of the group.
	ReplicaCount int
	// IsOrphan is set if the name is that of existing storage.
	IsOrphan bool
}

// Create creates a resource definition.
func Create(tx *model.Tx, in Spec) (*model.Definition, []v1.ApiCallRc, error) {
	n, err := chooseName(tx, in)
	if err != nil {
		return nil, nil, err
	}
	group, err := chooseGroup(tx, in.Group)
	if err != nil {
		return nil, nil, err
	}
	stack, warnings, err := CheckStack(in.Stack)
	if err != nil {
		return nil, nil, err
	}
	props, _, err := apicall.ModifyProps(prop.ResourceDefinition, nil, in.Props, nil, nil)
	if err != nil {
		return nil, nil, err
	}
	d := &model.Definition{
		Name:         n,
		ExternalName: in.ExternalName,
		UUID:         tx.NewUUID(),
		Group:        group,
		Props:        props,
		Stack:        stack,
		ReplicaCount: in.ReplicaCount,
		DRBD: model.DRBDDefinition{
			PeerSlots: in.PeerSlots,
			Port:      in.Port,
			Secret:    in.Secret,
			Transport: in.Transport,
		},
	}
	if in.PeerSlots != 0 {
		if f := name.CheckPeerSlots(in.PeerSlots); f != nil {
			return nil, nil, f
		}
	}
	tx.PutDefinition(d)
	return d, warnings, netoptions.CheckDefinition(tx.Base(), tx.World, d.Name)
}

// CheckStack validates a layer list. An empty list is returned as nil, which means that the group or the
// default determines the stack when the first replica is placed.
func CheckStack(in []v1.LayerType) ([]v1.LayerType, []v1.ApiCallRc, error) {
	if len(in) == 0 {
		return nil, nil, nil
	}
	stack, warnings, f := name.CheckStack(in)
	if f != nil {
		return nil, nil, f
	}
	return stack, warnings, nil
}

func chooseName(tx *model.Tx, in Spec) (string, error) {
	if in.ExternalName != "" {
		for d := range tx.Definitions.All {
			if d.ExternalName == in.ExternalName {
				return "", apierror.New(v1.FailExistsExternalName,
					"A resource definition with the external name '%s' already exists.", in.ExternalName).
					Because("it belongs to resource definition '%s'", d.Name).
					Fix("Use another external name.").Ref("RscDfn", d.Name)
			}
		}
	}
	n := in.Name
	if n == "" && in.ExternalName != "" {
		n = name.FromExternal(in.ExternalName, func(s string) bool { _, ok := tx.Definitions.Get(s); return ok })
	}
	if f := name.CheckResource(n); f != nil {
		return "", f
	}
	if link.IsTrashName(strings.ToLower(n)) && !in.IsOrphan {
		return "", apierror.New(v1.FailInvalidResourceName, "The name '%s' is reserved.", n).
			Because("the volumes in the trash have names of this form").Fix("Choose another name.")
	}
	old, ok := tx.Definitions.Get(n)
	if !ok {
		return n, nil
	}
	f := apicall.AlreadyExists(v1.FailExistsResourceDefinition, describe.DefinitionName(old.Name)).
		Ref("RscDfn", old.Name)
	if old.Deleting != nil {
		f.Because("it is still being deleted").
			Fix("Wait until the deletion has completed; 'resource list -r %s -a' shows the remaining replicas.",
				old.Name)
	}
	return "", f
}

func chooseGroup(tx *model.Tx, g string) (string, error) {
	if g == "" {
		g = model.DefaultGroup
	}
	if model.Key(g) == model.Key(model.DefaultGroup) {
		EnsureDefaultGroup(tx)
	}
	got, ok := tx.Groups.Get(g)
	if !ok {
		return "", apicall.NotFound(v1.FailNotFoundResourceGroup, describe.GroupName(g), "RscGrp", g)
	}
	return got.Name, nil
}

// EnsureDefaultGroup creates the default resource group with its initial settings, unless it exists. The
// group has the same UUID in every cluster.
func EnsureDefaultGroup(tx *model.Tx) {
	if _, ok := tx.Groups.Get(model.DefaultGroup); ok {
		return
	}
	two := v1.FlexInt(2)
	tx.PutGroup(&model.Group{Name: model.DefaultGroup, UUID: "a52e934a-9fd9-44cb-9db1-716dcd13aae3",
		Filter: v1.AutoSelectFilter{PlaceCount: &two}})
}

// VolumeSpec describes a volume definition to be created.
type VolumeSpec struct {
	// MinSizeKiB is copied to VolumeDefinition.MinSizeKiB.
	MinSizeKiB int64
	// Number is nil to use the lowest free volume number.
	Number    *int
	SizeKiB   int64
	Gross     bool
	Encrypted bool
	Props     map[string]string
	// Minor is nil to allocate a minor number automatically.
	Minor      *int
	Passphrase string
	// EncryptedPassphrase is the encrypted passphrase of the volume definition from which this one is copied.
	EncryptedPassphrase string
	// PoolOn returns the storage pool for a replica that has no volumes yet, if no property selects a pool.
	// If it is nil or returns "", the default pool is used.
	PoolOn func(node string) string
}

// CreateVolume creates a volume definition and adds the volume to all existing replicas.
func CreateVolume(tx *model.Tx, definition string, in VolumeSpec) (*model.VolumeDefinition, error) {
	d, ok := tx.Definitions.Get(definition)
	if !ok {
		return nil, apicall.NotFound(v1.FailNotFoundResourceDefinition, describe.DefinitionName(definition),
			"RscDfn", definition)
	}
	if d.Deleting != nil {
		return nil, apierror.New(v1.FailInUse, "Resource definition '%s' is being deleted.", d.Name).
			Because("its deletion has started and cannot be canceled").Fix("Use another resource definition.")
	}
	nr, err := chooseNumber(d, in.Number)
	if err != nil {
		return nil, err
	}
	if err := CheckSize(in.SizeKiB); err != nil {
		return nil, err
	}
	if err := replica.CheckNewVolume(tx.World, d); err != nil {
		return nil, err
	}
	passphrase, otherProps := volumekey.ExtractPassphrase(in.Props)
	in.Passphrase = cmp.Or(in.Passphrase, passphrase)
	props, _, err := apicall.ModifyProps(prop.VolumeDefinition, nil, otherProps, nil, nil)
	if err != nil {
		return nil, err
	}
	if props[KeyCurrentGI] == "" {
		props[KeyCurrentGI] = NewCurrentGI(tx)
	}
	if err := prepareEncryption(tx, in, props); err != nil {
		return nil, err
	}
	v := model.VolumeDefinition{
		Number:     nr,
		UUID:       tx.NewUUID(),
		SizeKiB:    in.SizeKiB,
		MinSizeKiB: in.MinSizeKiB,
		Gross:      in.Gross,
		Encrypted:  in.Encrypted,
		Props:      props,
		Minor:      -1,
	}
	if err := drbdalloc.PrepareVolumeDefinition(tx.World, d, &v, in.Minor); err != nil {
		return nil, err
	}
	next := *d
	next.Volumes = append(slices.Clone(d.Volumes), v)
	slices.SortFunc(next.Volumes, func(a, b model.VolumeDefinition) int { return cmp.Compare(a.Number, b.Number) })
	tx.PutDefinition(&next)
	return &v, extendReplicas(tx, &next, v, in.PoolOn)
}

// KeyCurrentGI is the property that holds the initial generation identifier shared by a volume's first
// replicas. The tests of LINSTOR clients expect it to be the only property of a new volume definition.
const KeyCurrentGI = "DrbdCurrentGi"

// NewCurrentGI returns a new generation identifier. Its lowest bit, which encodes the role, is clear, and it
// is neither 0 nor 4 (UUID_JUST_CREATED), which DRBD reserves.
func NewCurrentGI(tx *model.Tx) string {
	for {
		sum := sha256.Sum256([]byte(tx.NewUUID()))
		if id := binary.BigEndian.Uint64(sum[:]) &^ 1; id != 0 && id != 4 {
			return fmt.Sprintf("%016X", id)
		}
	}
}

// prepareEncryption validates the encryption settings of a new volume and stores the user's passphrase,
// encrypted, in props.
func prepareEncryption(tx *model.Tx, in VolumeSpec, props map[string]string) (err error) {
	switch {
	case in.EncryptedPassphrase != "":
		props[volumekey.PropPassphrase] = in.EncryptedPassphrase
	case in.Passphrase != "":
		props[volumekey.PropPassphrase], err = volumekey.EncryptPassphrase(tx, "passphrase", in.Passphrase)
	case in.Encrypted:
		_, err = volumekey.MasterKey(tx.World)
	}
	return err
}

// extendReplicas adds a new volume to each replica, by default in the pool of the replica's other volumes.
func extendReplicas(tx *model.Tx, d *model.Definition, v model.VolumeDefinition, poolOn func(string) string) error {
	for _, r := range slices.Collect(tx.Resources.Under(d.Name)) {
		if r.Deleting != nil {
			continue
		}
		pool := replica.PoolForNewVolume(r, v.Props)
		if pool == "" && poolOn != nil {
			pool = poolOn(r.Node)
		}
		pool = cmp.Or(pool, model.DefaultPool)
		adding := r.Toggle == model.ToggleAddRequested || r.Toggle == model.ToggleAdding
		if r.Diskless != model.Diskful && !adding {
			pool = model.DefaultDisklessPool
		}
		if _, ok := tx.Pools.Get(r.Node, pool); !ok {
			return apicall.NotFound(v1.FailNotFoundStoragePool, describe.PoolName(r.Node, pool), "Node", r.Node,
				"StorPoolDfn", pool).
				Because("the new volume's replica on node '%s' needs it", r.Node)
		}
		next := *r
		next.Volumes = append(slices.Clone(r.Volumes), model.Volume{Number: v.Number, UUID: tx.NewUUID(), Pool: pool})
		var err error
		if d, err = replica.CompleteVolume(tx, d, &next, v.Number); err != nil {
			return err
		}
		tx.PutResource(&next)
	}
	return nil
}

func chooseNumber(d *model.Definition, requested *int) (int, error) {
	if requested == nil {
		n := 0
		for {
			if _, used := d.Volume(n); !used {
				return n, nil
			}
			n++
		}
	}
	if f := name.CheckVolumeNumber(*requested); f != nil {
		return 0, f
	}
	if _, used := d.Volume(*requested); used {
		return 0, apicall.AlreadyExists(v1.FailExistsVolumeDefinition,
			describe.VolumeDefinitionName(d.Name, *requested)).
			Ref("RscDfn", d.Name)
	}
	return *requested, nil
}

// maxSizeKiB is 1 PiB, the size of the largest volume that DRBD can replicate.
const maxSizeKiB = 1 << 40

// CheckSize checks a volume's size.
func CheckSize(kib int64) error {
	switch {
	case kib <= 0:
		return apierror.New(v1.FailInvalidVolumeSize, "%d KiB is not a valid volume size.", kib).
			Because("field 'size_kib' must be greater than 0").
			Fix("Specify the size in KiB; the command line accepts units such as 10G.")
	case kib > maxSizeKiB:
		return apierror.New(v1.FailInvalidVolumeSize, "%d KiB is too large for a volume.", kib).
			Because("field 'size_kib' must not exceed %d (1 PiB)", int64(maxSizeKiB)).Fix("Use several volumes.")
	}
	return nil
}

// HasFlag reports whether flags contains flag, ignoring case.
func HasFlag(flags []string, flag string) bool {
	return slices.ContainsFunc(flags, func(f string) bool { return strings.EqualFold(f, flag) })
}
