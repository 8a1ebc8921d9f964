package zfs

import (
	"errors"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Sentinel errors that Explain wraps, for use with errors.Is.
var (
	ErrExists      = errors.New("dataset or pool exists")
	ErrNoSpace     = errors.New("dataset full")
	ErrInUse       = errors.New("dataset in use")
	ErrDependents  = errors.New("snapshots or clones depend on the dataset")
	ErrNotFound    = errors.New("dataset or pool not found")
	ErrReadOnly    = errors.New("pool read-only")
	ErrSuspended   = errors.New("pool suspended")
	ErrDeviceInUse = errors.New("device in use")
	ErrNoModule    = errors.New("no ZFS in the kernel")
	ErrOptions     = errors.New("option not accepted")
)

type knownError struct {
	// text is a substring of the message that appears literally in the libzfs source.
	text string
	err  error
	code v1.Code
	fix  string
}

func knownErrors() []knownError {
	fixNoModule := "Load the kernel module with modprobe zfs."
	fixByRetry := "Repeat the operation; the node is scanned again first."
	fixDeviceInUse := "Use another device. If the data on this device is not needed, " +
		"clear it with wipefs -a or zpool labelclear."
	fixDependents := "Delete the snapshots and clones first. zfs promote makes a clone independent of its origin."
	return []knownError{
		{"ZFS modules cannot be auto-loaded", ErrNoModule, v1.FailSatelliteDoesNotSupportProvider, fixNoModule},
		{"ZFS modules are not loaded", ErrNoModule, v1.FailSatelliteDoesNotSupportProvider, fixNoModule},
		{"/dev/zfs and /proc/self/mounts are required", ErrNoModule, v1.FailSatelliteDoesNotSupportProvider,
			fixNoModule},
		{"initialize the libzfs library", ErrNoModule, v1.FailSatelliteDoesNotSupportProvider, fixNoModule},
		{"pool I/O is currently suspended", ErrSuspended, v1.FailStoragePoolConfigurationError,
			"Reattach the disks and run zpool clear."},
		{"dataset already exists", ErrExists, v1.FailExistsVolume, fixByRetry},
		{"pool already exists", ErrExists, v1.FailExistsStoragePool, "Use another pool name."},
		{"out of space", ErrNoSpace, v1.FailNotEnoughFreeSpace,
			"Add disks with zpool add, or delete volumes or snapshots of the pool."},
		{"size is greater than available space", ErrNoSpace, v1.FailNotEnoughFreeSpace,
			"Add disks with zpool add, or delete volumes or snapshots of the pool."},
		{"has dependent clones", ErrDependents, v1.FailInUse, fixDependents},
		{"has children", ErrDependents, v1.FailInUse, fixDependents},
		{
			"dataset is busy", ErrInUse, v1.FailInUse,
			"Stop whatever is using the device; lsblk shows what is stacked on it.",
		},
		{"is in use and contains", ErrDeviceInUse, v1.FailInUse, fixDeviceInUse},
		{"is part of", ErrDeviceInUse, v1.FailInUse, fixDeviceInUse},
		{"contains a", ErrDeviceInUse, v1.FailInUse, fixDeviceInUse},
		{"is busy", ErrDeviceInUse, v1.FailInUse, fixDeviceInUse},
		{"does not exist", ErrNotFound, v1.FailNotFoundVolume, fixByRetry},
		{"no such pool", ErrNotFound, v1.FailStoragePoolConfigurationError,
			"Attach the disks and run zpool import, or correct StorDriver/StorPoolName."},
		{"must be a multiple of volume block size", ErrOptions, v1.FailInvalidVolumeSize,
			"Use a size that is a multiple of the volblocksize in " + KeyCreateOptions + "."},
		{"pool is read-only", ErrReadOnly, v1.FailStoragePoolConfigurationError,
			"Run zpool export and import the pool again without readonly."},
		{"cannot resolve path", ErrNotFound, v1.FailInvalidRequest,
			"Specify a device from the list of physical storage."},
		{"must be power of 2", ErrOptions, v1.FailInvalidProp,
			"Correct " + KeyCreateOptions + " or the supplied arguments."},
		{"must be one of", ErrOptions, v1.FailInvalidProp,
			"Correct " + KeyCreateOptions + " or the supplied arguments."},
		{"invalid property", ErrOptions, v1.FailInvalidProp,
			"Correct " + KeyCreateOptions + " or the supplied arguments."},
		{"invalid option", ErrOptions, v1.FailInvalidProp,
			"Correct " + KeyCreateOptions + " or the supplied arguments."},
		{"usage:", ErrOptions, v1.FailInvalidProp, "Correct " + KeyCreateOptions + " or the supplied arguments."},
		{"invalid vdev specification", ErrOptions, v1.FailInvalidRequest,
			"Correct device_paths and zpool_create_arguments."},
	}
}

// Explain interprets the error output of zfs and zpool.
func (*Provider) Explain(c hostio.Cmd, r hostio.Result) error {
	if len(c.Argv) == 0 || (c.Argv[0] != "zfs" && c.Argv[0] != "zpool") {
		return nil
	}
	output := errorText(r.Stderr)
	for _, k := range knownErrors() {
		if strings.Contains(output, k.text) {
			return apierror.New(k.code, "%s failed", strings.Join(c.Argv[:min(2, len(c.Argv))], " ")).
				Because("%s", output).Fix("%s", k.fix).Detail("%s exited with %d", c, r.ExitCode).Wrap(k.err)
		}
	}
	return nil
}
