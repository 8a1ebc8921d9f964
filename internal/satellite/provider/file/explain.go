package file

import (
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.Explainer = Provider{}

// knownError maps a tool's error output, in the C locale, to an explanation.
type knownError struct {
	tool, text string
	code       v1.Code
	message    string
	fix        string
}

func knownErrors() []knownError {
	const willRetry = "No action is needed. The satellite scans the node again and continues."
	return []knownError{
		{"fallocate", "Operation not supported", v1.FailStoragePoolConfigurationError,
			"The file system of the pool does not support preallocation.",
			"Use a pool of kind FILE_THIN, or a directory on ext4 or xfs."},
		{"", "No space left on device", v1.FailNotEnoughFreeSpace,
			"The file system of the pool is full.",
			"Free or add space in the pool's directory, or place the volume in another pool."},
		{"", "Disk quota exceeded", v1.FailNotEnoughFreeSpace,
			"The quota of the pool's directory is exhausted.", "Raise the quota, or place the volume in another pool."},
		{"", "File too large", v1.FailInvalidVolumeSize,
			"The volume exceeds the maximum file size of the pool's file system.",
			"Use a smaller volume or another file system."},
		{"cp", "failed to clone", v1.FailSnapshotsNotSupported,
			"The file system of the pool cannot share blocks between files.",
			"For snapshots, use a directory on btrfs, or on xfs created with reflink=1."},
		{"losetup", "set direct io failed", v1.FailUnknownError,
			"The image was attached without direct I/O.", willRetry},
		{"losetup", "overlapping loop device exists", v1.FailInUse,
			"The image is attached to another loop device, partially or read-only.",
			"Find the device with losetup --associated and detach it."},
		{"losetup", "find an unused loop device", v1.FailUnknownError,
			"There is no free loop device.", "Load the loop kernel module, or raise its max_loop parameter."},
		{"losetup", "Resource temporarily unavailable", v1.FailUnknownError,
			"Another process claimed the loop device first.", willRetry},
		{"losetup", "No such device or address", v1.FailUnknownError,
			"The loop device was detached by another process.", willRetry},
	}
}

// Explain implements provider.Explainer.
func (Provider) Explain(c hostio.Cmd, r hostio.Result) error {
	stderr := string(r.Stderr)
	for _, k := range knownErrors() {
		if (k.tool == "" || k.tool == c.Argv[0]) && strings.Contains(stderr, k.text) {
			return apierror.New(k.code, "%s", k.message).Because("%s", strings.TrimSpace(stderr)).
				Fix("%s", k.fix).Detail("%s", c)
		}
	}
	return nil
}
