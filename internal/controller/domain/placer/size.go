package placer

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"sort"
)

// Sizes answers how large a volume can be.
type Sizes struct {
	// MaxVolumeSizeKiB is the size of the largest backing volume that Place would
	// find room for; 0 if it would not place any.
	MaxVolumeSizeKiB int64 `json:"max_volume_size_kib"`
	// AvailableKiB is what volumes could take of the space that is really free, and
	// CapacityKiB of all space, if nothing else were in the pools that the query admits;
	// the replicas of a volume count once.
	AvailableKiB int64 `json:"available_kib"`
	CapacityKiB  int64 `json:"capacity_kib"`
	// Next is where a volume of that size would go.
	Next []Verdict `json:"-"`
	// AllThin tells whether all of Next are thin pools.
	AllThin bool `json:"all_thin"`
}

// MaxVolumeSize finds the largest volume for a query, whose own sizes do not matter.
// The error is that of Place for a volume of 1 KiB if not even that has room.
func MaxVolumeSize(nodes []*Node, pools []*Pool, deployed []Replica, q Query) (Sizes, error) {
	q.VolumeSizesKiB = []int64{0} // so that full pools count for the capacity
	all, _ := try(nodes, pools, deployed, &q)
	out := Sizes{CapacityKiB: volumesIn(&all.Result, func(p *Pool) int64 { return p.TotalKiB })}
	q.VolumeSizesKiB[0] = 1
	first, err := Place(nodes, pools, deployed, q)
	if err != nil {
		return out, err
	}
	out.AvailableKiB = volumesIn(&all.Result, freeKiB)
	var steps []int64
	for i := range first.Verdicts {
		if v := &first.Verdicts[i]; v.State != Rejected {
			steps = append(steps, v.UsableKiB())
		}
	}
	if first.Needed <= 0 {
		return out, nil
	}
	// Larger volumes have fewer candidates, so what has room is decided by the usable
	// sizes of the pools: bisect them.
	slices.Sort(steps)
	steps = slices.Compact(steps)
	best := first
	i := sort.Search(len(steps), func(i int) bool {
		q.VolumeSizesKiB[0] = steps[i]
		a, _ := try(nodes, pools, deployed, &q) // the rules were fine before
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

// volumesIn adds up the volumes for which the admitted pools have space: each is as large
// as the wanted number of replicas allows, one on a node and one in a shared space.
func volumesIn(r *Result, space func(*Pool) int64) int64 {
	in := map[string]int64{}
	for i := range r.Verdicts {
		v := &r.Verdicts[i]
		switch {
		case v.State == Rejected || v.Diskless:
		case v.SharedSpace != "":
			in["shared "+v.SharedSpace] = max(space(v.Pool), 0)
		default:
			in["node "+fold(v.Node)] = addSat(in["node "+fold(v.Node)], max(space(v.Pool), 0))
		}
	}
	spaces, n := slices.Sorted(maps.Values(in)), max(r.Wanted, 1)
	sum := int64(0)
	for len(spaces) >= n {
		low := len(spaces) - n
		size, rest := spaces[low], slices.Clone(spaces[low+1:])
		sum, spaces = addSat(sum, size), spaces[:low]
		for _, s := range rest {
			if s > size {
				at, _ := slices.BinarySearch(spaces, s-size)
				spaces = slices.Insert(spaces, at, s-size)
			}
		}
	}
	return sum
}

// NamedSizes is what pools of one name offer.
type NamedSizes struct {
	Pool string `json:"storage_pool"`
	Sizes
	// PromisedKiB is MaxVolumeSizeKiB with over-subscription, in the same pools.
	PromisedKiB int64 `json:"promised_kib"`
}

// MaxVolumeSizes answers for each pool name alone, largest size first, and without
// over-subscription: no more than is really free. Names that have no room for the wanted
// replicas are left out.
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
			actual[i] = notOversubscribed(p)
		}
		s, err := MaxVolumeSize(nodes, actual, deployed, q)
		if err != nil && notPlaceable(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		if len(s.Next) > 0 {
			out = append(out, NamedSizes{Pool: s.Next[0].Name, Sizes: s, PromisedKiB: promised(byName[name], s.Next)})
		}
	}
	slices.SortStableFunc(out, func(a, b NamedSizes) int {
		return cmp.Compare(b.MaxVolumeSizeKiB, a.MaxVolumeSizeKiB)
	})
	return out, nil
}

// promised is the largest volume that all the chosen pools of one name would take.
func promised(pools []*Pool, chosen []Verdict) int64 {
	least := int64(math.MaxInt64)
	for _, p := range pools {
		if slices.ContainsFunc(chosen, func(v Verdict) bool { return v.Node == p.Node }) {
			least = min(least, UsableKiB(p))
		}
	}
	return least
}
