// Package tags discovers storage pools from LVM tags. A volume group or thin pool with the tag linstor-NAME
// becomes the storage pool NAME.
//
// The package performs no I/O.
package tags

import (
	"cmp"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

const tagPrefix = "linstor-"

var validPoolName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{1,46}[A-Za-z0-9]$`)

// Pool is a storage pool that a tag defines.
type Pool struct {
	Name string
	Kind v1.ProviderKind
	// Backing is the volume group, or GROUP/THINPOOL.
	Backing string
}

// Skipped is a tagged volume group or logical volume that cannot become a pool, with the reason.
type Skipped struct{ Name, Reason string }

type report struct {
	Report []struct {
		VG []struct {
			Name string `json:"vg_name"`
			Tags string `json:"vg_tags"`
		} `json:"vg"`
		LV []struct {
			Name string `json:"lv_name"`
			VG   string `json:"vg_name"`
			Attr string `json:"lv_attr"`
			Tags string `json:"lv_tags"`
		} `json:"lv"`
	} `json:"report"`
}

// Find extracts the tagged pools from the JSON reports of vgs and lvs.
func Find(vgs, lvs []byte) ([]Pool, []Skipped, error) {
	var groups, volumes report
	if err := cmp.Or(json.Unmarshal(vgs, &groups), json.Unmarshal(lvs, &volumes)); err != nil {
		return nil, nil, fmt.Errorf("cannot parse the LVM report: %w", err)
	}
	var f finder
	for _, r := range groups.Report {
		for _, g := range r.VG {
			f.add(g.Name, g.Tags, v1.ProviderKindLvm, "")
		}
	}
	for _, r := range volumes.Report {
		for _, v := range r.LV {
			reason := ""
			if !strings.HasPrefix(v.Attr, "t") {
				reason = "it is not a thin pool"
			}
			f.add(v.VG+"/"+v.Name, v.Tags, v1.ProviderKindLvmThin, reason)
		}
	}
	pools, skipped := f.skipDuplicates()
	return pools, skipped, nil
}

type finder struct {
	pools   []Pool
	skipped []Skipped
}

func (f *finder) add(backing, tags string, kind v1.ProviderKind, skipReason string) {
	var names []string
	for t := range strings.SplitSeq(tags, ",") {
		if name, ok := strings.CutPrefix(strings.TrimSpace(t), tagPrefix); ok {
			names = append(names, name)
		}
	}
	switch {
	case len(names) == 0:
		return
	case skipReason != "": // the first reason stands
	case len(names) > 1:
		skipReason = "it has several tags: " + tagPrefix + strings.Join(names, ", "+tagPrefix)
	case !validPoolName.MatchString(names[0]):
		skipReason = fmt.Sprintf("%q is not a valid storage pool name", names[0])
	default:
		f.pools = append(f.pools, Pool{names[0], kind, backing})
		return
	}
	f.skipped = append(f.skipped, Skipped{backing, skipReason})
}

// skipDuplicates returns the pools and the skipped objects. It skips pools that share a name, because such a
// name is ambiguous.
func (f *finder) skipDuplicates() ([]Pool, []Skipped) {
	var out []Pool
	for _, p := range f.pools {
		i := slices.IndexFunc(f.pools, func(o Pool) bool {
			return strings.EqualFold(o.Name, p.Name) && o.Backing != p.Backing
		})
		if i < 0 {
			out = append(out, p)
			continue
		}
		f.skipped = append(f.skipped,
			Skipped{p.Backing, "the tag " + tagPrefix + p.Name + " is on " + f.pools[i].Backing + " too"})
	}
	slices.SortFunc(out, func(a, b Pool) int { return cmp.Compare(a.Name, b.Name) })
	return out, f.skipped
}

// StorageClasses returns the storage classes for a pool that exists on the given number of nodes, as a map
// from class name to replica count. There are classes for one, two and three replicas, up to the number of
// nodes.
func StorageClasses(pool string, nodes int) map[string]int {
	out := map[string]int{}
	for n := 1; n <= min(nodes, 3); n++ {
		out[fmt.Sprintf("%s%s-r%d", tagPrefix, strings.ToLower(strings.ReplaceAll(pool, "_", "-")), n)] = n
	}
	return out
}
