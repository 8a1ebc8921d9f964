package alerts

import (
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/shared/model"
)

// references reports settings that refer to a node, a storage pool or a resource group that does not exist.
func (f *collector) references() {
	pools := map[string]bool{}
	for p := range f.w.Pools.All {
		pools[model.Key(p.Name)] = true
	}
	for g := range f.w.Groups.All {
		owner, modify := "Resource group "+g.Name, "linstor resource-group modify "+g.Name
		for _, pool := range slices.Concat(g.Filter.StoragePoolList, g.Filter.StoragePoolDisklessList) {
			if !pools[model.Key(pool)] {
				f.danglingReference(owner, "storage pool "+pool, "Create the pool, or choose others with '"+modify+"'.")
			}
		}
		for _, node := range g.Filter.NodeNameList {
			if _, ok := f.w.Nodes.Get(node); !ok {
				f.danglingReference(owner, "node "+node, "Create the node, or choose others with '"+modify+"'.")
			}
		}
		f.propReferences("Resource group ", g.Name, g.Props, pools)
	}
	for d := range f.healths {
		f.propReferences("Resource definition ", d.Name, d.Props, pools)
	}
	f.propReferences("The controller", "", f.w.Props(), pools)
	for t := range f.w.Tokens.All {
		for _, group := range t.Groups {
			if _, ok := f.w.Groups.Get(group); !ok && t.Revoked == nil {
				f.danglingReference("Token '"+t.Description+"'", "resource group "+group,
					"Create the group, or revoke the token.")
			}
		}
	}
}

func (f *collector) propReferences(kind, name string, props map[string]string, pools map[string]bool) {
	for key, value := range props {
		missing := ""
		switch {
		case key == model.KeyPool && !pools[model.Key(value)]:
			missing = "storage pool "
		case namesNode(key):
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
		f.danglingReference(kind+name, missing+value, fix)
	}
}

// namesNode reports whether the value of a property is the name of a node.
func namesNode(key string) bool {
	scheduled := strings.HasPrefix(key, "Schedule/") && strings.HasSuffix(key, "/PrefNode")
	return scheduled || key == "SnapshotShipping/SourceNode" || key == "SnapshotShipping/TargetNode"
}

func (f *collector) danglingReference(owner, missing, fix string) {
	f.add("reference "+owner+" "+missing, "", func() v1.Alert {
		return v1.Alert{Kind: v1.AlertConfig, Severity: v1.AlertWarning, Correction: fix,
			Message: owner + " refers to " + missing + ", which does not exist.",
			Cause:   "it was deleted or has not been created yet"}
	})
}
