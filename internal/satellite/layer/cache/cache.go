// Package cache implements the layer that puts a dm-cache in front of a volume, keeping frequently used data
// on a fast device. The volume's .dmcache_cache part holds the cached data, and its .dmcache_meta part holds
// the cache metadata.
package cache

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/devmapper"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

const (
	suffixMeta   = ".dmcache_meta"
	suffixCache  = ".dmcache_cache"
	keyBlockSize = "Cache/Blocksize"
	keyPolicy    = "Cache/Policy"
	keyMode      = "Cache/OpMode"
	// cleanerPolicy is the dm-cache policy that writes all dirty blocks back and caches no new blocks.
	cleanerPolicy = "cleaner"
)

// The kernel's limits for the cache block size, in sectors.
const (
	minBlockSectors = 64
	maxBlockSectors = 2097152
)

// Layer is the dm-cache layer. Use New to create one.
type Layer struct{ kind devmapper.Kind }

// New returns the dm-cache layer.
func New() *Layer {
	return &Layer{devmapper.Kind{Layer: v1.LayerTypeCache, Target: "cache", Module: "dm-cache",
		Prefix: "linstor_cache_", UUIDPrefix: "HOLDFAST-CACHE-", Suffixes: []string{suffixMeta, suffixCache},
		HasMagic: hasMagic, SuperblockSector: func(*link.Volume) (int64, error) { return 0, nil }, Table: table,
		Drain: drain, NeedsReload: needsReload, FailureReason: failureReason}}
}

// Kind returns v1.LayerTypeCache.
func (*Layer) Kind() v1.LayerType { return v1.LayerTypeCache }

// Support checks for dmsetup and for the kernel modules of the target and its policy.
func (l *Layer) Support(ctx context.Context, h hostio.Host) layer.Support {
	out := l.kind.Support(ctx, h)
	if reason := devmapper.CheckModule(ctx, h, "dm-cache-smq"); reason != "" {
		out.Reasons = append(out.Reasons, reason)
	}
	return out
}

// Scan lists the device-mapper devices.
func (l *Layer) Scan(ctx context.Context, h hostio.Host) (any, error) {
	return devmapper.Scan(ctx, h, l.kind.Target)
}

// Probe reads the cache metadata of devices that are not running.
func (l *Layer) Probe(ctx context.Context, h hostio.Host, in layer.Input) (any, error) {
	return l.kind.Probe(ctx, h, in)
}

// Adopts implements layer.Adopter. A device created by LINSTOR is recognized by the devices in its table.
func (*Layer) Adopts() {}

// Plan implements layer.Layer.
func (l *Layer) Plan(in layer.Input) (layer.Output, error) { return l.kind.Plan(in) }

// PlanWriteBack implements layer.Cache. It needs no step, but refuses a cache that has or may get dirty blocks.
func (l *Layer) PlanWriteBack(
	ctx context.Context, h hostio.Host, resource string, volume int,
) ([]provider.Step, error) {
	devices, err := devmapper.Scan(ctx, h, l.kind.Target)
	if err != nil {
		return nil, err
	}
	d := devices[l.kind.DeviceName(resource, volume)]
	refusal := apierror.New(v1.FailSnapshotsNotSupported, "Cannot take a snapshot of volume %d of resource '%s'.",
		volume, resource).Ref("RscDfn", resource)
	dirty, err := dirtyBlocks(d)
	switch {
	case err != nil:
		return nil, refusal.Because("its cache is not running, or has failed").Fix("See 'resource list'.").Wrap(err)
	case !slices.Contains(d.Status, "writethrough") && !slices.Contains(d.Status, "passthrough"):
		return nil, refusal.Because("its cache still runs in the mode writeback").
			Fix("Deactivate and activate the replica, so that %s takes effect.", keyMode)
	case dirty > 0:
		return nil, refusal.Because("%d blocks of its cache have yet to be written back", dirty).
			Fix("Run the command again later.")
	}
	return nil, nil
}

// LowerKiB returns the size rounded up to a multiple of 4 KiB.
func (*Layer) LowerKiB(_ *link.Resource, _ *link.Volume, sizeKiB int64) (int64, error) {
	return devmapper.AlignKiB(sizeKiB), nil
}

// UpperKiB returns the size rounded down to a multiple of 4 KiB.
func (*Layer) UpperKiB(_ *link.Resource, _ *link.Volume, lowerKiB int64) (int64, error) {
	return lowerKiB &^ 3, nil
}

// Parts returns the cache and metadata devices with their sizes. If the configured metadata size is too small
// for the cache, it is increased.
func (*Layer) Parts(_ *link.Resource, v *link.Volume, sizeKiB int64) ([]link.Part, error) {
	block, err := blockSectors(v.Props)
	if err != nil {
		return nil, err
	}
	data, meta := capability.PartOf(suffixCache), capability.PartOf(suffixMeta)
	data.MinKiB = max(data.MinKiB, block/2)
	cacheKiB, err := data.SizeKiB(v.Props, sizeKiB)
	if err != nil {
		return nil, err
	}
	// The kernel requires 4 MiB plus 16 bytes per cache block.
	meta.MinKiB += (cacheKiB*2/block*16 + 1023) / 1024
	metaKiB, err := meta.SizeKiB(v.Props, sizeKiB)
	if err != nil {
		return nil, err
	}
	return []link.Part{{Suffix: suffixCache, SizeKiB: cacheKiB}, {Suffix: suffixMeta, SizeKiB: metaKiB}}, nil
}

// Explain interprets the error output of dmsetup.
func (l *Layer) Explain(c hostio.Cmd, r hostio.Result) error { return l.kind.Explain(c, r) }

// The magic number of initialized cache metadata, in octal as in the kernel source, and its offset.
const (
	superblockMagic = 0o6142003
	magicOffset     = 32
)

func hasMagic(head []byte) bool {
	return len(head) >= magicOffset+8 && binary.LittleEndian.Uint64(head[magicOffset:]) == superblockMagic
}

// blockSectors returns the cache block size in 512-byte sectors.
func blockSectors(props map[string]string) (int64, error) {
	n, err := devmapper.IntProperty(props, keyBlockSize, 4096)
	if err != nil {
		return 0, err
	}
	if n < minBlockSectors || n > maxBlockSectors || n%minBlockSectors != 0 {
		return 0, devmapper.InvalidPropertyError(keyBlockSize, props[keyBlockSize],
			fmt.Sprintf("a number of 512-byte sectors that is a multiple of %d from %d to %d",
				minBlockSectors, minBlockSectors, maxBlockSectors))
	}
	return n, nil
}

func policy(props map[string]string) string {
	if p := props[keyPolicy]; p != "" {
		return p
	}
	return "smq"
}

// table returns the target arguments of the device-mapper table: META CACHE ORIGIN BLOCK COUNT FEATURES...
// POLICY COUNT ARGUMENTS...
func table(v *link.Volume, lower layer.Device) (string, error) {
	block, err := blockSectors(v.Props)
	if err != nil {
		return "", err
	}
	mode := v.Props[keyMode]
	if mode == "" {
		mode = "writethrough"
	}
	fields := []string{lower.Parts[suffixMeta].Path, lower.Parts[suffixCache].Path, lower.Path,
		strconv.FormatInt(block, 10)}
	for key, word := range map[string]string{keyMode: mode, keyPolicy: policy(v.Props)} {
		if !toolopt.IsDeviceMapperKeyword(word) {
			return "", devmapper.InvalidPropertyError(key, word, "a single word, such as writethrough or smq")
		}
	}
	extraFeatures, err := propertyArgs(v.Props, "Cache/Features/", false)
	if err != nil {
		return "", err
	}
	features := append([]string{mode}, extraFeatures...)
	fields = append(append(fields, strconv.Itoa(len(features))), features...)
	args, err := propertyArgs(v.Props, "Cache/Policy/", true)
	if err != nil {
		return "", err
	}
	fields = append(append(fields, policy(v.Props), strconv.Itoa(len(args))), args...)
	return strings.Join(fields, " "), nil
}

// propertyArgs returns the sorted names of the properties under prefix. If withValues is set, each name is
// followed by its value.
func propertyArgs(props map[string]string, prefix string, withValues bool) ([]string, error) {
	var names, out []string
	for k := range props {
		if name, ok := strings.CutPrefix(k, prefix); ok && name != "" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, n := range names {
		value := props[prefix+n]
		if !toolopt.IsDeviceMapperKeyword(n) || (withValues && !toolopt.IsDeviceMapperKeyword(value)) {
			return nil, devmapper.InvalidPropertyError(prefix+n, value,
				"an integer; the name must be a single word of lowercase letters, digits and '_'")
		}
		if out = append(out, n); withValues {
			out = append(out, value)
		}
	}
	return out, nil
}

// policyIndex returns the index of the policy in the table arguments. The policy follows META CACHE ORIGIN
// BLOCK and the features.
func policyIndex(fields []string) (int, bool) {
	if len(fields) < 5 {
		return 0, false
	}
	n, err := strconv.Atoi(fields[4])
	at := 5 + n
	return at, err == nil && n >= 0 && at < len(fields)
}

// needsReload reports whether a device still uses the cleaner policy because its removal was canceled.
func needsReload(v *link.Volume, d devmapper.Device) bool {
	at, ok := policyIndex(d.Table)
	return ok && d.Table[at] == cleanerPolicy && policy(v.Props) != cleanerPolicy
}

// dirtyBlocks returns the number of blocks that have not been written back.
func dirtyBlocks(d devmapper.Device) (int64, error) {
	const dirtyField = 10
	if len(d.Status) <= dirtyField {
		return 0, fmt.Errorf("cannot parse the status of %s: '%s'", d.Name, strings.Join(d.Status, " "))
	}
	n, err := strconv.ParseInt(d.Status[dirtyField], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("cannot parse the status of %s: %w", d.Name, err)
	}
	return n, nil
}

func failureReason(d devmapper.Device) string {
	if len(d.Status) > 0 && (d.Status[0] == "Fail" || d.Status[0] == "Error") {
		return fmt.Sprintf("the kernel reports cache %s as failed: %s", d.Name, d.Status[0])
	}
	if slices.Contains(d.Status, "needs_check") || slices.Contains(d.Status, "ro") {
		return fmt.Sprintf("the metadata of cache %s is damaged and read-only; run cache_check or cache_repair", d.Name)
	}
	return ""
}

// drain switches to the cleaner policy and waits until it has written back all dirty blocks.
func drain(d devmapper.Device) (devmapper.DrainState, error) {
	dirty, err := dirtyBlocks(d)
	if err != nil {
		return devmapper.DrainState{}, err
	}
	if dirty == 0 {
		return devmapper.DrainState{Clean: true}, nil
	}
	at, ok := policyIndex(d.Table)
	if !ok {
		return devmapper.DrainState{}, fmt.Errorf("cannot parse the table of %s: '%s'",
			d.Name, strings.Join(d.Table, " "))
	}
	if d.Table[at] == cleanerPolicy {
		return devmapper.DrainState{Waiting: fmt.Sprintf("%d blocks of cache %s still have to be written back.",
			dirty, d.Name)}, nil
	}
	fields := append(slices.Clone(d.Table[:at]), cleanerPolicy, "0")
	table := fmt.Sprintf("0 %d cache %s", d.Sectors, strings.Join(fields, " "))
	return devmapper.DrainState{Steps: devmapper.Reload("write back the cache of "+d.Name, d.Name, table)}, nil
}
