// Package writecache implements the layer that puts a dm-writecache in front of a volume. A write completes
// once it is on the fast cache device, the volume's .cache part, and is written back to the origin device
// later.
package writecache

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/api/link/v1"
	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer"
	"github.com/holdfast-storage/holdfast/internal/satellite/layer/devmapper"
	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/capability"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
	"github.com/holdfast-storage/holdfast/internal/shared/model/toolopt"
)

const (
	cacheSuffix    = ".cache"
	keyStartSector = "Writecache/Options/StartSector"
	// blockSize is the cache block size in bytes that the kernel recommends.
	blockSize = 4096
)

// Layer is the dm-writecache layer. Use New to create one.
type Layer struct{ kind devmapper.Kind }

// New returns the dm-writecache layer.
func New() *Layer {
	return &Layer{devmapper.Kind{Layer: v1.LayerTypeWritecache, Target: "writecache", Module: "dm-writecache",
		Prefix: "linstor_writecache_", UUIDPrefix: "HOLDFAST-WRITECACHE-", Suffixes: []string{cacheSuffix},
		HasMagic: hasMagic, SuperblockSector: startSector, Table: table, Drain: drain, FailureReason: failureReason}}
}

// Kind returns v1.LayerTypeWritecache.
func (*Layer) Kind() v1.LayerType { return v1.LayerTypeWritecache }

// Support checks for dmsetup and the kernel module of the target.
func (l *Layer) Support(ctx context.Context, h hostio.Host) layer.Support {
	return l.kind.Support(ctx, h)
}

// Scan lists the device-mapper devices.
func (l *Layer) Scan(ctx context.Context, h hostio.Host) (any, error) {
	return devmapper.Scan(ctx, h, l.kind.Target)
}

// Probe reads the cache superblocks of devices that are not running.
func (l *Layer) Probe(ctx context.Context, h hostio.Host, in layer.Input) (any, error) {
	return l.kind.Probe(ctx, h, in)
}

// Adopts implements layer.Adopter. A device created by LINSTOR is recognized by the devices in its table.
func (*Layer) Adopts() {}

// Plan implements layer.Layer.
func (l *Layer) Plan(in layer.Input) (layer.Output, error) { return l.kind.Plan(in) }

// PlanWriteBack implements layer.Cache. The step fails if the device is not running.
func (l *Layer) PlanWriteBack(_ context.Context, _ hostio.Host, resource string, volume int) ([]provider.Step, error) {
	return []provider.Step{devmapper.Flush(l.kind.DeviceName(resource, volume))}, nil
}

// LowerKiB returns the size rounded up to whole blocks.
func (*Layer) LowerKiB(_ *link.Resource, _ *link.Volume, sizeKiB int64) (int64, error) {
	return devmapper.AlignKiB(sizeKiB), nil
}

// UpperKiB returns the size rounded down to whole blocks.
func (*Layer) UpperKiB(_ *link.Resource, _ *link.Volume, lowerKiB int64) (int64, error) {
	return lowerKiB &^ 3, nil
}

// Parts returns the cache device and its size.
func (*Layer) Parts(_ *link.Resource, v *link.Volume, sizeKiB int64) ([]link.Part, error) {
	first, err := startSector(v)
	if err != nil {
		return nil, err
	}
	part := capability.PartOf(cacheSuffix)
	part.MinKiB += first / 2
	kib, err := part.SizeKiB(v.Props, sizeKiB)
	if err != nil {
		return nil, err
	}
	return []link.Part{{Suffix: cacheSuffix, SizeKiB: kib}}, nil
}

// Explain interprets the error output of dmsetup.
func (l *Layer) Explain(c hostio.Cmd, r hostio.Result) error { return l.kind.Explain(c, r) }

// superblockMagic is the magic number at the start of every initialized cache device.
const superblockMagic = 0x23489321

func hasMagic(head []byte) bool {
	return len(head) >= 4 && binary.LittleEndian.Uint32(head) == superblockMagic
}

// startSector returns the sector at which the cache starts. It must be aligned to the block size.
func startSector(v *link.Volume) (int64, error) {
	n, err := devmapper.IntProperty(v.Props, keyStartSector, 0)
	if err != nil {
		return 0, err
	}
	if n%(blockSize/512) != 0 {
		return 0, devmapper.InvalidPropertyError(keyStartSector, v.Props[keyStartSector],
			"a multiple of 8, because the cache uses 4 KiB blocks")
	}
	return n, nil
}

// table returns the target arguments of the device-mapper table: s ORIGIN CACHE 4096 COUNT OPTIONS...
func table(v *link.Volume, lower layer.Device) (string, error) {
	opts, err := options(v.Props)
	if err != nil {
		return "", err
	}
	args := []string{"s", lower.Path, lower.Parts[cacheSuffix].Path, strconv.Itoa(blockSize), strconv.Itoa(len(opts))}
	return strings.Join(append(args, opts...), " "), nil
}

func options(props map[string]string) ([]string, error) {
	var out []string
	for _, o := range []struct{ key, word string }{
		{"StartSector", "start_sector"}, {"HighWatermark", "high_watermark"}, {"LowWatermark", "low_watermark"},
		{"WritebackJobs", "writeback_jobs"}, {"AutocommitBlocks", "autocommit_blocks"},
		{"AutocommitTime", "autocommit_time"},
	} {
		key := "Writecache/Options/" + o.key
		n, err := devmapper.IntProperty(props, key, -1)
		if err != nil {
			return nil, err
		}
		if n >= 0 {
			out = append(out, o.word, strconv.FormatInt(n, 10))
		}
	}
	switch fua := props["Writecache/Options/Fua"]; strings.ToLower(fua) {
	case "": // the default of the kernel
	case "on":
		out = append(out, "fua")
	case "off":
		out = append(out, "nofua")
	default:
		return nil, devmapper.InvalidPropertyError("Writecache/Options/Fua", fua, "On or Off")
	}
	extra, err := toolopt.Writecache().Parse(props["Writecache/Options/Additional"])
	if err != nil {
		return nil, devmapper.InvalidPropertyError("Writecache/Options/Additional",
			props["Writecache/Options/Additional"],
			toolopt.Writecache().AllowedOptions()+" ("+err.Error()+")")
	}
	return append(out, extra.Args()...), nil
}

// parseStatus parses the fields ERRORS BLOCKS FREE at the start of a device's status.
func parseStatus(d devmapper.Device) (errorCode, blocks, free int64, err error) {
	if len(d.Status) < 3 {
		return 0, 0, 0, fmt.Errorf("cannot parse the status of %s: '%s'", d.Name, strings.Join(d.Status, " "))
	}
	out := [3]int64{}
	for i := range out {
		if out[i], err = strconv.ParseInt(d.Status[i], 10, 64); err != nil {
			return 0, 0, 0, fmt.Errorf("cannot parse the status of %s: %w", d.Name, err)
		}
	}
	return out[0], out[1], out[2], nil
}

func failureReason(d devmapper.Device) string {
	if errorCode, _, _, err := parseStatus(d); err == nil && errorCode != 0 {
		return fmt.Sprintf("write cache %s reports error %d from an underlying device", d.Name, errorCode)
	}
	return ""
}

var errCacheFailed = errors.New("the write cache reports an error from an underlying device and may hold " +
	"data that was " +
	"not written back")

// drain makes the kernel write the cache back. The flush command returns when the writeback is complete, and
// fails if it cannot be completed.
func drain(d devmapper.Device) (devmapper.DrainState, error) {
	errorCode, blocks, free, err := parseStatus(d)
	switch {
	case err != nil:
		return devmapper.DrainState{}, err
	case errorCode != 0:
		return devmapper.DrainState{}, errCacheFailed
	}
	out := devmapper.DrainState{Clean: true}
	if free < blocks {
		out.Steps = append(out.Steps, devmapper.Flush(d.Name))
	}
	return out, nil
}
