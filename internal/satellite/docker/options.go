package docker

import (
	"errors"
	"fmt"
	"maps"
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

// checkMountOptions rejects options that the mount command interprets itself, because they make it mount
// something else or nothing. It also rejects ro, because Docker has its own way to mount a volume read-only.
func checkMountOptions(options string) error {
	for o := range strings.SplitSeq(options, ",") {
		key, _, _ := strings.Cut(strings.TrimSpace(o), "=")
		switch lower := strings.ToLower(key); {
		case lower == "ro":
			return errors.New("option mountopts: remove ro and mount the volume read-only in the container instead: " +
				"docker run -v VOLUME:/PATH:ro")
		case strings.HasPrefix(lower, "x-"),
			slices.Contains([]string{"bind", "rbind", "move", "remount", "loop", "offset"}, lower):
			return fmt.Errorf("option mountopts: %q is not a file system option; remove it", key)
		}
	}
	return nil
}

func (o *Options) set(key, value string) error {
	var err error
	switch key {
	case "fs":
		if minSizeKiB[value] == 0 {
			return fmt.Errorf("option fs: unsupported file system %q; use %s",
				value, strings.Join(slices.Sorted(maps.Keys(minSizeKiB)), " or "))
		}
		o.FileSystem = value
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
