// Package quota limits what a resource group consumes according to its quota properties, so that one tenant
// cannot use all the space, DRBD ports or minor numbers. The quota applies to every user, and only administrators
// can change it.
package quota

import (
	"math"
	"slices"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

const kibPerGiB = 1 << 20

// quotas lists the property of each component of a usage, the amount that one unit of the property stands
// for, and the name of that unit.
var quotas = [len(usage{})]struct {
	key   string
	scale int64
	unit  string
}{
	volumeCount:   {prop.KeyQuotaVolumes, 1, "volumes"},
	snapshotCount: {prop.KeyQuotaSnapshots, 1, "snapshots"},
	sizeKiB:       {prop.KeyQuotaSize, kibPerGiB, "GiB of volumes, caches and external metadata"},
	storageKiB:    {prop.KeyQuotaStorage, kibPerGiB, "GiB in replicas and snapshots"},
}

// Check rejects a change that increases the usage of a group beyond its quota. A group that already exceeds
// its quota keeps its objects, and may shrink.
func Check(tx *model.Tx) error {
	growth := map[*model.Group]usage{}
	for _, name := range tx.Touched().Definitions {
		for w, sign := range map[*model.World]int64{tx.Base(): -1, tx.World: 1} {
			d, ok := w.Definitions.Get(name)
			if !ok {
				continue
			}
			if g, ok := tx.Groups.Get(d.Group); ok && limitsOf(g) != limitsOf(nil) {
				growth[g] = growth[g].add(usageOf(w, d), sign)
			}
		}
	}
	for g, grown := range growth {
		if err := checkGroup(tx.World, g, grown); err != nil {
			return err
		}
	}
	return nil
}

// IsChanged reports whether a transaction changes the quota of an existing group. Deleting the group removes its
// quota, because it could be created again without one.
func IsChanged(tx *model.Tx, group string) bool {
	before, existed := tx.Base().Groups.Get(group)
	after, _ := tx.Groups.Get(group)
	return existed && limitsOf(before) != limitsOf(after)
}

// limitsOf returns the quotas of a group, which may be nil. Invalid values are rejected when a property is set.
func limitsOf(g *model.Group) (limits usage) {
	for i, q := range quotas {
		limits[i] = math.MaxInt64
		if g != nil && g.Props[q.key] != "" {
			n, _ := strconv.ParseInt(g.Props[q.key], 10, 64)
			limits[i] = n * q.scale
		}
	}
	return limits
}

func checkGroup(w *model.World, g *model.Group, growth usage) error {
	if slices.Max(growth[:]) <= 0 {
		return nil
	}
	var total usage
	for d := range w.DefinitionsOf(g.Name) {
		total = total.add(usageOf(w, d), 1)
	}
	for i, limit := range limitsOf(g) {
		if growth[i] <= 0 || total[i] <= limit {
			continue
		}
		q := quotas[i]
		return apierror.New(v1.FailNotEnoughFreeSpace, "The quota of resource group '%s' does not allow this.", g.Name).
			Because("it would total %v %s, but may have at most %d",
				math.Ceil(float64(total[i])/float64(q.scale)*100)/100, q.unit, limit/q.scale).
			Fix("Delete what is not needed, or ask an administrator to increase the property %s of the "+
				"resource group.", q.key).Ref("RscGrp", g.Name)
	}
	return nil
}
