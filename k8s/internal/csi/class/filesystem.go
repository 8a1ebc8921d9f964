package class

import "fmt"

// FileSystemKey is the class parameter that selects the file system. The provisioner sidecar
// removes it from the parameters and passes its value as a volume capability.
const FileSystemKey = "csi.storage.k8s.io/fstype"

// MinimumKiB returns the size of the smallest volume that can hold the file system fs, or 0 if
// fs is not supported. An empty fs means a raw block volume.
func MinimumKiB(fs string) int64 {
	switch fs {
	case "":
		return 4
	case "ext4":
		return 2 << 10
	case "xfs":
		return 300 << 10
	}
	return 0
}

// CheckFileSystem returns an error if the driver cannot create the file system fs.
func CheckFileSystem(fs string) error {
	if MinimumKiB(fs) == 0 {
		return fmt.Errorf("file system %q is not supported; use ext4 or xfs as %s", fs, FileSystemKey)
	}
	return nil
}
