package file

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

func noBackingError(p provider.Pool) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "Storage pool '%s' has no directory.", p.Name).
		Because("the property StorDriver/StorPoolName is not set").
		Fix("Set StorDriver/StorPoolName to the absolute path of a directory.")
}

func invalidBackingError(p provider.Pool) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "Storage pool '%s' cannot use the directory %q.",
		p.Name, p.Backing).
		Because("StorDriver/StorPoolName must be an absolute path without control characters").
		Fix("Set StorDriver/StorPoolName to the absolute path of a directory.")
}

func systemDirectoryError(p provider.Pool) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "Storage pool '%s' cannot use the directory %q.",
		p.Name, p.Backing).
		Because("the directory belongs to the operating system").
		Fix("Set StorDriver/StorPoolName to another directory, such as /srv/pool.")
}

func missingDirectoryError(p provider.Pool, dir string) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "The directory %s of storage pool '%s' is missing.",
		dir, p.Name).
		Because("the path in StorDriver/StorPoolName is not a directory").
		Fix("Mount the file system that belongs there, or create the directory (mkdir -p %s).", dir)
}

func notMountedError(p provider.Pool, dir, found string) error {
	if found == "" {
		found = "/"
	}
	expected := p.Props[provider.KeyIdentity]
	return apierror.New(v1.FailStoragePoolConfigurationError, "The file system of storage pool '%s' is not mounted.",
		p.Name).
		Because("%s is on the file system at %s instead of the file system that should be mounted at %s",
			dir, found, expected).
		Fix("Mount it (mount %s), or repeat 'holdfast cluster init --local' if that has created the pool. "+
			"To use the current file system for the pool instead, "+
			"delete the pool's property '%s'.", expected, provider.KeyIdentity)
}

func unreadableDirectoryError(p provider.Pool, dir, cause string) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "Cannot read the directory %s of storage pool '%s'.",
		dir, p.Name).
		Because("%s", cause).Fix("Fix the cause on the node. Nothing in the pool is changed until then.")
}

func invalidVolumeError(want provider.Volume, cause string) error {
	return apierror.New(v1.FailImplementationError, "Cannot store volume '%s' in a file.", want.Name).
		Because("%s", cause).Fix("Report this as a bug. The request should have been rejected earlier.")
}

func invalidObservationError(o *provider.ObservedDevice) error {
	return apierror.New(v1.FailImplementationError, "The state of volume '%s' is unknown.", o.Name).
		Because("the observation was not created by this provider").Fix("Report this as a bug.")
}

func foreignFileError(img, cause string) error {
	return apierror.New(v1.FailExistsVolume, "%s already exists and was left untouched.", img).
		Because("%s", cause).
		Fix("If it is needed, move it elsewhere; otherwise remove it. The volume is then created automatically.")
}

func uuidMismatchError(img, sidecarFile string, have *provider.ObservedDevice, want provider.Volume) error {
	return apierror.New(v1.FailUUIDVolume, "%s belongs to another volume and was left untouched.", img).
		Because("its ownership file %s contains the UUID %s instead of %s", sidecarFile, have.UUID, want.UUID).
		Fix("If the image is no longer needed, remove it and then its ownership file.")
}

func invalidSidecarError(img, sidecarFile, cause string) error {
	return apierror.New(v1.FailUUIDVolume, "The owner of image %s is unknown, so it was left untouched.", img).
		Because("its ownership file %s cannot be read: %s", sidecarFile, cause).
		Fix("Restore the ownership file from a backup. " +
			"If the image is no longer needed, remove it and then its ownership file.")
}

func missingImageError(img string) error {
	return apierror.New(v1.FailNotFoundVolume, "The image %s has disappeared, along with its data.", img).
		Because("something other than Holdfast removed the file").
		Fix("Restore the file from a backup, or delete the resource on this node and recreate it.")
}

func imageReplacedError(img, device string) error {
	return apierror.New(v1.FailNotFoundVolume, "The image %s was removed or replaced while %s was attached to it.",
		img, device).
		Because("something other than Holdfast changed the file; "+
			"the data is now accessible only through the loop device").
		Fix("If the data is needed, copy it (for example with dd if=%[1]s). "+
			"Then stop the users of the device and detach it (losetup --detach %[1]s). Finally, "+
			"put the copy in place of the image, or delete the resource on this node.", device)
}

func truncatedImageError(img string, im image) error {
	return apierror.New(v1.FailInvalidVolumeSize, "The image %s has been truncated and was left untouched.", img).
		Because("it has %d bytes, but previously had %d KiB", im.Bytes, im.SizeKiB).
		Fix("Restore the file from a backup, or delete the resource on this node and recreate it.")
}

func orphanLoopError(img, device string) error {
	return apierror.New(v1.FailInUse, "%s is still attached to the deleted file %s.", device, img).
		Because("the file and its ownership file were removed while the loop device was attached").
		Fix("Copy any needed data from %[1]s, stop its users and detach it (losetup --detach %[1]s). "+
			"The volume is then created automatically.", device)
}

func unexpectedLoopError(img, device, cause string) error {
	return apierror.New(v1.FailInUse, "The image %s is attached to %s, but not by Holdfast.", img, device).
		Because("%s", cause).
		Fix("Detach it (losetup --detach %s). The volume is then attached automatically.", device)
}

func multipleLoopsError(img string, loops []attachment) error {
	names := make([]string, len(loops))
	for i, a := range loops {
		names[i] = a.Device
	}
	return apierror.New(v1.FailInUse, "The image %s is attached to more than one loop device: %s.",
		img, strings.Join(names, ", ")).
		Because("using two loop devices on the same image corrupts its data").
		Fix("Find out which device is in use (lsblk, fuser --verbose DEVICE), " +
			"and detach the others with losetup --detach.")
}

func inUseError(img, device string) error {
	return apierror.New(v1.FailInUse, "Cannot remove the image %s because it is in use.", img).
		Because("%s is open, or was detached while it was open", device).
		Fix("Unmount it or stop the processes that use it. The deletion then continues automatically.")
}

func poolFullError(p provider.Pool, want provider.Volume, needKiB, freeKiB int64) error {
	return apierror.New(v1.FailNotEnoughFreeSpace, "Storage pool '%s' does not have enough free space for volume '%s'.",
		p.Name, want.Name).
		Because("the volume needs another %d KiB, but only %d KiB are free", needKiB, freeKiB).
		Fix("Free or add space in %s, or place the volume in another pool.", p.Backing).
		Wrap(&provider.ShortageError{Pool: p.Name, MissingKiB: needKiB - freeKiB})
}

func noFallocateError(p provider.Pool, fsType string) error {
	return apierror.New(v1.FailStoragePoolConfigurationError, "Storage pool '%s' cannot hold thick volumes.", p.Name).
		Because("the file system type %s does not support preallocation", fsType).
		Fix("Use a pool of kind FILE_THIN, or a directory on ext4 or xfs.")
}
