package page

import (
	"strings"

	"github.com/holdfast-storage/holdfast/internal/controller/domain/describe"
	"github.com/holdfast-storage/holdfast/internal/controller/domain/placement"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// Groups is the page of all resource groups.
type Groups struct{ Rows []GroupRow }

// GroupRow is a resource group with its policy in words.
type GroupRow struct {
	Name, Policy, Description string
	Volumes                   int
	// Lacking counts the volumes with fewer copies than the group asks for, Astray those with a
	// copy that the group would not place where it is.
	Lacking, Astray int
	Default         bool
}

// ShowGroups lists the groups.
func ShowGroups(f Facts) Groups {
	var out Groups
	for g := range f.World.Groups.All {
		row := GroupRow{Name: g.Name, Policy: policy(g), Description: g.Description, Default: model.Key(g.Name) == model.Key(model.DefaultGroup)}
		astray := placement.ViolationChecker(f.World, g)
		for d := range f.World.DefinitionsOf(g.Name) {
			row.Volumes++
			if len(astray(d)) > 0 {
				row.Astray++
			}
			if h := f.health(d); d.Deleting == nil && len(h.Replicas) < h.Desired {
				row.Lacking++
			}
		}
		out.Rows = append(out.Rows, row)
	}
	return out
}

// policy puts what a group asks for into a sentence.
func policy(g *model.Group) string {
	parts := []string{"copies as many as are placed by hand"}
	if n := g.PlaceCount(); n > 0 {
		parts[0] = Copies(n)
	}
	f := g.Filter
	for _, p := range []struct {
		words string
		list  []string
	}{{"in storage pool ", poolsAsked(g)}, {"on ", f.NodeNameList}, {"on nodes that differ in ", bare(f.ReplicasOnDifferent)}, {"on nodes with the same ", bare(f.ReplicasOnSame)},
		{"not with ", f.NotPlaceWithRsc}, {"layers ", f.LayerStack}} {
		if len(p.list) > 0 {
			parts = append(parts, p.words+And(p.list))
		}
	}
	return describe.Capitalize(strings.Join(parts, ", "))
}

// poolsAsked are the storage pools that a group asks for.
func poolsAsked(g *model.Group) []string {
	if len(g.Filter.StoragePoolList) == 0 && g.Filter.StoragePool != "" {
		return []string{g.Filter.StoragePool}
	}
	return g.Filter.StoragePoolList
}

// bare takes the namespace off the names of users' own properties.
func bare(keys []string) []string {
	var out []string
	for _, k := range keys {
		out = append(out, strings.TrimPrefix(k, "Aux/"))
	}
	return out
}
