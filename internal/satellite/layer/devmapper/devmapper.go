// Package devmapper contains the code that the device-mapper cache layers share: reading the device-mapper
// state, and bringing a cached volume up, growing it and taking it down.
//
// Invariants:
//   - Holdfast recognizes a device by its device-mapper UUID, which contains the volume's UUID. A device with
//     the same name but a different UUID is never touched. LINSTOR's devices have no UUID; under the takeover
//     grant, a device gets the UUID if its table consists of the volume's devices.
//   - An origin device is never provided without its cache, because the cache may hold the only copy of
//     recent writes.
//   - A cache is written back before its device is removed, even for a deletion, because a deletion can be
//     canceled.
//   - If the data outlives the replica because it is stored on an NVMe target, the cache is discarded only
//     after it has been written back, and its superblock is then cleared. A stopped cache that still has a
//     superblock is started again so that it can be written back.
//   - A cache that has been used is never reinitialized. It is recognized by the superblock that the kernel
//     keeps at its start, where new storage has zeros.
package devmapper

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

// Dir is the directory of the device nodes.
const Dir = "/dev/mapper/"

// flushTimeout is how long a writeback may run without visible progress. It is long because the kernel does
// the work while the waiting command appears idle.
const flushTimeout = 6 * time.Hour

// Device is one device-mapper device.
type Device struct {
	Name, UUID string
	// OpenCount is the number of times that the device is open.
	OpenCount int
	Suspended bool
	// Sectors is the size in 512-byte sectors. It is 0 if the device has no table or uses a target other than
	// the requested one.
	Sectors int64
	// Table and Status are the fields that follow the target name.
	Table, Status []string
}

// Scan returns all devices by name, including the table and status of the devices that use the given target.
// It runs three commands.
func Scan(ctx context.Context, h hostio.Host, target string) (map[string]Device, error) {
	out := map[string]Device{}
	r, err := hostio.RunChecked(ctx, h, hostio.Command("dmsetup", "info", "-c", "--noheadings", "--separator", "|",
		"-o", "name,uuid,open,suspended"))
	if err != nil {
		return nil, fmt.Errorf("cannot list device-mapper devices: %w", err)
	}
	for l := range strings.Lines(string(r.Stdout)) {
		f := strings.Split(strings.TrimSpace(l), "|")
		if len(f) != 4 {
			continue // For example, "No devices found".
		}
		open, err := strconv.Atoi(strings.TrimSpace(f[2]))
		if err != nil {
			open = 1 // A device with an unknown open count is treated as in use.
		}
		out[f[0]] = Device{Name: f[0], UUID: f[1], OpenCount: open, Suspended: strings.EqualFold(f[3], "Suspended")}
	}
	if err := readDetails(ctx, h, out, target, func(d *Device, sectors int64, fields []string) {
		d.Sectors, d.Table = sectors, fields
	},
		"dmsetup", "table", "--target", target); err != nil {
		return nil, err
	}
	err = readDetails(ctx, h, out, target, func(d *Device, _ int64, fields []string) { d.Status = fields },
		"dmsetup", "status", "--noflush", "--target", target)
	return out, err
}

// readDetails runs a dmsetup command and parses lines such as "name: 0 2048 cache ...".
func readDetails(
	ctx context.Context, h hostio.Host, out map[string]Device, target string, put func(*Device, int64, []string),
	argv ...string,
) error {
	r, err := hostio.RunChecked(ctx, h, hostio.Command(argv...))
	if err != nil {
		return fmt.Errorf("cannot read the state of %s devices: %w", target, err)
	}
	for l := range strings.Lines(string(r.Stdout)) {
		name, rest, ok := strings.Cut(strings.TrimSpace(l), ": ")
		f := strings.Fields(rest)
		d, known := out[name]
		isTargetLine := len(f) >= 3 && f[0] == "0" && f[2] == target
		if !ok || !known || !isTargetLine {
			continue
		}
		sectors, err := strconv.ParseInt(f[1], 10, 64)
		if err != nil {
			continue // The device then counts as having no table.
		}
		put(&d, sectors, f[3:])
		out[name] = d
	}
	return nil
}

// blockBytes is the size of the block that ReadHeader reads and ZeroHeader clears.
const blockBytes = 4096

// ReadHeader reads 4 KiB from a device, starting at sector, which must be aligned to 4 KiB.
func ReadHeader(ctx context.Context, h hostio.Host, path string, sector int64) ([]byte, error) {
	argv := []string{"dd", "if=" + path, "bs=" + strconv.Itoa(blockBytes), "count=1", "iflag=direct", "status=none"}
	if sector > 0 {
		argv = append(argv, "skip="+strconv.FormatInt(sector/8, 10))
	}
	r, err := hostio.RunChecked(ctx, h, hostio.Command(argv...))
	if err != nil {
		return nil, fmt.Errorf("cannot read the header of %s: %w", path, err)
	}
	if len(r.Stdout) != blockBytes {
		return nil, fmt.Errorf("cannot read the header of %s: got %d of %d bytes", path, len(r.Stdout), blockBytes)
	}
	return r.Stdout, nil
}

// ZeroHeader returns a step that clears 4 KiB of a new device, starting at sector, which must be aligned to 4
// KiB.
func ZeroHeader(path string, sector int64) provider.Step {
	argv := []string{"dd", "if=/dev/zero", "of=" + path, "bs=" + strconv.Itoa(blockBytes), "count=1", "oflag=direct",
		"conv=notrunc,fsync", "status=none"}
	if sector > 0 {
		argv = append(argv, "seek="+strconv.FormatInt(sector/8, 10))
	}
	s := newStep(provider.EffectCreate, "clear the header of the new cache device "+path, argv...)
	s.Destructive = true
	return s
}

// wipeSuperblock returns a step that clears the superblock of a cache that has been written back and is being
// removed.
func wipeSuperblock(path string, sector int64) provider.Step {
	s := ZeroHeader(path, sector)
	s.Why, s.Effect = "clear the superblock of cache "+path+", which has been written back", provider.EffectDestroy
	return s
}

func newStep(e provider.Effect, why string, argv ...string) provider.Step {
	c := hostio.Command(argv...)
	return provider.Step{Cmd: &c, Why: why, Effect: e}
}

func createStep(e provider.Effect, name, uuid, table string) provider.Step {
	return newStep(e, "start the cached device "+name, "dmsetup", "create", name, "--uuid", uuid, "--table", table)
}

// Reload returns the steps that replace the table of a running device. The kernel suspends the device
// automatically for the switch. After a crash between the steps, the old table stays active.
func Reload(why, name, table string) []provider.Step {
	return []provider.Step{
		newStep(provider.EffectModify, why, "dmsetup", "load", name, "--table", table),
		resumeStep(why, name),
	}
}

func resumeStep(why, name string) provider.Step {
	return newStep(provider.EffectModify, why, "dmsetup", "resume", name)
}

func removeStep(name string) provider.Step {
	return newStep(provider.EffectDetach, "remove the cached device "+name, "dmsetup", "remove", "--retry", name)
}

// Flush returns a step that writes a cache back. The command returns once all data has been written.
func Flush(name string) provider.Step {
	s := newStep(provider.EffectModify, "write back the cache of "+name, "dmsetup", "message", name, "0", "flush")
	s.Cmd.Timeout = flushTimeout
	return s
}
