package lvm

import (
	"fmt"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
)

const nameChars = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+_.-"

// maxNameLength is the length limit of a device-mapper name, which has the form VG-LV with every hyphen
// doubled. LVM itself checks the combined length.
const maxNameLength = 127

// invalidNameReason returns the reason why name is not a valid VG or LV name (see VALID NAMES in lvm(8)), or
// "" if it is valid.
func invalidNameReason(name string) string {
	switch {
	case name == "":
		return "it is empty"
	case name == "." || name == "..":
		return "it names a directory"
	case name[0] == '-':
		return "it starts with a hyphen"
	case len(name) > maxNameLength:
		return fmt.Sprintf("it is longer than %d characters", maxNameLength)
	case strings.Trim(name, nameChars) != "":
		return "it contains characters other than letters, digits and +_.-"
	}
	return ""
}

// invalidVolumeNameReason is like invalidNameReason, but also rejects the names that LVM reserves for
// internal volumes. lvcreate rejects those with `Names starting "snapshot" are reserved`.
func invalidVolumeNameReason(name string) string {
	if reason := invalidNameReason(name); reason != "" {
		return reason
	}
	for _, p := range []string{"snapshot", "pvmove"} {
		if strings.HasPrefix(name, p) {
			return fmt.Sprintf("LVM reserves names that start with %q", p)
		}
	}
	for _, s := range []string{"_cdata", "_cmeta", "_corig", "_cpool", "_cvol", "_wcorig", "_mimage",
		"_mlog", "_rimage", "_rmeta", "_iorig", "_imeta", "_pmspare", "_tdata", "_tmeta", "_vdata", "_vorigin"} {
		if strings.Contains(name, s) {
			return fmt.Sprintf("LVM reserves names that contain %q", s)
		}
	}
	return ""
}

// validateVolume rejects a volume that lvcreate would reject, or whose UUID could not be stored in a tag and
// read back.
func validateVolume(pool provider.Pool, b backing, want provider.Volume) error {
	reason := invalidVolumeNameReason(want.Name)
	if reason == "" && want.Name == b.thinPool {
		reason = "the thin pool has this name"
	}
	if reason != "" {
		return apierror.New(v1.FailInvalidResourceName, "%s is not a valid logical volume name", want.Name).
			Because("%s", reason).Fix("Use another resource name.").Ref("StorPool", pool.Name)
	}
	if !isValidUUID(want.UUID) {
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

// isValidUUID reports whether s can be stored in a tag. It is stricter than LVM.
func isValidUUID(s string) bool {
	return len(s) >= 8 && len(s) <= 128 && strings.Trim(s, nameChars) == ""
}

// uuidOf returns the UUID in the tags of a volume. If there are several UUID tags, it returns no UUID,
// because choosing one would be a guess.
func uuidOf(tags []string) (uuid string, several bool) {
	for _, t := range tags {
		u, ok := strings.CutPrefix(t, uuidTagPrefix)
		switch {
		case !ok || !isValidUUID(u): // not an ownership tag
		case uuid != "":
			return "", true
		default:
			uuid = u
		}
	}
	return uuid, false
}
