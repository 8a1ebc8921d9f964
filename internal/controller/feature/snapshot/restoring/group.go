package restoring

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/replica"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

// WarnGroupMismatch adds a warning if a resource that is created from a snapshot does not get the storage
// pool or the layers of its resource group. pool and stack are the values that it does get.
func WarnGroupMismatch(tx *model.Tx, d *model.Definition, pool string, stack []v1.LayerType) {
	g, ok := tx.Groups.Get(d.Group)
	if !ok {
		return
	}
	warn := func(setting, have, want, fix string) {
		tx.Note(v1.ApiCallRc{RetCode: v1.WarnInvalidConfig, Correction: fix,
			Message: fmt.Sprintf("Resource '%s' uses the %s '%s', although resource group '%s' specifies '%s'.",
				d.Name, setting, have, g.Name, want),
			Cause:   "A clone or a restored resource has the " + setting + " of its snapshot.",
			ObjRefs: map[string]string{"RscDfn": d.Name, "RscGrp": g.Name}})
	}
	pools := GroupPools(g)
	if len(pools) > 0 && !slices.ContainsFunc(pools, func(p string) bool { return model.Key(p) == model.Key(pool) }) {
		warn("storage pool", pool, strings.Join(pools, ", "), fmt.Sprintf("With DRBD, move each replica with "+
			"'resource toggle-disk NODE %s --storage-pool %s --migrate-from OLD_NODE'. "+
			"Otherwise restore it with --storpool-rename %s=%s.", d.Name, pools[0], pool, pools[0]))
	}
	// The storage layer is implied if a list omits it.
	normalize := func(list string) string { return strings.TrimSuffix(strings.ToLower(list), ",storage") }
	if want := strings.Join(g.Filter.LayerStack, ","); want != "" && normalize(want) != normalize(formatStack(stack)) {
		warn("layer list", formatStack(stack), strings.ToLower(want),
			"To change the layers, clone the resource with --layer-list.")
	}
}

// GroupPools returns the storage pools that a resource group allows. It is empty if all are allowed.
func GroupPools(g *model.Group) []string {
	if len(g.Filter.StoragePoolList) == 0 && g.Props[model.KeyPool] != "" {
		return []string{g.Props[model.KeyPool]}
	}
	return g.Filter.StoragePoolList
}

// requestBalancing marks a new resource whose properties ask for that, unless the user has chosen its nodes.
func requestBalancing(tx *model.Tx, in Request) {
	d, _ := tx.Definitions.Get(in.To.Name)
	key := prop.KeyBalanceAfterRestore
	if d.Clone != nil {
		key = prop.KeyBalanceAfterClone
	}
	if value, _ := tx.Prop(d, key); prop.IsTrue(value) && len(in.Nodes) == 0 && replica.IsReplicated(d) {
		next := *d
		next.BalanceOnce = true
		tx.PutDefinition(&next)
	}
}
