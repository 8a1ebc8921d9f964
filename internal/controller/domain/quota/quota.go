// Package quota keeps the volumes of resource groups within what their properties allow, so
// that one tenant cannot take all the space. It holds for whoever makes a change; only
// administrators can change the quota itself.
package quota

import (
	"fmt"
	"strconv"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/platform/apierror"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// use is what the volumes of a group take together.
type use struct{ volumes, kib int64 }

const kibPerGiB = 1 << 20

// Check refuses a change that makes or enlarges volumes beyond their group's quota. What is
// above it already stays, and may be made smaller.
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
		if err := check(tx, g); err != nil {
			return err
		}
	}
	return nil
}

func check(tx *model.Tx, g *model.Group) error {
	volumes, limited := limit(g, prop.KeyQuotaVolumes)
	gib, sized := limit(g, prop.KeyQuotaSize)
	if !limited && !sized {
		return nil
	}
	before, now := inUse(tx.Base(), g.Name), inUse(tx.World, g.Name)
	if limited && now.volumes > before.volumes && now.volumes > volumes {
		return refuse(g, prop.KeyQuotaVolumes, fmt.Sprintf("it may have %d volumes, and would have %d", volumes, now.volumes))
	}
	if sized && now.kib > before.kib && now.kib > gib*kibPerGiB {
		return refuse(g, prop.KeyQuotaSize, fmt.Sprintf("its volumes may have %d GiB together, and would have %.1f GiB", gib, float64(now.kib)/kibPerGiB))
	}
	return nil
}

// limit reads a quota; what cannot be read was never accepted.
func limit(g *model.Group, key string) (int64, bool) {
	n, err := strconv.ParseInt(g.Props[key], 10, 64)
	return n, err == nil
}

func inUse(w *model.World, group string) (u use) {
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

func refuse(g *model.Group, key, why string) error {
	return apierror.New(v1.FailNotEnoughFreeSpace, "The quota of resource group '%s' does not allow this.", g.Name).Because("%s", why).
		Fix("Delete volumes that are not needed, or ask an administrator to raise the property %s of the resource group.", key).Ref("RscGrp", g.Name)
}
