package alerts

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// checkReferences reports settings that refer to a node, a storage pool or a resource group that does not
// exist.
func (f *collector) checkReferences() {
	pools := map[string]bool{}
	for p := range f.w.Pools.All {
		pools[model.Key(p.Name)] = true
	}
	for g := range f.w.Groups.All {
		owner, modify := "Resource group "+g.Name, "holdfast resource-group modify "+g.Name
		for _, pool := range slices.Concat(g.Filter.StoragePoolList, g.Filter.StoragePoolDisklessList) {
			if !pools[model.Key(pool)] {
				f.addDanglingReference(owner, "storage pool "+pool,
					"Create the pool, or change the group's list of storage pools with '"+modify+"'.")
			}
		}
		for _, node := range g.Filter.NodeNameList {
			if _, ok := f.w.Nodes.Get(node); !ok {
				f.addDanglingReference(owner, "node "+node,
					"Create the node, or change the group's list of nodes with '"+modify+"'.")
			}
		}
		f.checkPropReferences("Resource group ", g.Name, g.Props, pools)
	}
	for d := range f.healthByDefinition {
		f.checkPropReferences("Resource definition ", d.Name, d.Props, pools)
	}
	f.checkPropReferences("The controller", "", f.w.Props(), pools)
	for t := range f.w.Tokens.All {
		for _, group := range t.Groups {
			if _, ok := f.w.Groups.Get(group); !ok && t.Revoked == nil {
				f.addDanglingReference("Token '"+t.Description+"'", "resource group "+group,
					"Create the group, or revoke the token.")
			}
		}
	}
}

func (f *collector) checkPropReferences(kind, name string, props map[string]string, pools map[string]bool) {
	for key, value := range props {
		missing := ""
		switch {
		case key == model.KeyPool && !pools[model.Key(value)]:
			missing = "storage pool "
		case isNodeNameProp(key):
			if _, ok := f.w.Nodes.Get(value); !ok {
				missing = "node "
			}
		}
		if missing == "" {
			continue
		}
		fix := "Create it, or change property " + key + " with 'set-property'."
		if strings.HasPrefix(key, "Schedule/") {
			fix = "Repeat 'backup schedule enable' with another --node, or without one."
		}
		f.addDanglingReference(kind+name, missing+value, fix)
	}
}

// isNodeNameProp reports whether the value of a property is the name of a node.
func isNodeNameProp(key string) bool {
	scheduled := strings.HasPrefix(key, "Schedule/") && strings.HasSuffix(key, "/PrefNode")
	return scheduled || key == "SnapshotShipping/SourceNode" || key == "SnapshotShipping/TargetNode"
}

func (f *collector) addDanglingReference(owner, missing, fix string) {
	f.add("reference "+owner+" "+missing, "", func() v1.Alert {
		return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning, Correction: fix,
			Message: owner + " refers to " + missing + ", which does not exist.",
			Cause:   "it was deleted or has not been created yet"}
	})
}
