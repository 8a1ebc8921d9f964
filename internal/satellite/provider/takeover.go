package provider

import (
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
)

// NoteUntagged is the key in ObservedDevice.Notes for a device that has no Holdfast ownership tag but is of
// the type that its pool creates. Such a device may be tagged under the Volume.TakeOver grant. The value of
// the note is provider-specific.
const NoteUntagged = "unmarked"

// ShouldTakeOver reports whether have is a device created by LINSTOR that should receive the ownership tag of
// v. It returns an error if the device is too small to hold the data that the controller expects on it.
func (v Volume) ShouldTakeOver(have *ObservedDevice) (bool, error) {
	if !v.TakeOver || have == nil {
		return false, nil
	}
	if have.UUID != "" || have.UUIDUnknown {
		return false, nil
	}
	if _, untagged := have.Notes[NoteUntagged]; !untagged {
		return false, nil
	}
	if have.SizeKiB >= v.SizeKiB {
		return true, nil
	}
	return false, apierror.New(v1.FailInvalidVolumeSize, "The device %s is too small to be taken over from LINSTOR.",
		have.Name).
		Because("it has %d KiB, but the volume needs %d KiB", have.SizeKiB, v.SizeKiB).
		Fix("Nothing was changed. Check that this is the device that LINSTOR created, " +
			"and whether a resize was interrupted in LINSTOR.")
}
