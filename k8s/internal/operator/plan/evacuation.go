package plan

import (
	"cmp"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// NodesQueuedAhead returns the nodes whose evacuation must finish before that of node can start. Nodes are
// evacuated in the order of their deletion, at most limit at a time. A limit of 0 means no limit.
func NodesQueuedAhead(all []v1.LinstorSatellite, node string, limit int32) []string {
	var leaving []v1.LinstorSatellite
	for _, s := range all {
		if s.DeletionTimestamp != nil && s.Spec.DeletionPolicy == "Evacuate" {
			leaving = append(leaving, s)
		}
	}
	slices.SortFunc(leaving, func(a, b v1.LinstorSatellite) int {
		return cmp.Or(a.DeletionTimestamp.Compare(b.DeletionTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	position := slices.IndexFunc(leaving, func(s v1.LinstorSatellite) bool { return s.Name == node })
	if limit <= 0 || position < int(limit) {
		return nil
	}
	var out []string
	for _, s := range leaving[:position-int(limit)+1] {
		out = append(out, s.Name)
	}
	return out
}
