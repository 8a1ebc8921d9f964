// Package lvm implements the provider for storage pools that are LVM volume groups (LVM) or thin pools
// (LVM_THIN).
//
// Invariant: Holdfast owns a logical volume only if it has exactly one tag holdfast.uuid.<uuid>, which is set
// by the same command that creates the volume. A volume of the same name with a different tag, or with none,
// is never changed. Removal commands also pass the tag to --select, so that LVM itself skips a volume that
// was replaced after the scan.
//
// The package must not override LVM's checks with --force, and must not wipe existing data. Only lvcreate
// wipes old signatures, and only inside the volume that it creates.
package lvm

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// Properties that tune LVM pools.
const (
	KeyCreateOptions = "StorDriver/LvcreateOptions"
	KeyCreateType    = "StorDriver/LvcreateType"
	KeyPVSelection   = "StorDriver/LvcreatePvSelection"
)

// uuidTagPrefix and poolTagPrefix are the prefixes of Holdfast's ownership tags. Tags may contain letters,
// digits and _+.-/=!:&#, which is sufficient for both a UUID and a pool name.
const (
	uuidTagPrefix = "holdfast.uuid."
	poolTagPrefix = "holdfast.pool."
)

// Provider manages all LVM pools of a node. The zero value is ready to use.
type Provider struct {
	// readingMetadata is full while a thin pool's metadata is read.
	readingMetadata chan struct{}
}

// New returns the LVM provider.
func New() *Provider { return &Provider{readingMetadata: make(chan struct{}, 1)} }

var (
	_ provider.Provider    = (*Provider)(nil)
	_ provider.PoolCreator = (*Provider)(nil)
	_ provider.Explainer   = (*Provider)(nil)
)

// Kinds returns LVM and LVM_THIN.
func (*Provider) Kinds() []provider.Kind {
	return []provider.Kind{{
		Kind:  v1.ProviderKindLvm,
		Tools: requiredTools(),
	}, {Kind: v1.ProviderKindLvmThin, Tools: append(requiredTools(), thinCheckTool())}}
}

// backing identifies the storage behind a pool.
type backing struct {
	vg string
	// thinPool is the name of the thin pool. It is empty for a plain volume group.
	thinPool string
}

// qualifiedName returns VG/name, which is how LVM commands address a logical volume.
func (b backing) qualifiedName(name string) string { return b.vg + "/" + name }

func parseBacking(p provider.Pool) (backing, error) {
	vg, thin, slash := strings.Cut(p.Backing, "/")
	b := backing{vg: vg, thinPool: thin}
	if p.Kind == v1.ProviderKindLvmThin {
		if !slash || invalidNameReason(vg) != "" || invalidNameReason(thin) != "" {
			return b, invalidBackingError(p, "a volume group and a thin pool, as in vg/thinpool")
		}
		return b, nil
	}
	if slash || invalidNameReason(vg) != "" {
		return b, invalidBackingError(p, "the name of a volume group")
	}
	return b, nil
}

func invalidBackingError(p provider.Pool, want string) error {
	return apierror.New(v1.FailStoragePoolConfigurationError,
		"storage pool %s has an invalid StorDriver/StorPoolName", p.Name).
		Because("%q is not %s", p.Backing, want).
		Fix("Recreate the storage pool with %s.", want).
		Ref("StorPool", p.Name)
}
