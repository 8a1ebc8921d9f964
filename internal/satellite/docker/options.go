package docker

import (
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model/name"
)

// minSizeKiB is the minimum volume size for each file system that satellites can create.
var minSizeKiB = map[string]int64{"ext4": 4 << 10, "xfs": 300 << 10}

// Options are the options of a new volume. Their names and defaults match LINSTOR's plugin.
type Options struct {
	FileSystem, MkfsParams string
	// MountOptions is passed to mount -o.
	MountOptions string
	SizeKiB      int64
	// Nodes lists the nodes for the replicas. If it is empty, Filter selects them.
	Nodes               []string
	Filter              v1.AutoSelectFilter
	DisklessOnRemaining bool
}

// ParseOptions parses the options of docker volume create, which override the defaults. List items are
// separated by commas or spaces. A size without a unit is in MiB, and it is rounded up to the file system's
// minimum.
func ParseOptions(defaults, given map[string]string) (Options, error) {
	replicas := v1.FlexInt(2)
	out := Options{FileSystem: "ext4", SizeKiB: 100 << 10, Filter: v1.AutoSelectFilter{PlaceCount: &replicas}}
	for _, set := range []map[string]string{defaults, given} {
		for key, value := range set {
			if err := out.set(strings.ToLower(key), strings.TrimSpace(value)); err != nil {
				return out, err
			}
		}
	}
	out.SizeKiB = max(out.SizeKiB, minSizeKiB[out.FileSystem])
	return out, nil
}

// allowedMountOptions lists the options of mount, ext4 and XFS that affect only the mounted file system. Other
// options make mount run a helper, mount something else or nothing, open another device, or halt the host.
const allowedMountOptions = `defaults rw atime noatime diratime nodiratime relatime norelatime strictatime
nostrictatime lazytime nolazytime sync async dirsync dev nodev exec noexec suid nosuid symfollow nosymfollow
iversion noiversion _netdev context fscontext defcontext rootcontext seclabel acl noacl user_xattr nouser_xattr
discard nodiscard barrier nobarrier commit data data_err delalloc nodelalloc auto_da_alloc noauto_da_alloc
dioread_lock dioread_nolock journal_checksum nojournal_checksum journal_async_commit journal_ioprio init_itable
noinit_itable inode_readahead_blks max_batch_time min_batch_time max_dir_size_kb nombcache stripe resuid resgid
errors=continue errors=remount-ro grpid nogrpid bsdgroups sysvgroups quota noquota usrquota grpquota prjquota
uquota gquota pquota uqnoenforce gqnoenforce pqnoenforce allocsize attr2 noattr2 filestreams inode32 inode64
largeio nolargeio logbufs logbsize noalign nouuid sunit swidth swalloc wsync`

// checkMountOptions rejects options that are not in allowedMountOptions.
func checkMountOptions(options string) error {
	allowed := strings.Fields(allowedMountOptions)
	// Only an SELinux context may contain commas, which are then quoted.
	for o := range strings.SplitSeq(quotedContext.ReplaceAllString(options, "context"), ",") {
		key, _, _ := strings.Cut(o, "=")
		switch {
		case o == "ro":
			return errors.New("option mountopts: remove ro and mount the volume read-only in the container instead: " +
				"docker run -v VOLUME:/PATH:ro")
		case o != "" && !slices.Contains(allowed, key) && !slices.Contains(allowed, o):
			return fmt.Errorf("option mountopts: %q is not allowed; use only %s", o, strings.Join(allowed, ", "))
		}
	}
	return nil
}

var quotedContext = regexp.MustCompile(`context="[\w:.-]+(,c[0-9.c]+)*"`)

func checkFileSystem(fs string) error {
	if minSizeKiB[fs] == 0 {
		return fmt.Errorf("option fs: unsupported file system %q; use %s",
			fs, strings.Join(slices.Sorted(maps.Keys(minSizeKiB)), " or "))
	}
	return nil
}

func (o *Options) set(key, value string) error {
	var err error
	switch key {
	case "fs":
		o.FileSystem = value
		return checkFileSystem(value)
	case "fsopts":
		o.MkfsParams = value
	case "mountopts":
		o.MountOptions = value
		return checkMountOptions(value)
	case "size":
		if o.SizeKiB, err = name.ParseSizeKiB(value, "MiB"); err != nil {
			return fmt.Errorf("option size: %w", err)
		}
	case "replicas":
		n, err := strconv.ParseInt(value, 10, 32)
		if err != nil || n < 1 {
			return fmt.Errorf("option replicas: invalid replica count %q; use 1 or more", value)
		}
		count := v1.FlexInt(n)
		o.Filter.PlaceCount = &count
	case "nodes":
		o.Nodes = splitList(value)
	case "storagepool":
		o.Filter.StoragePoolList = splitList(value)
	case "disklessstoragepool":
		o.Filter.StoragePoolDisklessList = splitList(value)
	case "disklessonremaining":
		if o.DisklessOnRemaining, err = strconv.ParseBool(value); err != nil {
			return fmt.Errorf("option disklessonremaining: %q is neither true nor false", value)
		}
	case "replicasonsame":
		o.Filter.ReplicasOnSame = splitList(value)
	case "replicasondifferent":
		o.Filter.ReplicasOnDifferent = splitList(value)
	case "donotplacewithregex":
		o.Filter.NotPlaceWithRscRegex = &value
	default:
		return fmt.Errorf("unknown option %q; use fs, fsopts, mountopts, size, replicas, nodes, storagepool, "+
			"disklessstoragepool, disklessonremaining, replicasonsame, replicasondifferent or donotplacewithregex", key)
	}
	return nil
}

func splitList(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' })
}
