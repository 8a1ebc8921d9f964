package physical

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/hostio"
)

const columns = "NAME,KNAME,PATH,TYPE,SIZE,ROTA,RO,MODEL,SERIAL,WWN,FSTYPE,PTTYPE,MOUNTPOINT,PKNAME,MAJ:MIN"

// lsblkEntry is one entry in the device tree of lsblk.
type lsblkEntry struct {
	KName      string       `json:"kname"`
	Path       string       `json:"path"`
	Type       string       `json:"type"`
	Size       number       `json:"size"`
	Rotational flag         `json:"rota"`
	ReadOnly   flag         `json:"ro"`
	Model      string       `json:"model"`
	Serial     string       `json:"serial"`
	WWN        string       `json:"wwn"`
	FSType     string       `json:"fstype"`
	PTType     string       `json:"pttype"`
	Mountpoint string       `json:"mountpoint"`
	Parent     string       `json:"pkname"`
	MajMin     string       `json:"maj:min"`
	Children   []lsblkEntry `json:"children"`
}

// scan lists all block devices, whether they are used or not.
func scan(ctx context.Context, h hostio.Host) ([]Disk, error) {
	r, err := hostio.RunChecked(ctx, h, hostio.Command("lsblk", "--json", "--bytes", "--output", columns))
	if err != nil {
		return nil, fmt.Errorf("cannot list block devices: %w", err)
	}
	disks, err := parse(r.Stdout)
	if err != nil {
		return nil, fmt.Errorf("cannot list block devices: %w", err)
	}
	return disks, nil
}

// parse parses the output of lsblk, which is either a tree or a flat list with parent names. A device with
// several parents appears several times.
func parse(out []byte) ([]Disk, error) {
	var doc struct {
		Devices []lsblkEntry `json:"blockdevices"`
	}
	if err := json.Unmarshal(out, &doc); err != nil {
		return nil, fmt.Errorf("cannot parse lsblk output: %w", err)
	}
	if doc.Devices == nil {
		return nil, fmt.Errorf("cannot parse lsblk output: the list of block devices is missing")
	}
	var disks []Disk
	flat := flatten(nil, doc.Devices, "")
	children := map[string][]string{}
	for _, n := range flat {
		if n.KName == "" || n.Path == "" {
			return nil, fmt.Errorf("cannot parse lsblk output: a device has no name")
		}
		if n.Parent != "" && !slices.Contains(children[n.Parent], n.Path) {
			children[n.Parent] = append(children[n.Parent], n.Path)
		}
	}
	seen := map[string]bool{}
	for _, n := range flat {
		if seen[n.KName] {
			continue
		}
		seen[n.KName] = true
		disks = append(disks, Disk{
			Path:              n.Path,
			KernelName:        n.KName,
			SizeBytes:         int64(n.Size),
			Rotational:        bool(n.Rotational),
			Model:             strings.TrimSpace(n.Model),
			Serial:            strings.TrimSpace(n.Serial),
			WWN:               n.WWN,
			Children:          children[n.KName],
			UnsuitableReasons: unsuitableReasons(n),
			Contents:          contentsOf(n, children[n.KName]),
		})
	}
	return disks, nil
}

func flatten(to, list []lsblkEntry, parent string) []lsblkEntry {
	for _, n := range list {
		if parent != "" {
			n.Parent = parent
		}
		to = append(to, n)
		to = flatten(to, n.Children, n.KName)
	}
	return to
}

// number is a size, which older versions of lsblk quote.
type number int64

// UnmarshalJSON parses the size.
func (n *number) UnmarshalJSON(data []byte) error {
	s := strings.Trim(string(data), `"`)
	if s == "null" || s == "" {
		*n = 0
		return nil
	}
	v, err := strconv.ParseInt(s, 10, 64)
	if err != nil || v < 0 {
		v = 0 // A device without a size is never listed as unused.
	}
	*n = number(v)
	return nil
}

// flag is a boolean, which older versions of lsblk print as "0" or "1".
type flag bool

// UnmarshalJSON parses the flag.
func (f *flag) UnmarshalJSON(data []byte) error {
	switch strings.Trim(string(data), `"`) {
	case "true", "1":
		*f = true
	case "false", "0", "null", "":
		*f = false
	default:
		return fmt.Errorf("invalid boolean %s", data)
	}
	return nil
}
