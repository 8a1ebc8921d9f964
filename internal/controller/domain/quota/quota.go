// Package quota limits the volumes of a resource group according to its quota properties, so that one tenant
// cannot use all the space. The quota applies to every user, and only administrators can change it.
package quota

import (
	"fmt"
	"strconv"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// usage is the total number and size of a group's volumes.
type usage struct{ volumes, kib int64 }

const kibPerGiB = 1 << 20

// Check rejects a change that creates or grows volumes beyond their group's quota. Volumes that already
// exceed the quota remain and may shrink.
func Check(tx *model.Tx) error {
	seen := map[string]bool{}
	for _, name := range tx.Touched().Definitions {
		d, ok := tx.Definitions.Get(name)
		if !ok || seen[model.Key(d.Group)] {
			continue
		}
		seen[model.Key(d.Group)] = true
		g, ok := tx.Groups.Get(d.Group)
		if !ok {
			continue
		}
		if err := checkGroup(tx, g); err != nil {
			return err
		}
	}
	return nil
}

// IsChanged reports whether a transaction changes the quota of an existing group. Deleting the group removes its
// quota, because it could be created again without one.
func IsChanged(tx *model.Tx, group string) bool {
	before, existed := tx.Base().Groups.Get(group)
	if !existed {
		return false
	}
	after, exists := tx.Groups.Get(group)
	if !exists {
		after = &model.Group{}
	}
	return before.Props[prop.KeyQuotaVolumes] != after.Props[prop.KeyQuotaVolumes] ||
		before.Props[prop.KeyQuotaSize] != after.Props[prop.KeyQuotaSize]
}

func checkGroup(tx *model.Tx, g *model.Group) error {
	volumes, hasVolumeLimit := limit(g, prop.KeyQuotaVolumes)
	gib, hasSizeLimit := limit(g, prop.KeyQuotaSize)
	if !hasVolumeLimit && !hasSizeLimit {
		return nil
	}
	before, after := usageOf(tx.Base(), g.Name), usageOf(tx.World, g.Name)
	if hasVolumeLimit && after.volumes > before.volumes && after.volumes > volumes {
		return quotaError(g, prop.KeyQuotaVolumes, fmt.Sprintf("it may have at most %d volumes, but would have %d",
			volumes, after.volumes))
	}
	if hasSizeLimit && after.kib > before.kib && after.kib > gib*kibPerGiB {
		return quotaError(g, prop.KeyQuotaSize,
			fmt.Sprintf("its volumes may total at most %d GiB, but would total %.1f GiB",
				gib, float64(after.kib)/kibPerGiB))
	}
	return nil
}

// limit returns a quota and whether it is set. Invalid values are rejected when the property is set, so they
// cannot occur.
func limit(g *model.Group, key string) (int64, bool) {
	n, err := strconv.ParseInt(g.Props[key], 10, 64)
	return n, err == nil
}

func usageOf(w *model.World, group string) (u usage) {
	for d := range w.DefinitionsOf(group) {
		if d.Deleting != nil && d.Rollback == nil {
			continue
		}
		for _, v := range d.Volumes {
			if v.Deleting == nil {
				u.volumes, u.kib = u.volumes+1, u.kib+v.SizeKiB
			}
		}
	}
	return u
}

func quotaError(g *model.Group, key, cause string) error {
	return apierror.New(v1.FailNotEnoughFreeSpace, "The quota of resource group '%s' does not allow this.", g.Name).
		Because("%s", cause).
		Fix("Delete volumes that are not needed, or ask an administrator to increase the property %s of the "+
			"resource group.", key).Ref("RscGrp", g.Name)
}
