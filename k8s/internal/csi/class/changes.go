package class

import (
	"fmt"
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// Changes holds the parameters of a volume attributes class, which can be applied to a volume while it is in
// use.
type Changes struct {
	// Replicas is the number of diskful replicas. 0 leaves the number unchanged.
	Replicas int
	// Props are properties of the resource, including I/O limits and DRBD options.
	Props map[string]string
}

// ParseChanges parses the parameters of a volume attributes class. They have the same names as in a storage
// class.
func ParseChanges(params map[string]string) (Changes, error) {
	c := Class{Props: map[string]string{}, IOLimits: map[string]string{}}
	known := map[string]setter{"autoplace": setPlaceCount, "placementcount": setPlaceCount}
	for _, key := range slices.Sorted(maps.Keys(params)) {
		if err := c.setParameter(known, key, params[key]); err != nil {
			return Changes{}, fmt.Errorf("parameter %s: %w (and qos.linbit.com/…, DrbdOptions/…, "+
				"property.linstor.csi.linbit.com/…)", key, err)
		}
	}
	out := Changes{Props: c.Props}
	maps.Copy(out.Props, c.IOLimits)
	if n := c.Filter.PlaceCount; n != nil {
		out.Replicas = int(*n)
	}
	return out, nil
}

// IsUpToDate reports whether all volumes of a replica are UpToDate.
func IsUpToDate(r v1.ResourceWithVolumes) bool {
	return len(r.Volumes) > 0 && !slices.ContainsFunc(r.Volumes, func(v v1.Volume) bool {
		return v.State == nil || v.State.DiskState != "UpToDate"
	})
}
