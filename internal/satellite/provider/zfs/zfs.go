// Package zfs implements the provider for storage pools that are ZFS pools or datasets (ZFS and ZFS_THIN).
//
// Invariant: Holdfast owns a zvol only if its user property holdfast:uuid, which is set by the same command
// that creates the zvol, holds the expected UUID. A zvol of the same name with a different value, no value,
// or a value inherited from its parent is never changed.
//
// The package must not use options that affect more than the named zvol (-r, -R) or that override a check
// (-f).
package zfs

import (
	"regexp"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

// KeyCreateOptions is the property with additional arguments for zfs create.
const KeyCreateOptions = "StorDriver/ZfscreateOptions"

// The ZFS user properties that serve as Holdfast's ownership tags.
const (
	propUUID = "holdfast:uuid"
	propPool = "holdfast:pool"
)

// Provider manages all ZFS pools of a node. The zero value is ready to use.
type Provider struct{}

// New returns the ZFS provider.
func New() *Provider { return &Provider{} }

var (
	_ provider.Provider    = (*Provider)(nil)
	_ provider.PoolCreator = (*Provider)(nil)
	_ provider.Explainer   = (*Provider)(nil)
)

// Kinds returns ZFS and ZFS_THIN.
func (*Provider) Kinds() []provider.Kind {
	argv := []string{"zfs", "version"}
	tools := []provider.Tool{
		{Name: "zfs", Argv: argv, Version: regexp.MustCompile(`(?m)^zfs-(\d+\.\d+\.\d+)`), Package: "zfsutils-linux"},
		{
			Name:    "zfs-kmod",
			Argv:    argv,
			Version: regexp.MustCompile(`(?m)^zfs-kmod-(\d+\.\d+\.\d+)`),
			Package: "zfsutils-linux",
			Module:  "zfs",
		},
	}
	return []provider.Kind{{Kind: v1.ProviderKindZfs, Tools: tools}, {Kind: v1.ProviderKindZfsThin, Tools: tools}}
}

const nameChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:"

// invalidComponentReason returns the reason why name is not a valid component of a dataset name, or "" if it
// is valid.
func invalidComponentReason(name string) string {
	switch {
	case name == "":
		return "it is empty"
	case name == "." || name == "..":
		return "it names a directory"
	case name[0] == '-':
		return "it starts with a hyphen"
	case strings.Trim(name, nameChars) != "":
		return "it contains characters other than letters, digits and _-.:"
	}
	return ""
}

// maxDatasetLength is the maximum length of a dataset name: ZFS_MAX_DATASET_NAME_LEN without the terminating
// NUL.
const maxDatasetLength = 255

func checkBacking(p provider.Pool) error {
	reason := ""
	for part := range strings.SplitSeq(p.Backing, "/") {
		if w := invalidComponentReason(part); w != "" && reason == "" {
			reason = w
		}
	}
	if reason == "" {
		return nil
	}
	return apierror.New(v1.FailStoragePoolConfigurationError,
		"storage pool %s has an invalid StorDriver/StorPoolName", p.Name).
		Because("%q is not a valid ZFS dataset name because a component is invalid: %s", p.Backing, reason).
		Fix("Recreate the storage pool with the name of a ZFS pool or dataset.").
		Ref("StorPool", p.Name)
}

// validateVolume rejects a volume that zfs would reject, or whose UUID could not be stored in a property and
// read back.
func validateVolume(pool provider.Pool, want provider.Volume) error {
	reason := invalidComponentReason(want.Name)
	if full := pool.Backing + "/" + want.Name; reason == "" && len(full) > maxDatasetLength {
		reason = "its full name is longer than 255 characters"
	}
	if reason != "" {
		return apierror.New(v1.FailInvalidResourceName, "%s is not a valid ZFS volume name", want.Name).
			Because("%s", reason).Fix("Use another resource name.").Ref("StorPool", pool.Name)
	}
	if len(want.UUID) < 8 || len(want.UUID) > 128 || strings.Trim(want.UUID, nameChars) != "" {
		return apierror.New(v1.FailImplementationError, "volume %s has an invalid UUID", want.Name).
			Because("%q is not a UUID", want.UUID).
			Fix("Report this as a bug. Nothing was changed.")
	}
	if want.SizeKiB <= 0 {
		return apierror.New(v1.FailInvalidVolumeSize, "volume %s has an invalid size", want.Name).
			Because("%d KiB is not positive", want.SizeKiB).Fix("Specify a size of at least 1 KiB.")
	}
	return nil
}
