package toolopt

import (
	"slices"
	"strings"
)

// dataset are the properties that zvols and file systems share. None of them says where
// something is mounted or a key is read.
var dataset = []string{"checksum", "compression", "copies", "dedup", "encryption", "logbias", "prefetch", "primarycache", "redundant_metadata",
	"refreservation", "reservation", "secondarycache", "snapdev", "snapshot_limit", "sync"}

// zfsProperty is name=value with one of the native names, or a user's own property, which
// has a colon in its name.
func zfsProperty(native ...string) *value {
	return &value{"NAME=VALUE with one of " + strings.Join(native, ", ") + ", or a user property such as com.example:owner=x",
		func(s string) bool {
			name, v, valued := strings.Cut(s, "=")
			if module, _, own := strings.Cut(name, ":"); own {
				return valued && IsWord(name) && printable(v) && module != "holdfast" && module != "org.openzfs.systemd"
			}
			return slices.Contains(native, name) && IsWord(v)
		}}
}

// ZfsCreate are the options for a new volume.
func ZfsCreate() *Grammar {
	return with("zfs create", taking(size(), "-b"), taking(nil, "-s"), taking(zfsProperty(append([]string{"volblocksize", "volmode", "volthreading"}, dataset...)...), "-o"))
}

// ZfsSnapshot are the options for a snapshot.
func ZfsSnapshot() *Grammar { return with("zfs snapshot", taking(zfsProperty(), "-o")) }

// ZpoolCreate are the options for a new pool; the RAID level is not among them.
func ZpoolCreate() *Grammar {
	mount := &value{"none, legacy or a directory outside the operating system's", isMountPoint}
	names := append([]string{"acltype", "atime", "dnodesize", "recordsize", "relatime", "special_small_blocks", "xattr"}, dataset...)
	onRoot := zfsProperty(names...)
	root := &value{onRoot.words + ", or mountpoint", func(s string) bool {
		at, ok := strings.CutPrefix(s, "mountpoint=")
		return ok && isMountPoint(at) || onRoot.ok(s)
	}}
	pool := &value{"NAME=VALUE with a property of the pool", func(s string) bool {
		name, v, _ := strings.Cut(s, "=")
		return IsWord(v) && (strings.HasPrefix(name, "feature@") && IsWord(name[len("feature@"):]) ||
			slices.Contains([]string{"ashift", "autoexpand", "autoreplace", "autotrim", "comment", "compatibility", "failmode", "listsnapshots", "multihost"}, name))
	}}
	return with("zpool create", taking(pool, "-o"), taking(root, "-O"), taking(mount, "-m"), taking(nil, "-d"))
}

func isMountPoint(s string) bool {
	return s == "none" || s == "legacy" || strings.HasPrefix(s, "/") && printable(s) && !SystemDirectory(s)
}
