package bcache

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/google/uuid"

	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/devmapper"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// The sysfs locations of cache sets and of all backing devices.
const (
	setDir         = "/sys/fs/bcache"
	backingDevGlob = "/sys/class/block/*/bcache/running"
)

// superblockSector is the sector of the superblock on both the cache device and the backing device.
const superblockSector = 8

// scanResult is the bcache state of a node.
type scanResult struct {
	// moduleLoaded reports that the kernel module is loaded.
	moduleLoaded bool
	// sets are the cache sets by UUID.
	sets map[string]*cacheSet
}

// cacheSet is a registered cache. backing is nil if no device is attached to it.
type cacheSet struct{ backing *backingDevice }

// backingDevice is a device that is attached to a cache.
type backingDevice struct {
	// dir is the sysfs directory, and device is the name of the resulting bcache device.
	dir, device                   string
	state, mode, writebackPercent string
	dirtyData                     string
	sectors                       int64
	// busyReason describes what is using the device. It is empty if the device is unused.
	busyReason string
	// err is set if the state of the device is unknown. Nothing is planned for such a device.
	err error
}

// Scan reads the bcache state from sysfs with a single command.
func (Layer) Scan(ctx context.Context, h hostio.Host) (any, error) {
	s := &scanResult{sets: map[string]*cacheSet{}}
	register, err := h.Glob(ctx, setDir+"/register_quiet")
	if err != nil {
		return nil, fmt.Errorf("cannot check for bcache: %w", err)
	}
	s.moduleLoaded = len(register) > 0
	if !s.moduleLoaded {
		return s, nil
	}
	sets, err := h.Glob(ctx, setDir+"/*-*-*-*-*")
	if err != nil {
		return nil, fmt.Errorf("cannot list cache sets: %w", err)
	}
	for _, dir := range sets {
		s.sets[path.Base(dir)] = &cacheSet{}
	}
	backingDirs, err := h.Glob(ctx, setDir+"/*-*-*-*-*/bdev*")
	if err != nil {
		return nil, fmt.Errorf("cannot list the backing devices of cache sets: %w", err)
	}
	if len(backingDirs) == 0 {
		return s, nil
	}
	values, err := readAttributes(ctx, h, backingDirs)
	if err != nil {
		return nil, fmt.Errorf("cannot read the state of bcache devices: %w", err)
	}
	mounts, err := h.ReadFile(ctx, "/proc/self/mountinfo")
	if err != nil {
		return nil, fmt.Errorf("cannot list mounted devices: %w", err)
	}
	for _, dir := range backingDirs {
		owner := s.sets[path.Base(path.Dir(dir))]
		if owner == nil {
			return nil, fmt.Errorf("%s changed during the scan", dir)
		}
		if owner.backing, err = parseBackingDevice(ctx, h, dir, values, strings.Fields(string(mounts))); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// readAttributes reads the sysfs attributes of the backing devices and returns the lines of each file.
func readAttributes(ctx context.Context, h hostio.Host, dirs []string) (map[string][]string, error) {
	argv := []string{"grep", "-H", ""}
	for _, dir := range dirs {
		for _, f := range []string{"state", "cache_mode", "writeback_percent", "dirty_data", "dev/size", "dev/uevent"} {
			argv = append(argv, dir+"/"+f)
		}
	}
	c := hostio.Command(argv...)
	r, err := h.Run(ctx, c)
	if err != nil {
		return nil, err
	}
	if r.ExitCode > 1 {
		// A file disappeared during the read, so the output is incomplete.
		return nil, &hostio.ExitError{Cmd: c, Result: r}
	}
	out := map[string][]string{}
	for l := range strings.Lines(string(r.Stdout)) {
		file, value, _ := strings.Cut(strings.TrimSpace(l), ":")
		out[file] = append(out[file], value)
	}
	return out, nil
}

func parseBackingDevice(
	ctx context.Context, h hostio.Host, dir string, values map[string][]string, mounts []string,
) (*backingDevice, error) {
	get := func(file string) string { return strings.Join(values[dir+"/"+file], "\n") }
	out := &backingDevice{
		dir:              dir,
		state:            get("state"),
		mode:             selectedMode(get("cache_mode")),
		writebackPercent: get("writeback_percent"),
		dirtyData:        get("dirty_data"),
	}
	var err error
	if out.sectors, err = strconv.ParseInt(get("dev/size"), 10, 64); err != nil || out.sectors < 0 {
		out.err = provider.UnparsableError("cat "+dir+"/dev/size", "the bcache device")
	}
	for _, l := range values[dir+"/dev/uevent"] {
		if name, ok := strings.CutPrefix(l, "DEVNAME="); ok {
			out.device = name
		}
	}
	if out.device == "" {
		// Without its name, a mount of the device cannot be ruled out.
		out.busyReason, out.err = "it may be mounted", provider.UnparsableError("cat "+dir+"/dev/uevent",
			"the bcache device")
		return out, nil
	}
	holders, err := h.Glob(ctx, dir+"/dev/holders/*")
	if err != nil {
		return nil, fmt.Errorf("cannot list the holders of %s: %w", out.device, err)
	}
	switch {
	case len(holders) > 0:
		out.busyReason = path.Base(holders[0]) + " holds it"
	case slices.Contains(mounts, "/dev/"+out.device):
		out.busyReason = "it is mounted"
	}
	return out, nil
}

// selectedMode returns the bracketed word of a list such as "writethrough [writeback] none".
func selectedMode(modes string) string {
	_, rest, _ := strings.Cut(modes, "[")
	word, _, _ := strings.Cut(rest, "]")
	return word
}

// superblockState classifies the content at the location of the bcache superblock.
type superblockState int

const (
	superblockBlank superblockState = iota
	superblockOwned
	superblockForeign
)

// superblocks describes the devices of a volume that is not running.
type superblocks struct {
	cache, data superblockState
	// otherSet is the UUID of the cache set that both devices belong to, unless it is the expected set.
	otherSet string
	// orphanDir is the sysfs directory of the backing device if it is registered without a cache.
	orphanDir string
}

// Probe reads the superblocks of volumes that are not running. When taking down, it instead checks for a
// backing device that is waiting for its cache.
func (Layer) Probe(ctx context.Context, h hostio.Host, in layer.Input) (any, error) {
	out := map[int]superblocks{}
	s, _ := in.Observed.(*scanResult)
	if s == nil {
		return out, nil
	}
	for i := range in.Volumes {
		v := &in.Volumes[i]
		if known := s.sets[cacheSetUUID(in.Resource, v)]; known != nil && known.backing != nil {
			continue
		}
		lower := in.Lower[v.Number]
		var found superblocks
		var err error
		if in.Down {
			if found.orphanDir, err = findOrphanBackingDevice(ctx, h, lower); err != nil {
				return nil, err
			}
			out[v.Number] = found
			continue
		}
		part := lower.Parts[cacheSuffix]
		if !lower.Present || !part.Present {
			continue
		}
		if found, err = readSuperblocks(ctx, h, lower, cacheSetUUID(in.Resource, v)); err != nil {
			return nil, err
		}
		out[v.Number] = found
	}
	return out, nil
}

// magic identifies a bcache superblock.
var magic = []byte{0xc6, 0x85, 0x73, 0xf6, 0x4e, 0x1a, 0x45, 0xca, 0x82, 0x65, 0xf5, 0x7f, 0x48, 0xba, 0x6d, 0x81}

// Offsets of the magic number and the cache set UUID in a superblock.
const (
	magicOffset   = 24
	setUUIDOffset = 56
)

func readSuperblocks(ctx context.Context, h hostio.Host, lower layer.Device, want string) (superblocks, error) {
	var states [2]superblockState
	var sets [2]string
	for i, device := range []string{lower.Parts[cacheSuffix].Path, lower.Path} {
		head, err := devmapper.ReadHeader(ctx, h, device, superblockSector)
		if err != nil {
			return superblocks{}, err
		}
		if bytes.HasPrefix(head[magicOffset:], magic) {
			sets[i] = uuid.UUID(head[setUUIDOffset:]).String()
		}
		switch {
		case sets[i] == want:
			states[i] = superblockOwned
		case slices.ContainsFunc(head, func(b byte) bool { return b != 0 }):
			states[i] = superblockForeign
		}
	}
	out := superblocks{cache: states[0], data: states[1]}
	if sets[0] == sets[1] && sets[0] != want {
		out.otherSet = sets[0]
	}
	return out, nil
}

// findOrphanBackingDevice returns the sysfs directory of a backing device that is registered without its
// cache.
func findOrphanBackingDevice(ctx context.Context, h hostio.Host, lower layer.Device) (string, error) {
	all, err := h.Glob(ctx, backingDevGlob)
	lowerExists := lower.Path != "" && lower.Present
	if err != nil || len(all) == 0 || !lowerExists {
		return "", err
	}
	number, err := devmapper.DeviceNumber(ctx, h, lower.Path)
	if err != nil {
		return "", err
	}
	dirs, err := h.Glob(ctx, "/sys/dev/block/"+number+"/bcache")
	if err != nil || len(dirs) == 0 {
		return "", err
	}
	return dirs[0], nil
}
