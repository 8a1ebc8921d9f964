package lvm

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/satellite/provider"
	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

var _ provider.Differ = (*Provider)(nil)

// sectorBytes is the unit of block sizes in a thin pool's metadata.
const sectorBytes = 512

// Differences asks the metadata of the thin pool, which knows for each block whether two volumes
// share it. The kernel keeps a copy of the metadata for the tools meanwhile; there is one at most,
// and somebody else's is left alone.
func (*Provider) Differences(ctx context.Context, h hostio.Host, pool provider.Pool, snap, base *provider.Observed) (out []hostio.Extent, err error) {
	b, err := parseBacking(pool)
	if err != nil {
		return nil, err
	}
	tool, err := differenceTool(ctx, h, b, snap, base)
	if err != nil {
		return nil, err
	}
	target := "/dev/mapper/" + mapperName(b.vg) + "-" + mapperName(b.thin) + "-tpool"
	if _, err := hostio.Must(ctx, h, hostio.Command("dmsetup", "message", target, "0", "reserve_metadata_snap")); err != nil {
		return nil, fmt.Errorf("keep the metadata of thin pool %s for a look; if nothing looks at it, give it free with 'dmsetup message %s 0 release_metadata_snap': %w", b.lv(b.thin), target, err)
	}
	defer func() {
		_, released := hostio.Must(context.WithoutCancel(ctx), h, hostio.Command("dmsetup", "message", target, "0", "release_metadata_snap"))
		err = errors.Join(err, released)
	}()
	r, err := hostio.Must(ctx, h, tool)
	if err != nil {
		return nil, fmt.Errorf("read the metadata of thin pool %s: %w", b.lv(b.thin), err)
	}
	return parseDifferences(r.Stdout)
}

// differenceTool is the command that lists the blocks of one snapshot, or compares two.
func differenceTool(ctx context.Context, h hostio.Host, b backing, snap, base *provider.Observed) (hostio.Cmd, error) {
	metadata := "/dev/mapper/" + mapperName(b.vg) + "-" + mapperName(b.thin) + "_tmeta"
	id, err := thinID(ctx, h, b, snap)
	if err != nil || base == nil {
		return hostio.Command("thin_dump", "--metadata-snap", "--dev-id", id, metadata), err
	}
	old, err := thinID(ctx, h, b, base)
	return hostio.Command("thin_delta", "--metadata-snap", "--snap1", old, "--snap2", id, metadata), err
}

// thinID is the number by which a thin pool knows a volume.
func thinID(ctx context.Context, h hostio.Host, b backing, v *provider.Observed) (string, error) {
	r, err := hostio.Must(ctx, h, command("lvs", "--noheadings", "-o", "thin_id", "--select", mark(v.UUID), b.lv(v.Name)))
	if err != nil {
		return "", err
	}
	id := strings.TrimSpace(string(r.Stdout))
	if id == "" || strings.Trim(id, "0123456789") != "" {
		return "", fmt.Errorf("logical volume %s has thin id %q", b.lv(v.Name), id)
	}
	return id, nil
}

// mapperName is a name as the device mapper has it between others.
func mapperName(s string) string { return strings.ReplaceAll(s, "-", "--") }

// parseDifferences reads what thin_delta and thin_dump print. All ranges count but those that are
// the same in both volumes. Neighbours become one.
func parseDifferences(text []byte) ([]hostio.Extent, error) {
	d := xml.NewDecoder(strings.NewReader(string(text)))
	var out []hostio.Extent
	blockBytes, whole := int64(0), false
	for {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, fmt.Errorf("read the blocks of a thin pool: %w", err)
		}
		el, begins := token.(xml.StartElement)
		if !begins {
			continue
		}
		n := numbers(el)
		begin, length := n["begin"], n["length"]
		switch el.Name.Local {
		case "superblock":
			blockBytes = n["data_block_size"] * sectorBytes
			continue
		case "diff", "device":
			whole = true
			continue
		case "same":
			continue
		case "different", "left_only", "right_only":
		case "range_mapping":
			begin = n["origin_begin"]
		case "single_mapping":
			begin, length = n["origin_block"], 1
		default:
			return nil, fmt.Errorf("read the blocks of a thin pool: element %q is not known", el.Name.Local)
		}
		if length <= 0 || begin < 0 || blockBytes <= 0 {
			return nil, fmt.Errorf("read the blocks of a thin pool: element %q has block %d, length %d, and blocks have %d bytes", el.Name.Local, begin, length, blockBytes)
		}
		out = joined(out, hostio.Extent{Offset: begin * blockBytes, Length: length * blockBytes})
	}
	if !whole {
		return nil, errors.New("read the blocks of a thin pool: the volume is not in its metadata")
	}
	return out, nil
}

// numbers are the attributes of an element that are numbers.
func numbers(el xml.StartElement) map[string]int64 {
	out := map[string]int64{}
	for _, a := range el.Attr {
		var n int64
		if _, err := fmt.Sscan(a.Value, &n); err == nil {
			out[a.Name.Local] = n
		}
	}
	return out
}

func joined(list []hostio.Extent, e hostio.Extent) []hostio.Extent {
	if n := len(list); n > 0 && list[n-1].Offset+list[n-1].Length == e.Offset {
		list[n-1].Length += e.Length
		return list
	}
	return append(list, e)
}
