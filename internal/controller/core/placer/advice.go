package placer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// mixingTip is the advice for replicas that would be placed on different kinds of storage.
const mixingTip = "set AllowMixingStoragePoolDriver and DrbdOptions/ExactSize to true if DRBD on all nodes supports it"

// lowerCountTip suggests a place count that can be reached. It returns "" if count is less than 1.
func lowerCountTip(prefix string, count int) string {
	if count < 1 {
		return ""
	}
	return fmt.Sprintf("%slower the place count to %d", prefix, count)
}

// advice returns the most helpful corrections for a failed placement.
func (w *solver) advice(r *Result, reasons []*rejectionGroup, constrained bool, placeable int) string {
	if constrained && len(w.keys) > 0 {
		tip := "add nodes with other values of " + strings.Join(w.keyNames(), ", ")
		if len(reasons) > 0 && !reasons[0].isExpected() && reasons[0].tip() != "" {
			tip = reasons[0].tip() + ", or " + tip
		}
		return capitalize(tip) + lowerCountTip(", or ", r.Deployed+placeable) + "."
	}
	if len(reasons) == 0 {
		return fmt.Sprintf("Create a storage pool for %s replicas on more nodes%s.",
			w.q.className(), lowerCountTip(", or ", r.Deployed+placeable))
	}
	var tips []string
	for _, g := range mergeByCode(reasons) {
		tip := g.tip()
		if tip != "" && !slices.Contains(tips, tip) {
			tips = append(tips, tip)
		}
		if len(tips) == 3 {
			break
		}
	}
	if tip := lowerCountTip("", r.Deployed+placeable); tip != "" {
		tips = append(tips, tip)
	}
	return capitalize(strings.Join(tips, "; or ")) + "."
}

// mergeByCode merges the groups that have the same code, because the same advice applies to all of them.
func mergeByCode(reasons []*rejectionGroup) []*rejectionGroup {
	var out []*rejectionGroup
	for _, g := range reasons {
		i := slices.IndexFunc(out, func(o *rejectionGroup) bool { return o.code == g.code })
		if i < 0 {
			all := *g
			all.nodes = slices.Clone(g.nodes)
			out = append(out, &all)
			continue
		}
		for _, n := range g.nodes {
			if !slices.Contains(out[i].nodes, n) {
				out[i].nodes = append(out[i].nodes, n)
			}
		}
	}
	return out
}

// tip returns what the user can do about a rejection.
func (g *rejectionGroup) tip() string {
	nodes := strings.Join(g.nodes, ", ")
	switch g.code {
	case CodeOffline:
		return "bring the satellite on " + nodes + " online"
	case CodeMaintenance:
		return "end the maintenance of " + nodes
	case CodeEvacuating, CodeEvicted:
		return "restore node " + nodes
	case CodeFailingDisk:
		return "replace the failing disk on " + nodes
	case CodeNotEnoughSpace, CodeNoRoomForData:
		return "free or add space on " + nodes + ", or request smaller volumes"
	case CodeThinFree:
		return "free space in the thin pools on " + nodes + ", or lower " + KeyMinThinFree
	case CodeFull:
		return "free or add space on " + nodes
	case CodeNoCapacity:
		return "make the pool on " + nodes + " available ('storage-pool list' shows its state)"
	case CodeAutoplaceTarget:
		return "set AutoplaceTarget to true on " + nodes
	case CodeLayer, CodeProvider:
		return "install the missing tools on " + nodes
	case CodeReplicasOnSame, CodeForbiddenValue, CodeReplicasOnDifferent:
		return "change the replica constraints or the properties of " + nodes
	case CodeNotListed, CodePoolNotListed, CodeKindNotListed:
		return "extend the list of nodes, storage pools or providers"
	case CodeDoNotPlaceWith:
		return "relax the do-not-place-with constraint"
	case CodeMixing:
		return mixingTip
	case CodeAlreadyHasReplica:
		return "add nodes"
	case CodeRequirementNotMet:
		return "resolve the conflict on " + nodes + ", or use another name"
	}
	return ""
}

func (w *solver) keyNames() []string {
	names := make([]string, len(w.keys))
	for i := range w.keys {
		names[i] = w.keys[i].key
	}
	return names
}

// filterLines formats the query for display, one constraint per line.
func (w *solver) filterLines() []string {
	q := w.q
	var out []string
	add := func(name, value string) {
		if value != "" {
			out = append(out, name+": "+value)
		}
	}
	if q.Additional > 0 {
		add("additional replicas", fmt.Sprint(q.Additional))
	} else {
		add("place count", fmt.Sprint(q.PlaceCount))
	}
	if w.requiredKiB > 0 {
		add("space per replica", sizeText(w.requiredKiB))
	}
	add("nodes", strings.Join(q.NodeNames, ", "))
	add("storage pools", strings.Join(q.StoragePools, ", "))
	add("diskless storage pools", strings.Join(q.DisklessPools, ", "))
	add("not with resources", strings.Join(q.NotWith, ", "))
	if q.NotWithRegex != nil {
		add("not with resources matching", q.NotWithRegex.String())
	}
	add("replicas on same", strings.Join(q.ReplicasOnSame, ", "))
	add("replicas on different", strings.Join(q.ReplicasOnDifferent, ", "))
	var x []string
	for _, key := range slices.Sorted(maps.Keys(q.XReplicasOnDifferent)) {
		x = append(x, fmt.Sprintf("%s (%d per value)", key, q.XReplicasOnDifferent[key]))
	}
	add("replicas on different, several per value", strings.Join(x, ", "))
	add("layers", joinNames(q.LayerStack))
	add("providers", joinNames(q.Providers))
	if q.MinIOSizeBytes > 0 {
		add("minimum IO size", fmt.Sprintf("%d bytes", q.MinIOSizeBytes))
	}
	return out
}

func joinNames[T ~string](list []T) string {
	out := make([]string, len(list))
	for i, x := range list {
		out[i] = string(x)
	}
	return strings.Join(out, ", ")
}

func capitalize(s string) string {
	if s == "" {
		return s
	}
	return strings.ToUpper(s[:1]) + s[1:]
}
