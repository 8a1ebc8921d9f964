package lvm

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.Differ = (*Provider)(nil)

// sectorBytes is the unit of block sizes in a thin pool's metadata.
const sectorBytes = 512

// Differences reads the thin pool's metadata, which records for each block whether two volumes share it.
// While the tools run, the kernel holds a metadata snapshot for them. A pool can have only one metadata
// snapshot, and a snapshot that another process reserved is left alone.
func (p *Provider) Differences(
	ctx context.Context, h hostio.Host, pool provider.Pool, snap, base *provider.ObservedDevice,
) (out []hostio.Extent, err error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	if snap.Notes[noteThickSnapshot] != "" {
		// Any block may hold data. The reported size is that of the snapshot's own space.
		return []hostio.Extent{{Length: math.MaxInt64}}, nil
	}
	tool, err := differenceCommand(ctx, h, b, snap, base)
	if err != nil {
		return nil, err
	}
	select {
	case p.readingMetadata <- struct{}{}:
		defer func() { <-p.readingMetadata }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	target := "/dev/mapper/" + mapperName(b.vg) + "-" + mapperName(b.thinPool) + "-tpool"
	if _, err := hostio.RunChecked(ctx, h,
		hostio.Command("dmsetup", "message", target, "0", "reserve_metadata_snap")); err != nil {
		return nil, fmt.Errorf("cannot reserve a metadata snapshot of thin pool %s; if no other process is using it, "+
			"release it with 'dmsetup message %s 0 release_metadata_snap': %w",
			b.qualifiedName(b.thinPool), target, err)
	}
	defer func() {
		_, releaseErr := hostio.RunChecked(context.WithoutCancel(ctx), h,
			hostio.Command("dmsetup", "message", target, "0", "release_metadata_snap"))
		err = errors.Join(err, releaseErr)
	}()
	r, err := hostio.RunChecked(ctx, h, tool)
	if err != nil {
		return nil, fmt.Errorf("cannot read the metadata of thin pool %s: %w", b.qualifiedName(b.thinPool), err)
	}
	return parseDifferences(r.Stdout)
}

// differenceCommand returns the command that lists the blocks of one snapshot, or that compares two
// snapshots.
func differenceCommand(
	ctx context.Context, h hostio.Host, b backing, snap, base *provider.ObservedDevice,
) (hostio.Cmd, error) {
	metadata := "/dev/mapper/" + mapperName(b.vg) + "-" + mapperName(b.thinPool) + "_tmeta"
	id, err := thinID(ctx, h, b, snap)
	if err != nil || base == nil {
		return hostio.Command("thin_dump", "--metadata-snap", "--dev-id", id, metadata), err
	}
	old, err := thinID(ctx, h, b, base)
	return hostio.Command("thin_delta", "--metadata-snap", "--snap1", old, "--snap2", id, metadata), err
}

// thinID returns the device ID of a volume in its thin pool.
func thinID(ctx context.Context, h hostio.Host, b backing, v *provider.ObservedDevice) (string, error) {
	r, err := hostio.RunChecked(ctx, h,
		command("lvs", "--noheadings", "-o", "thin_id", "--select", selectByUUID(v.UUID), b.qualifiedName(v.Name)))
	if err != nil {
		return "", err
	}
	id := strings.TrimSpace(string(r.Stdout))
	if id == "" || strings.Trim(id, "0123456789") != "" {
		return "", fmt.Errorf("logical volume %s has the invalid thin ID %q", b.qualifiedName(v.Name), id)
	}
	return id, nil
}

// mapperName escapes a name for use as a component of a device-mapper name.
func mapperName(s string) string { return strings.ReplaceAll(s, "-", "--") }

// parseDifferences parses the output of thin_delta or thin_dump. It returns all ranges except those that are
// the same in both volumes, and merges adjacent ranges.
func parseDifferences(text []byte) ([]hostio.Extent, error) {
	d := xml.NewDecoder(strings.NewReader(string(text)))
	var out []hostio.Extent
	blockBytes, sawVolume := int64(0), false
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("cannot parse thin pool metadata: %w", err)
		}
		el, isStart := token.(xml.StartElement)
		if !isStart {
			continue
		}
		n := numericAttrs(el)
		begin, length := n["begin"], n["length"]
		switch el.Name.Local {
		case "superblock":
			blockBytes = n["data_block_size"] * sectorBytes
			continue
		case "diff", "device":
			sawVolume = true
			continue
		case "same":
			continue
		case "different", "left_only", "right_only": // a range that differs
		case "range_mapping":
			begin = n["origin_begin"]
		case "single_mapping":
			begin, length = n["origin_block"], 1
		default:
			return nil, fmt.Errorf("cannot parse thin pool metadata: unknown element %q", el.Name.Local)
		}
		if length <= 0 || begin < 0 || blockBytes <= 0 {
			return nil, fmt.Errorf("cannot parse thin pool metadata: element %q has start block %d, "+
				"length %d and block size %d", el.Name.Local, begin, length, blockBytes)
		}
		out = appendExtent(out, hostio.Extent{Offset: begin * blockBytes, Length: length * blockBytes})
	}
	if !sawVolume {
		return nil, errors.New("cannot parse thin pool metadata: the volume is missing")
	}
	return out, nil
}

// numericAttrs returns the numeric attributes of an element.
func numericAttrs(el xml.StartElement) map[string]int64 {
	out := map[string]int64{}
	for _, a := range el.Attr {
		var n int64
		if _, err := fmt.Sscan(a.Value, &n); err == nil {
			out[a.Name.Local] = n
		}
	}
	return out
}

func appendExtent(list []hostio.Extent, e hostio.Extent) []hostio.Extent {
	if n := len(list); n > 0 && list[n-1].Offset+list[n-1].Length == e.Offset {
		list[n-1].Length += e.Length
		return list
	}
	return append(list, e)
}
