package status

import (
	"fmt"
	"slices"
	"strings"

	v1 "github.com/holdfast-storage/holdfast/api/v1"
	"github.com/holdfast-storage/holdfast/internal/cli/table"
)

// groupByCause groups the alerts that differ only in the objects that they name and in numbers. It keeps the order
// of the first alert of each group.
func groupByCause(alerts []v1.Alert, nodes []string) (groups [][]v1.Alert) {
	index := map[string]int{}
	for _, a := range alerts {
		names := slices.Concat(nodes, a.Resources, []string{a.Resource, a.StoragePool})
		// What follows a semicolon in the message is a consequence.
		condition, _, _ := strings.Cut(a.Message, ";")
		key := a.Kind + " " + a.Severity + " " + withoutNames(condition+" "+a.Cause+" "+a.Correction, names)
		if i, ok := index[key]; ok {
			groups[i] = append(groups[i], a)
			continue
		}
		index[key] = len(groups)
		groups = append(groups, []v1.Alert{a})
	}
	return groups
}

func withoutNames(text string, names []string) string {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,.;:'()/", r) })
	return strings.Join(slices.DeleteFunc(words, func(w string) bool {
		return w == "and" || slices.Contains(names, w) || strings.Trim(w, "0123456789") == ""
	}), " ")
}

// describeOthers names the objects of the alerts that are not printed.
func describeOthers(others []v1.Alert) string {
	var nodes, resources []string
	isIncomplete := false
	for _, a := range others {
		nodes = append(nodes, a.Node)
		resources = append(append(resources, a.Resource), a.Resources...)
		isIncomplete = isIncomplete || a.Count > max(len(a.Resources), 1)
	}
	text := fmt.Sprintf("%d more with the same cause", len(others))
	if list := nameList(nodes, false); list != "" {
		text += ", on " + list
	}
	if list := nameList(resources, isIncomplete); list != "" {
		text += ", for " + list
	}
	return text + "; --all prints them."
}

func nameList(names []string, isIncomplete bool) string {
	const limit = 10
	slices.SortFunc(names, table.CompareNatural)
	names = slices.DeleteFunc(slices.Compact(names), func(n string) bool { return n == "" })
	if len(names) > limit || isIncomplete {
		return strings.Join(names[:min(len(names), limit)], ", ") + " …"
	}
	return strings.Join(names, ", ")
}
