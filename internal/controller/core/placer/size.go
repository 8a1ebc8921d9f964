package placer

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"
)

// Sizes describes how large a volume can be.
type Sizes struct {
	// MaxVolumeSizeKiB is the size of the largest backing volume that Place can place, or 0 if it cannot
	// place any.
	MaxVolumeSizeKiB int64 `json:"max_volume_size_kib"`
	// AvailableKiB is the total volume size that fits in the physically free space of the eligible pools, and
	// CapacityKiB the total that would fit if those pools were empty. The replicas of a volume count once.
	AvailableKiB int64 `json:"available_kib"`
	CapacityKiB  int64 `json:"capacity_kib"`
	// Next lists the pools in which a volume of the maximum size would be placed.
	Next []Decision `json:"-"`
	// AllThin reports whether all pools in Next are thin.
	AllThin bool `json:"all_thin"`
}

// MaxVolumeSize returns the largest possible volume for a query. It ignores the volume sizes in the query. If
// not even a 1 KiB volume fits, it returns the error from Place.
func MaxVolumeSize(nodes []*Node, pools []*Pool, deployed []Replica, q Query) (Sizes, error) {
	q.VolumeSizesKiB = []int64{0} // so that full pools count toward the capacity
	all, _ := tryPlace(nodes, pools, deployed, &q)
	out := Sizes{CapacityKiB: totalVolumeKiB(&all.Result, func(p *Pool) int64 { return p.TotalKiB })}
	q.VolumeSizesKiB[0] = 1
	first, err := Place(nodes, pools, deployed, q)
	if err != nil {
		return out, err
	}
	out.AvailableKiB = totalVolumeKiB(&all.Result, freeKiB)
	var steps []int64
	for i := range first.Decisions {
		if v := &first.Decisions[i]; v.State != Rejected {
			steps = append(steps, v.UsableKiB())
		}
	}
	if first.Needed <= 0 {
		return out, nil
	}
	// Larger volumes have fewer candidates, and the candidates change only at the usable sizes of the pools.
	// Bisect those sizes.
	slices.Sort(steps)
	steps = slices.Compact(steps)
	best := first
	i := sort.Search(len(steps), func(i int) bool {
		q.VolumeSizesKiB[0] = steps[i]
		a, _ := tryPlace(nodes, pools, deployed, &q) // the constraints were validated above
		if a.found {
			best = a.Result
		}
		return !a.found
	})
	if i > 0 {
		out.MaxVolumeSizeKiB = steps[i-1]
	}
	out.Next, out.AllThin = best.Chosen, true
	for j := range out.Next {
		out.AllThin = out.AllThin && out.Next[j].Thin
	}
	return out, nil
}

// totalVolumeKiB returns the total size of the volumes that fit in the eligible pools. Each volume is as
// large as the desired replica count allows, with at most one replica per node and per shared space.
func totalVolumeKiB(r *Result, space func(*Pool) int64) int64 {
	in := map[string]int64{}
	for i := range r.Decisions {
		v := &r.Decisions[i]
		switch {
		case v.State == Rejected || v.Diskless: // offers no space
		case v.SharedSpace != "":
			in["shared "+v.SharedSpace] = max(space(v.Pool), 0)
		default:
			in["node "+fold(v.Node)] = addSaturating(in["node "+fold(v.Node)], max(space(v.Pool), 0))
		}
	}
	spaces, n := slices.Sorted(maps.Values(in)), max(r.Wanted, 1)
	sum := int64(0)
	for len(spaces) >= n {
		low := len(spaces) - n
		size, rest := spaces[low], slices.Clone(spaces[low+1:])
		sum, spaces = addSaturating(sum, size), spaces[:low]
		for _, s := range rest {
			if s > size {
				at, _ := slices.BinarySearch(spaces, s-size)
				spaces = slices.Insert(spaces, at, s-size)
			}
		}
	}
	return sum
}

// NamedSizes holds the Sizes for all pools with the same name.
type NamedSizes struct {
	Pool string `json:"storage_pool"`
	Sizes
	// OversubscribedKiB is like MaxVolumeSizeKiB, but allows oversubscription of the same pools.
	OversubscribedKiB int64 `json:"promised_kib"`
}

// MaxVolumeSizes returns the sizes for each pool name separately, largest first. It does not allow
// oversubscription, so no size exceeds the physically free space. Names whose pools cannot hold the desired
// replicas are omitted.
func MaxVolumeSizes(nodes []*Node, pools []*Pool, deployed []Replica, q Query) ([]NamedSizes, error) {
	var names []string
	byName := map[string][]*Pool{}
	for _, p := range pools {
		if p.Diskless != q.Diskless {
			continue
		}
		key := fold(p.Name)
		if byName[key] == nil {
			names = append(names, key)
		}
		byName[key] = append(byName[key], p)
	}
	sortNames(names)
	var out []NamedSizes
	for _, name := range names {
		actual := make([]*Pool, len(byName[name]))
		for i, p := range byName[name] {
			actual[i] = withoutOversubscription(p)
		}
		s, err := MaxVolumeSize(nodes, actual, deployed, q)
		if err != nil && isNotEnoughNodes(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if len(s.Next) > 0 {
			out = append(out, NamedSizes{
				Pool:              s.Next[0].Name,
				Sizes:             s,
				OversubscribedKiB: oversubscribedKiB(byName[name], s.Next),
			})
		}
	}
	slices.SortStableFunc(out, func(a, b NamedSizes) int {
		return cmp.Compare(b.MaxVolumeSizeKiB, a.MaxVolumeSizeKiB)
	})
	return out, nil
}

// oversubscribedKiB returns the largest volume that fits, with oversubscription, in each of the given pools
// whose node was chosen.
func oversubscribedKiB(pools []*Pool, chosen []Decision) int64 {
	least := int64(math.MaxInt64)
	for _, p := range pools {
		if slices.ContainsFunc(chosen, func(v Decision) bool { return v.Node == p.Node }) {
			least = min(least, UsableKiB(p))
		}
	}
	return least
}
