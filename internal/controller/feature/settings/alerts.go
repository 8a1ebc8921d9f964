package settings

import (
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/controller/core/health"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

func alerts() health.Checks {
	return health.Checks{Cluster: checkReferences}
}

// checkReferences reports settings that refer to a node, a storage pool or a resource group that does not
// exist.
func checkReferences(f *health.Collector) {
	pools := map[string]bool{}
	for p := range f.World.Pools.All {
		pools[model.Key(p.Name)] = true
	}
	for g := range f.World.Groups.All {
		owner, modify := "Resource group "+g.Name, "holdfast resource-group modify "+g.Name
		for _, pool := range slices.Concat(g.Filter.StoragePoolList, g.Filter.StoragePoolDisklessList) {
			if !pools[model.Key(pool)] {
				addDanglingReference(f, owner, "storage pool "+pool,
					"Create the pool, or change the group's list of storage pools with '"+modify+"'.")
			}
		}
		for _, node := range g.Filter.NodeNameList {
			if _, ok := f.World.Nodes.Get(node); !ok {
				addDanglingReference(f, owner, "node "+node,
					"Create the node, or change the group's list of nodes with '"+modify+"'.")
			}
		}
		checkPropReferences(f, "Resource group ", g.Name, g.Props, pools)
	}
	for d := range f.Resources {
		checkPropReferences(f, "Resource definition ", d.Name, d.Props, pools)
	}
	checkPropReferences(f, "The controller", "", f.World.Props(), pools)
	for t := range f.World.Tokens.All {
		for _, group := range t.Groups {
			if _, ok := f.World.Groups.Get(group); !ok && t.Revoked == nil {
				addDanglingReference(f, "Token '"+t.Description+"'", "resource group "+group,
					"Create the group, or revoke the token.")
			}
		}
	}
}

func checkPropReferences(f *health.Collector, kind, name string, props map[string]string, pools map[string]bool) {
	for key, value := range props {
		missing := ""
		switch {
		case key == model.KeyPool && !pools[model.Key(value)]:
			missing = "storage pool "
		case isNodeNameProp(key):
			if _, ok := f.World.Nodes.Get(value); !ok {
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
		addDanglingReference(f, kind+name, missing+value, fix)
	}
}

// isNodeNameProp reports whether the value of a property is the name of a node.
func isNodeNameProp(key string) bool {
	scheduled := strings.HasPrefix(key, "Schedule/") && strings.HasSuffix(key, "/PrefNode")
	return scheduled || key == "SnapshotShipping/SourceNode" || key == "SnapshotShipping/TargetNode"
}

func addDanglingReference(f *health.Collector, owner, missing, fix string) {
	f.Add("reference "+owner+" "+missing, "", func() v1.Alert {
		return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning, Correction: fix,
			Message: owner + " refers to " + missing + ", which does not exist.",
			Cause:   "it was deleted or has not been created yet"}
	})
}
