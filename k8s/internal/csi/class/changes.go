package class

import (
	"fmt"
	"maps"
	"slices"

	"github.com/holdfast-storage/holdfast/api/v1"
)

// Changes are what a volume attributes class says: settings that a volume can change while it
// is in use.
type Changes struct {
	// Replicas is the number of those with a disk; 0 leaves it.
	Replicas int
	// Props are properties of the resource: limits of I/O and options of DRBD among them.
	Props map[string]string
}

// ParseChanges reads the parameters of a volume attributes class. They are called as in a
// storage class.
func ParseChanges(params map[string]string) (Changes, error) {
	c := Class{Props: map[string]string{}, Limits: map[string]string{}}
	known := map[string]setter{"autoplace": placeCount, "placementcount": placeCount}
	for _, key := range slices.Sorted(maps.Keys(params)) {
		if err := c.read(known, key, params[key]); err != nil {
			return Changes{}, fmt.Errorf("parameter %s: %w (and qos.linbit.com/…, DrbdOptions/…, property.linstor.csi.linbit.com/…)", key, err)
		}
	}
	out := Changes{Props: c.Props}
	maps.Copy(out.Props, c.Limits)
	if n := c.Filter.PlaceCount; n != nil {
		out.Replicas = int(*n)
	}
	return out, nil
}

// Surplus chooses the replicas to delete so that some are left: those that lack data first,
// and none that is in use. All that are left have to be up to date, or none is deleted.
func Surplus(diskful []v1.ResourceWithVolumes, left int) ([]string, error) {
	n := len(diskful) - left
	if n <= 0 {
		return nil, nil
	}
	used := func(r v1.ResourceWithVolumes) bool { return r.State != nil && r.State.InUse != nil && *r.State.InUse }
	rank := func(r v1.ResourceWithVolumes) int {
		switch {
		case used(r):
			return 2
		case UpToDate(r):
			return 1
		}
		return 0
	}
	sorted := slices.SortedStableFunc(slices.Values(diskful), func(a, b v1.ResourceWithVolumes) int { return rank(a) - rank(b) })
	var out []string
	for i, r := range sorted {
		switch {
		case i < n && used(r):
			return nil, fmt.Errorf("it is in use on node %s with a disk", r.NodeName)
		case i < n:
			out = append(out, r.NodeName)
		case !UpToDate(r):
			return nil, fmt.Errorf("the replica on node %s is not up to date yet", r.NodeName)
		}
	}
	return out, nil
}

// UpToDate tells whether all volumes of a replica have the newest data.
func UpToDate(r v1.ResourceWithVolumes) bool {
	return len(r.Volumes) > 0 && !slices.ContainsFunc(r.Volumes, func(v v1.Volume) bool { return v.State == nil || v.State.DiskState != "UpToDate" })
}
