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

// least is the smallest volume for each file system that satellites make, in KiB.
var least = map[string]int64{"ext4": 4 << 10, "xfs": 300 << 10}

// Options are what a volume is made with. They have the names and defaults of LINSTOR's plugin.
type Options struct {
	FileSystem, MkfsParams string
	// MountOptions are those of mount -o.
	MountOptions string
	SizeKiB      int64
	// Nodes get the replicas; without them Filter chooses.
	Nodes               []string
	Filter              v1.AutoSelectFilter
	DisklessOnRemaining bool
}

// ParseOptions reads the options of docker volume create, on top of those of the configuration.
// Lists may have commas or spaces between their words; a size without a unit is in MiB, and what is too
// small for the file system becomes larger.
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
	out.SizeKiB = max(out.SizeKiB, least[out.FileSystem])
	return out, nil
}

// checkMount refuses options that the program mount itself takes: they make it mount something else
// or nothing, and Docker has its own way to mount a volume read-only.
func checkMount(options string) error {
	for o := range strings.SplitSeq(options, ",") {
		key, _, _ := strings.Cut(strings.TrimSpace(o), "=")
		switch lower := strings.ToLower(key); {
		case lower == "ro":
			return errors.New("option mountopts: leave out ro, and mount the volume read-only in the container: docker run -v VOLUME:/PATH:ro")
		case strings.HasPrefix(lower, "x-"), slices.Contains([]string{"bind", "rbind", "move", "remount", "loop", "offset"}, lower):
			return fmt.Errorf("option mountopts: %q is no option of a file system; leave it out", key)
		}
	}
	return nil
}

func (o *Options) set(key, value string) error {
	var err error
	switch key {
	case "fs":
		if least[value] == 0 {
			return fmt.Errorf("option fs: %q is no file system that can be made; use %s", value, strings.Join(slices.Sorted(maps.Keys(least)), " or "))
		}
		o.FileSystem = value
	case "fsopts":
		o.MkfsParams = value
	case "mountopts":
		o.MountOptions = value
		return checkMount(value)
	case "size":
		if o.SizeKiB, err = name.ParseSizeKiB(value, "MiB"); err != nil {
			return fmt.Errorf("option size: %w", err)
		}
	case "replicas":
		n, err := strconv.ParseInt(value, 10, 32)
		if err != nil || n < 1 {
			return fmt.Errorf("option replicas: %q is no number of replicas; use 1 or more", value)
		}
		count := v1.FlexInt(n)
		o.Filter.PlaceCount = &count
	case "nodes":
		o.Nodes = words(value)
	case "storagepool":
		o.Filter.StoragePoolList = words(value)
	case "disklessstoragepool":
		o.Filter.StoragePoolDisklessList = words(value)
	case "disklessonremaining":
		if o.DisklessOnRemaining, err = strconv.ParseBool(value); err != nil {
			return fmt.Errorf("option disklessonremaining: %q is neither true nor false", value)
		}
	case "replicasonsame":
		o.Filter.ReplicasOnSame = words(value)
	case "replicasondifferent":
		o.Filter.ReplicasOnDifferent = words(value)
	case "donotplacewithregex":
		o.Filter.NotPlaceWithRscRegex = &value
	default:
		return fmt.Errorf("there is no option %q; use fs, fsopts, mountopts, size, replicas, nodes, storagepool, disklessstoragepool, disklessonremaining, replicasonsame, replicasondifferent or donotplacewithregex", key)
	}
	return nil
}

func words(s string) []string {
	return strings.FieldsFunc(s, func(r rune) bool { return r == ',' || r == ' ' })
}
