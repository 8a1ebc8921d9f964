// Package bcache implements the layer that puts a bcache in front of a volume. A fast cache device, the
// volume's .bcache part, caches frequently used data and, in writeback mode, also writes.
//
// Invariants:
//   - Holdfast recognizes a cache set by its UUID, which is derived from the volume's UUID and stored in the
//     superblocks of both devices. A device with a different UUID is never registered. A cache set that was
//     taken over from LINSTOR keeps its UUID, which the controller records.
//   - The bcache device is provided only with its cache attached, because the cache may hold the only copy of
//     recent writes.
//   - The cache is written back before the device is stopped, even for a deletion, because a deletion can be
//     canceled. The cache stays attached, so that the device is still recognized as Holdfast's.
//   - A superblock is written only under the grant to create the volume, and never to a cache device whose
//     backing device already has one.
package bcache

import (
	"cmp"
	"context"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/devmapper"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const (
	cacheSuffix   = ".bcache"
	keyBlockSize  = "BCache/Blocksize"
	keyBucketSize = "BCache/Bucketsize"
	keyOffset     = "BCache/DataOffset"
	keyDiscard    = "BCache/Discard"
	keyWriteback  = "BCache/Writeback"
	keyPolicy     = "BCache/CacheReplacementPolicy"
	// minDataOffsetSectors is the smallest offset of the data on the backing device.
	minDataOffsetSectors = 16
)

// Layer is the bcache layer.
type Layer struct{}

var (
	_ layer.Layer     = Layer{}
	_ layer.Explainer = Layer{}
)

// New returns the bcache layer.
func New() Layer { return Layer{} }

// Kind returns v1.LayerTypeBcache.
func (Layer) Kind() v1.LayerType { return v1.LayerTypeBcache }

// Support checks for make-bcache and the kernel module.
func (Layer) Support(ctx context.Context, h hostio.Host) layer.Support {
	var out layer.Support
	// make-bcache has no option that makes it exit successfully, so look for its usage text instead of
	// checking the exit code.
	r, err := h.Run(ctx, hostio.Command("make-bcache", "--help"))
	if err != nil || !strings.Contains(string(r.Stdout)+string(r.Stderr), "--cset-uuid") {
		out.Reasons = append(out.Reasons, "cannot run make-bcache; install the package bcache-tools")
	}
	if reason := devmapper.CheckModule(ctx, h, "bcache"); reason != "" {
		out.Reasons = append(out.Reasons, reason)
	}
	return out
}

// LowerKiB adds the space for the superblock, which precedes the data.
func (Layer) LowerKiB(_ *link.Resource, v *link.Volume, sizeKiB int64) (int64, error) {
	offset, err := dataOffsetSectors(v.Props)
	if err != nil {
		return 0, err
	}
	return devmapper.AlignKiB(sizeKiB) + offset/2, nil
}

// UpperKiB returns the space after the superblock, rounded down to a multiple of 4 KiB.
func (Layer) UpperKiB(r *link.Resource, v *link.Volume, lowerKiB int64) (int64, error) {
	offset, err := dataOffsetSectors(v.Props)
	if err != nil {
		return 0, err
	}
	kib := (lowerKiB - offset/2) &^ 3
	if kib <= 0 {
		return 0, apierror.New(v1.FailInvalidVolumeSize,
			"Volume %d of resource '%s' is too small for the BCACHE layer.", v.Number, r.Name).
			Because("its superblock takes %d KiB of the device's %d KiB", offset/2, lowerKiB).
			Fix("Use a larger volume.")
	}
	return kib, nil
}

// Parts returns the cache device and its size.
func (Layer) Parts(_ *link.Resource, v *link.Volume, sizeKiB int64) ([]link.Part, error) {
	kib, err := capability.PartOf(cacheSuffix).SizeKiB(v.Props, sizeKiB)
	if err != nil {
		return nil, err
	}
	return []link.Part{{Suffix: cacheSuffix, SizeKiB: kib}}, nil
}

// cacheSetUUID returns the UUID of a volume's cache set.
func cacheSetUUID(r *link.Resource, v *link.Volume) string {
	return cmp.Or(r.LayerIDs[setKey(v)], uuid.NewSHA1(uuid.NameSpaceOID, []byte(setKey(v))).String())
}

// setKey names a volume's cache set, both in link.Resource.LayerIDs and for deriving its UUID.
func setKey(v *link.Volume) string { return "bcache/" + v.UUID }

// Adopts implements layer.Adopter. LINSTOR's cache set is named in the superblocks of the volume's devices.
func (Layer) Adopts() {}

// dataOffsetSectors returns the offset of the data on the backing device, in 512-byte sectors.
func dataOffsetSectors(props map[string]string) (int64, error) {
	n, err := devmapper.IntProperty(props, keyOffset, minDataOffsetSectors)
	if err != nil {
		return 0, err
	}
	if n < minDataOffsetSectors || n%8 != 0 || n > 1<<31 {
		return 0, devmapper.InvalidPropertyError(keyOffset, props[keyOffset],
			"a number of 512-byte sectors that is a multiple of 8 and at least 16")
	}
	return n, nil
}

// powerOfTwoProperty returns the value of a property that must be a power of two, or "" if it is not set.
func powerOfTwoProperty(props map[string]string, key string, lowest, highest int64, expected string) (string, error) {
	n, err := devmapper.IntProperty(props, key, 0)
	if err != nil || props[key] == "" {
		return "", err
	}
	if n < lowest || n > highest || n&(n-1) != 0 {
		return "", devmapper.InvalidPropertyError(key, props[key], expected)
	}
	return strconv.FormatInt(n, 10), nil
}

// formatCommands returns the make-bcache command lines for the cache device and the backing device.
func formatCommands(r *link.Resource, v *link.Volume) (cache, data []string, err error) {
	common := []string{"make-bcache", "--cset-uuid", cacheSetUUID(r, v)}
	for _, o := range []struct {
		key, option, expected string
		lowest, highest       int64
	}{
		{keyBlockSize, "--block", "a number of bytes that is a power of two from 512 to 4096", 512, 4096},
		{keyBucketSize, "--bucket", "a number of bytes that is a power of two from 4096 to 16777216", 4096, 16 << 20},
	} {
		value, err := powerOfTwoProperty(v.Props, o.key, o.lowest, o.highest, o.expected)
		if err != nil {
			return nil, nil, err
		}
		if value != "" {
			common = append(common, o.option, value)
		}
	}
	cache = append(cache, common...)
	if isTrue(v.Props[keyDiscard]) {
		cache = append(cache, "--discard")
	}
	switch p := v.Props[keyPolicy]; p {
	case "": // the default of the tool
	case "lru", "fifo":
		cache = append(cache, "--cache_replacement_policy="+p)
	default:
		return nil, nil, devmapper.InvalidPropertyError(keyPolicy, p, "lru or fifo")
	}
	data = append(data, common...)
	offset, err := dataOffsetSectors(v.Props)
	if err != nil {
		return nil, nil, err
	}
	if offset != minDataOffsetSectors {
		data = append(data, "--data-offset", strconv.FormatInt(offset, 10))
	}
	if isTrue(v.Props[keyWriteback]) {
		data = append(data, "--writeback")
	}
	return append(cache, "-C"), append(data, "-B"), nil
}

func isTrue(value string) bool { return strings.EqualFold(value, "true") }

// cacheMode returns the desired cache mode, as the kernel names it.
func cacheMode(v *link.Volume) string {
	if isTrue(v.Props[keyWriteback]) {
		return "writeback"
	}
	return "writethrough"
}

// knownErrors maps error output of make-bcache and the kernel to explanations.
var knownErrors = []struct {
	match, message, fix string
	code                v1.Code
}{
	{"Not enough buckets", "The cache device is too small for bcache.",
		"Increase BCache/Size or decrease BCache/Bucketsize.", v1.FailInvalidProp},
	{"non-bcache superblock", "The bcache backing or cache device already contains other data.",
		"Run wipefs to identify the data. Nothing was changed.", v1.FailExistsVolume},
	{"Already a bcache device", "The backing or cache device already has a bcache superblock.",
		"Run bcache-super-show to find out which cache set it belongs to. Nothing was changed.", v1.FailExistsVolume},
	{"resource busy", "The bcache backing or cache device is in use.", "Run lsblk to find out what is using it.",
		v1.FailInUse},
}

// Explain implements layer.Explainer. It returns nil if it does not recognize the output.
func (Layer) Explain(c hostio.Cmd, r hostio.Result) error {
	output := strings.TrimSpace(string(r.Stderr) + "\n" + string(r.Stdout))
	for _, k := range knownErrors {
		if strings.Contains(output, k.match) {
			return apierror.New(k.code, "%s", k.message).
				Because("%s reported: %s", c.Argv[0], strings.ReplaceAll(output, "\n", "; ")).Fix("%s", k.fix)
		}
	}
	if c.Argv[0] == "tee" && strings.Contains(output, "Invalid argument") {
		return apierror.New(v1.FailUnknownError, "The kernel rejected a bcache request.").
			Because("%s reported: %s", c, strings.ReplaceAll(output, "\n", "; ")).
			Fix("See the kernel log (dmesg) for the reason.")
	}
	return nil
}
