package page

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/core/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/core/placement"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Groups is the page of all resource groups.
type Groups struct{ Rows []GroupRow }

// GroupRow is a resource group with a description of its policy.
type GroupRow struct {
	Name, Policy, Description string
	Volumes                   int
	// UnderReplicated counts the volumes with fewer replicas than the group requires. Misplaced counts the
	// volumes with a replica that violates the group's policy.
	UnderReplicated, Misplaced int
	Default                    bool
}

// BuildGroups builds the resource groups page.
func BuildGroups(f Facts) Groups {
	var out Groups
	for g := range f.World.Groups.All {
		row := GroupRow{
			Name:        g.Name,
			Policy:      describePolicy(g),
			Description: g.Description,
			Default:     model.Key(g.Name) == model.Key(model.DefaultGroup),
		}
		violations := placement.ViolationChecker(f.World, g)
		for d := range f.World.DefinitionsOf(g.Name) {
			row.Volumes++
			h := f.health(d)
			if len(violations(d, h.Members)) > 0 {
				row.Misplaced++
			}
			if d.Deleting == nil && len(h.Replicas) < h.Desired {
				row.UnderReplicated++
			}
		}
		out.Rows = append(out.Rows, row)
	}
	return out
}

// describePolicy describes the placement policy of a group in one sentence.
func describePolicy(g *model.Group) string {
	parts := []string{"replicas are placed manually"}
	if n := g.PlaceCount(); n > 0 {
		parts[0] = formatReplicas(n)
	}
	if isEncrypted(g) {
		parts = append(parts, "encrypted")
	}
	f := g.Filter
	for _, p := range []struct {
		prefix string
		list   []string
	}{{"in storage pool ", requiredPools(g)}, {"on ", f.NodeNameList}, {"on nodes with different ",
		trimAux(f.ReplicasOnDifferent)}, {"on nodes with the same ", trimAux(f.ReplicasOnSame)},
		{"not with ", f.NotPlaceWithRsc}, {"layers ", f.LayerStack}} {
		if len(p.list) > 0 {
			parts = append(parts, p.prefix+JoinWithAnd(p.list))
		}
	}
	return describe.Capitalize(strings.Join(parts, ", "))
}

func isEncrypted(g *model.Group) bool {
	return slices.ContainsFunc(g.Filter.LayerStack, func(layer string) bool { return strings.EqualFold(layer, "luks") })
}

// requiredPools returns the storage pools that a group is restricted to.
func requiredPools(g *model.Group) []string {
	if len(g.Filter.StoragePoolList) == 0 && g.Filter.StoragePool != "" {
		return []string{g.Filter.StoragePool}
	}
	return g.Filter.StoragePoolList
}

// trimAux removes the Aux/ prefix from property keys.
func trimAux(keys []string) []string {
	var out []string
	for _, k := range keys {
		out = append(out, strings.TrimPrefix(k, "Aux/"))
	}
	return out
}
