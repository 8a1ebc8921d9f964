package toolopt

import (
	"slices"
	"strings"
)

// datasetProperties lists the allowed properties that zvols and file systems have in common. None of them
// sets a mount point or a key location.
var datasetProperties = []string{"checksum", "compression", "copies", "dedup", "encryption", "logbias", "prefetch",
	"primarycache", "redundant_metadata",
	"refreservation", "reservation", "secondarycache", "snapdev", "snapshot_limit", "sync"}

// zfsProperty accepts NAME=VALUE, where NAME is one of the native properties or a user property, which has a
// colon in its name.
func zfsProperty(native ...string) *valueType {
	return &valueType{"NAME=VALUE with one of " + strings.Join(native, ", ") +
		", or a user property such as com.example:owner=x",
		func(s string) bool {
			name, v, hasValue := strings.Cut(s, "=")
			if module, _, isUserProperty := strings.Cut(name, ":"); isUserProperty {
				wellFormed := hasValue && IsWord(name) && isPrintable(v)
				reserved := module == "holdfast" || module == "org.openzfs.systemd"
				return wellFormed && !reserved
			}
			return slices.Contains(native, name) && IsWord(v)
		}}
}

// ZfsCreate returns the grammar for creating a volume.
func ZfsCreate() *Grammar {
	return newGrammar("zfs create", optionsTaking(size(), "-b"), optionsTaking(nil, "-s"),
		optionsTaking(zfsProperty(append([]string{"volblocksize", "volmode", "volthreading"}, datasetProperties...)...),
			"-o"))
}

// ZfsSnapshot returns the grammar for creating a snapshot.
func ZfsSnapshot() *Grammar { return newGrammar("zfs snapshot", optionsTaking(zfsProperty(), "-o")) }

// ZpoolCreate returns the grammar for creating a zpool. It does not cover the RAID level.
func ZpoolCreate() *Grammar {
	mount := &valueType{"none, legacy or a directory outside the system directories", isMountPoint}
	names := append([]string{"acltype", "atime", "dnodesize", "recordsize", "relatime", "special_small_blocks",
		"xattr"}, datasetProperties...)
	rootProperty := zfsProperty(names...)
	root := &valueType{rootProperty.description + ", or mountpoint", func(s string) bool {
		mountPoint, ok := strings.CutPrefix(s, "mountpoint=")
		return (ok && isMountPoint(mountPoint)) || rootProperty.valid(s)
	}}
	pool := &valueType{"NAME=VALUE with a pool property", func(s string) bool {
		name, v, _ := strings.Cut(s, "=")
		isFeature := strings.HasPrefix(name, "feature@") && IsWord(name[len("feature@"):])
		return IsWord(v) && (isFeature ||
			slices.Contains([]string{"ashift", "autoexpand", "autoreplace", "autotrim", "comment", "compatibility",
				"failmode", "listsnapshots", "multihost"}, name))
	}}
	return newGrammar("zpool create", optionsTaking(pool, "-o"), optionsTaking(root, "-O"), optionsTaking(mount, "-m"),
		optionsTaking(nil, "-d"))
}

func isMountPoint(s string) bool {
	if s == "none" || s == "legacy" {
		return true
	}
	return strings.HasPrefix(s, "/") && isPrintable(s) && !IsInSystemDirectory(s)
}
