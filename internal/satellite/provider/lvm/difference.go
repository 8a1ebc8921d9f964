package lvm

import (
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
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
	if base == nil {
		if isExternal, err := hasExternalOrigin(ctx, h, b, snap); err != nil || isExternal {
			return []hostio.Extent{{Length: math.MaxInt64}}, err // any block may hold data
		}
	}
	select {
	case p.readingMetadata <- struct{}{}:
		defer func() { <-p.readingMetadata }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	release, err := reserveMetadataSnapshot(ctx, h, b)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, release()) }()
	var parser differenceParser
	r, err := hostio.RunByLine(ctx, h, tool, parser.parseLine)
	if err == nil && r.ExitCode != 0 {
		err = &hostio.ExitError{Cmd: tool, Result: r}
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the metadata of thin pool %s: %w", b.qualifiedName(b.thinPool), err)
	}
	return parser.result()
}

// reservationRecords is where a file says that a metadata snapshot is the satellite's.
const reservationRecords = "/var/lib/linstor.d"

// reserveMetadataSnapshot takes the pool's only metadata snapshot. That survives a crash, so a record allows releasing
// it later. Without the record, it may be in use by an administrator's tool.
func reserveMetadataSnapshot(ctx context.Context, h hostio.Host, b backing) (release func() error, err error) {
	name := mapperName(b.vg) + "-" + mapperName(b.thinPool)
	target, record := name+"-tpool", reservationRecords+"/."+name+".metadata-snapshot"
	send := func(message string) error {
		_, err := hostio.RunChecked(context.WithoutCancel(ctx), h,
			hostio.Command("dmsetup", "message", target, "0", message))
		return err
	}
	forget := func() error { return h.Remove(context.WithoutCancel(ctx), record) }
	if _, err := h.ReadFile(ctx, record); err == nil {
		_ = send("release_metadata_snap") // it fails if the crash came before the reservation
	}
	_ = h.WriteFile(ctx, hostio.File{Path: record}) // a missing record matters only after a crash
	if err := send("reserve_metadata_snap"); err != nil {
		return nil, fmt.Errorf("cannot reserve a metadata snapshot of thin pool %s; if no other process is using it, "+
			"release it with 'dmsetup message %s 0 release_metadata_snap': %w",
			b.qualifiedName(b.thinPool), target, errors.Join(err, forget()))
	}
	return func() error {
		if err := send("release_metadata_snap"); err != nil {
			return err
		}
		return forget()
	}, nil
}

// hasExternalOrigin reports whether the unallocated blocks of an active thin volume come from another device. Holdfast
// creates no such volume, but can adopt one. lvs does not show that for its snapshots.
func hasExternalOrigin(ctx context.Context, h hostio.Host, b backing, v *provider.ObservedDevice) (bool, error) {
	const fieldsWithoutOrigin = 5 // start, length, "thin", pool, thin ID
	r, err := hostio.RunChecked(ctx, h,
		hostio.Command("dmsetup", "table", mapperName(b.vg)+"-"+mapperName(v.Name)))
	return len(strings.Fields(string(r.Stdout))) != fieldsWithoutOrigin, err
}

// differenceCommand returns the command that lists the blocks of one snapshot, or that compares two
// snapshots.
func differenceCommand(
	ctx context.Context, h hostio.Host, b backing, snap, base *provider.ObservedDevice,
) (hostio.Cmd, error) {
	metadata, err := ensureMetadataNode(ctx, h, b)
	if err != nil {
		return hostio.Cmd{}, err
	}
	id, err := thinID(ctx, h, b, snap)
	if err != nil || base == nil {
		return hostio.Command("thin_dump", "--metadata-snap", "--dev-id", id, metadata), err
	}
	old, err := thinID(ctx, h, b, base)
	return hostio.Command("thin_delta", "--metadata-snap", "--snap1", old, "--snap2", id, metadata), err
}

// thinID returns the device ID of a volume in its thin pool.
func thinID(ctx context.Context, h hostio.Host, b backing, v *provider.ObservedDevice) (string, error) {
	c := reportCommand("lvs", "--noheadings", "-o", "thin_id", "--select", selectByUUID(v.UUID),
		b.qualifiedName(v.Name))
	r, err := hostio.RunChecked(ctx, h, c)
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

// differenceParser parses the output of thin_delta or thin_dump, which never break a line within an element. It
// collects all ranges except those that are the same in both volumes, and merges adjacent ranges.
type differenceParser struct {
	extents               []hostio.Extent
	blockBytes            int64
	sawVolume, isComplete bool
	err                   error
}

func (p *differenceParser) parseLine(line string) {
	d := xml.NewDecoder(strings.NewReader(line))
	for p.err == nil {
		token, err := d.RawToken()
		if errors.Is(err, io.EOF) {
			return
		}
		p.err = err
		switch el := token.(type) {
		case xml.StartElement:
			p.err = p.parseElement(el)
		case xml.EndElement:
			p.isComplete = el.Name.Local == "superblock"
		}
	}
}

func (p *differenceParser) parseElement(el xml.StartElement) error {
	n := numericAttrs(el)
	begin, length := n["begin"], n["length"]
	switch el.Name.Local {
	case "superblock":
		p.blockBytes = n["data_block_size"] * sectorBytes
		return nil
	case "diff", "device":
		p.sawVolume = true
		return nil
	case "same":
		return nil
	case "different", "left_only", "right_only": // a range that differs
	case "range_mapping":
		begin = n["origin_begin"]
	case "single_mapping":
		begin, length = n["origin_block"], 1
	default:
		return fmt.Errorf("unknown element %q", el.Name.Local)
	}
	if length <= 0 || begin < 0 || p.blockBytes <= 0 {
		return fmt.Errorf("element %q has start block %d, length %d and block size %d",
			el.Name.Local, begin, length, p.blockBytes)
	}
	p.extents = appendExtent(p.extents, hostio.Extent{Offset: begin * p.blockBytes, Length: length * p.blockBytes})
	return nil
}

func (p *differenceParser) result() ([]hostio.Extent, error) {
	switch {
	case p.err != nil:
		return nil, fmt.Errorf("cannot parse thin pool metadata: %w", p.err)
	case !p.sawVolume || !p.isComplete:
		return nil, errors.New("cannot parse thin pool metadata: the volume is missing or incomplete")
	}
	return p.extents, nil
}

// numericAttrs returns the numeric attributes of an element.
func numericAttrs(el xml.StartElement) map[string]int64 {
	out := map[string]int64{}
	for _, a := range el.Attr {
		if n, err := strconv.ParseInt(a.Value, 10, 64); err == nil {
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
