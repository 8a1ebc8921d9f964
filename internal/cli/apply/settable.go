package apply

import (
	"maps"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
)

// isDerived reports whether every cluster computes the property automatically, so that omitting it loses
// nothing.
func isDerived(key string) bool {
	keys := []string{"DrbdCurrentGi", "DrbdPrimarySetOn", "NodeUname", "CurStltConnName", "Cluster/LocalID",
		"Linstor/Drbd/InitialUptoDateOn", "DrbdOptions/auto-verify-alg", "DrbdOptions/auto-verify-algo-allowed-list"}
	return slices.Contains(keys, key) || inNamespace(key, "Internal/", "StorDriver/internal/", "Satellite/")
}

// isUserDefined reports whether key is in a namespace whose keys the user chooses.
func isUserDefined(key string) bool {
	return inNamespace(key, "Aux/", "Autoplacer/Weights/", "Cache/Features/", "Cache/Policy/", "EBS/Tags/")
}

func inNamespace(key string, namespaces ...string) bool {
	return slices.ContainsFunc(namespaces, func(n string) bool { return strings.HasPrefix(key, n) })
}

// removeUnsettableProps removes the properties that users cannot set, because applying the file would fail on
// them. propsInfo lists the settable properties for each kind of object. The result describes the removed
// properties, except for those that every cluster derives automatically.
func (c *Cluster) removeUnsettableProps(propsInfo map[string]map[string]v1.PropsInfo) (omitted []string) {
	settable := map[string]bool{}
	for _, class := range propsInfo {
		for k := range class {
			settable[k] = true
		}
	}
	clean := func(owner string, props map[string]string) {
		for _, k := range slices.Sorted(maps.Keys(props)) {
			switch {
			case isDerived(k):
				delete(props, k)
			case !settable[k] && !isUserDefined(k):
				delete(props, k)
				omitted = append(omitted, "property "+k+" of "+owner)
			}
		}
	}
	clean("the controller", c.Props)
	for _, n := range c.Nodes {
		clean("node "+n.Name, n.Props)
		for _, p := range n.StoragePools {
			clean("storage pool "+p.Name+" on "+n.Name, p.Props)
		}
	}
	for _, g := range c.ResourceGroups {
		clean("resource group "+g.Name, g.Props)
		for _, v := range g.VolumeGroups {
			clean("volume group "+volumeName(g.Name, v.VolumeSettings), v.Props)
		}
	}
	for _, r := range c.Resources {
		// The quorum property is exported only if a user set it. If the controller chose the value, applying
		// the file would turn it into a user setting, which the controller no longer adjusts.
		if !strings.EqualFold(r.Props["Internal/Drbd/QuorumSetBy"], "user") {
			delete(r.Props, "DrbdOptions/Resource/quorum")
		}
		clean("resource "+r.Name, r.Props)
		for _, v := range r.Volumes {
			clean("volume "+volumeName(r.Name, v.VolumeSettings), v.Props)
		}
	}
	return omitted
}
