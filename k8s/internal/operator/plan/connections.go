package plan

import (
	"maps"
	"slices"

	v1 "github.com/holdfast-storage/holdfast/k8s/api/v1"
)

// ConnectionProps returns the properties of the connection between two nodes. It merges, in order, all
// objects whose selector matches the labels of the nodes.
func ConnectionProps(
	all []v1.LinstorNodeConnection, a, b string, labelsA, labelsB map[string]string,
) map[string]string {
	out := map[string]string{}
	for _, c := range all {
		if !isPairSelected(c.Spec.Selector, labelsA, labelsB) {
			continue
		}
		for _, p := range c.Spec.Properties {
			out[p.Name] = p.Value
		}
		for _, p := range c.Spec.Paths {
			maps.Copy(out, map[string]string{
				"Paths/" + p.Name + "/" + a: p.Interface,
				"Paths/" + p.Name + "/" + b: p.Interface,
			})
		}
	}
	return out
}

func isPairSelected(terms []v1.PairSelector, a, b map[string]string) bool {
	return len(terms) == 0 || slices.ContainsFunc(terms, func(t v1.PairSelector) bool {
		return !slices.ContainsFunc(t.MatchLabels, func(r v1.PairRequirement) bool {
			return !matchesRequirement(r, a, b)
		})
	})
}

func matchesRequirement(r v1.PairRequirement, a, b map[string]string) bool {
	_, inA := a[r.Key]
	_, inB := b[r.Key]
	switch r.Op {
	case "DoesNotExist":
		return !inA && !inB
	case "In":
		onBoth := inA && inB
		return onBoth && slices.Contains(r.Values, a[r.Key]) && slices.Contains(r.Values, b[r.Key])
	case "NotIn":
		return !slices.Contains(r.Values, a[r.Key]) && !slices.Contains(r.Values, b[r.Key])
	case "Same":
		return a[r.Key] == b[r.Key]
	case "NotSame":
		return a[r.Key] != b[r.Key]
	}
	return inA && inB
}
