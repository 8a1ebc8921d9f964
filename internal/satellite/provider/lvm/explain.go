package lvm

import (
	"errors"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Sentinel errors that Explain wraps, for use with errors.Is.
var (
	ErrExists      = errors.New("logical volume exists")
	ErrInUse       = errors.New("logical volume in use")
	ErrNoSpace     = errors.New("volume group full")
	ErrPoolFull    = errors.New("thin pool full")
	ErrNotFound    = errors.New("logical volume or group not found")
	ErrPVMissing   = errors.New("physical volume missing")
	ErrSignature   = errors.New("signature on device")
	ErrDeviceInUse = errors.New("device in use")
	ErrNoDriver    = errors.New("no device-mapper in the kernel")
	ErrLocked      = errors.New("lvm lock not available")
	ErrOptions     = errors.New("option not accepted")
	ErrSameSize    = errors.New("size not larger than the current size")
)

type knownError struct {
	// text is a substring of the message that appears literally in the lvm2 source.
	text string
	err  error
	code v1.Code
	fix  string
}

func knownErrors() []knownError {
	fixInUse := "Stop whatever is using the device; lsblk shows what is stacked on it."
	fixNoSpace := "Add a physical volume with vgextend, or free space in the volume group."
	fixPoolFull := "Extend the data or the metadata (--poolmetadatasize) of the thin pool with lvextend, " +
		"or free space in it."
	fixByRepair := "Deactivate the volumes of the thin pool and run lvconvert --repair."
	fixMissingDisk := "Attach the missing disks and run vgextend --restoremissing, " +
		"or remove them with vgreduce --removemissing."
	return []knownError{
		{"/dev/mapper/control: open failed", ErrNoDriver, v1.FailSatelliteDoesNotSupportProvider,
			"Load the kernel module dm_mod."},
		{"Failure to communicate with kernel device-mapper driver", ErrNoDriver, v1.FailSatelliteDoesNotSupportProvider,
			"Load the kernel module dm_mod."},
		{"Required device-mapper target(s) not detected", ErrNoDriver, v1.FailSatelliteDoesNotSupportProvider,
			"Load the kernel module of the target, such as dm_thin_pool."},
		{"while PVs are missing", ErrPVMissing, v1.FailStoragePoolConfigurationError, fixMissingDisk},
		{"is used by another device", ErrInUse, v1.FailInUse, fixInUse},
		{"contains a filesystem in use", ErrInUse, v1.FailInUse, fixInUse},
		{" in use.", ErrInUse, v1.FailInUse, fixInUse},
		{
			"Failed to suspend", ErrInUse, v1.FailInUse,
			"If you have frozen the file system, thaw it with fsfreeze --unfreeze. " +
				"LVM freezes it itself for the snapshot.",
		},
		{"existing signature left on the device", ErrSignature, v1.FailInUse,
			"If the data is not needed, clear the device with wipefs -a."},
		{"signatures left on the device", ErrSignature, v1.FailInUse,
			"If the data is not needed, clear the device with wipefs -a."},
		{"is already in volume group", ErrDeviceInUse, v1.FailInUse,
			"Use another device, or remove it from its volume group with vgreduce and pvremove."},
		{"Can't open", ErrDeviceInUse, v1.FailInUse, fixInUse},
		{"already exists in volume group", ErrExists, v1.FailExistsVolume,
			"Repeat the operation; the node is scanned again first."},
		{"A volume group called", ErrExists, v1.FailExistsStoragePool, "Use another pool name."},
		{"already exists in filesystem", ErrExists, v1.FailExistsStoragePool,
			"Use another pool name, because /dev already has an entry with this name."},
		{"insufficient free space", ErrNoSpace, v1.FailNotEnoughFreeSpace, fixNoSpace},
		{"Insufficient free space", ErrNoSpace, v1.FailNotEnoughFreeSpace, fixNoSpace},
		{"Insufficient suitable", ErrNoSpace, v1.FailNotEnoughFreeSpace, fixNoSpace},
		{"exceeds maximum metadata size", ErrNoSpace, v1.FailNotEnoughFreeSpace, fixMetadataFull},
		{"too large for circular buffer", ErrNoSpace, v1.FailNotEnoughFreeSpace, fixMetadataFull},
		{"reached threshold", ErrPoolFull, v1.FailNotEnoughFreeSpace, fixPoolFull},
		{"out of data space", ErrPoolFull, v1.FailNotEnoughFreeSpace, fixPoolFull},
		{"needs_check", ErrPoolFull, v1.FailStoragePoolConfigurationError, fixByRepair},
		{"Check of pool", ErrPoolFull, v1.FailStoragePoolConfigurationError, fixByRepair},
		{"matches existing size", ErrSameSize, v1.FailInvalidVolumeSize,
			"Repeat the operation; the node is scanned again first."},
		{"not larger than existing size", ErrSameSize, v1.FailInvalidVolumeSize,
			"Repeat the operation; the node is scanned again first."},
		{"is not a thin pool", ErrNotFound, v1.FailStoragePoolConfigurationError, "Correct StorDriver/StorPoolName."},
		{"not found in Volume group", ErrNotFound, v1.FailStoragePoolConfigurationError,
			"Correct StorDriver/StorPoolName, or create the thin pool."},
		{"Failed to find logical volume", ErrNotFound, v1.FailNotFoundVolume,
			"Repeat the operation; the node is scanned again first."},
		{"Cannot process volume group", ErrNotFound, v1.FailStoragePoolConfigurationError,
			"Attach the disks of the volume group, or correct StorDriver/StorPoolName."},
		{"No device found for", ErrNotFound, v1.FailInvalidRequest, "Specify the path of an existing device."},
		{"Can't get lock for", ErrLocked, v1.FailResourceBusy,
			"Another LVM command holds the lock. The operation is retried automatically."},
		{"may not be repeated", ErrOptions, v1.FailInvalidProp, "Remove the option from " + KeyCreateOptions + "."},
		{"Error during parsing of command line", ErrOptions, v1.FailInvalidProp,
			"Correct " + KeyCreateOptions + " or the supplied arguments."},
		{"are reserved", ErrOptions, v1.FailInvalidResourceName, "Use another resource name."},
	}
}

// Explain interprets the error output of the LVM commands.
func (*Provider) Explain(c hostio.Cmd, r hostio.Result) error {
	if len(c.Argv) == 0 || !isLVMTool(c.Argv[0]) {
		return nil
	}
	output := errorText(r.Stderr)
	for _, k := range knownErrors() {
		if strings.Contains(output, k.text) {
			return apierror.New(k.code, "%s failed", c.Argv[0]).Because("%s", output).
				Fix("%s", k.fix).Detail("%s exited with %d", c, r.ExitCode).Wrap(k.err)
		}
	}
	return nil
}

func isLVMTool(name string) bool {
	return len(name) > 2 && slices.Contains([]string{"lv", "vg", "pv"}, name[:2])
}

const fixMetadataFull = "The metadata area of the volume group is full. Delete volumes or snapshots."
