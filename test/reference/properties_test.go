package reference

import (
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-storage/holdfast/internal/shared/model/prop"
)

func propertyTables() (out string) {
	sections := map[string]string{}
	var readOnly, ineffective string
	for _, p := range prop.All() {
		switch {
		case p.ReadOnlyReason != "":
			readOnly += row(code(p.Key), objectsOf(p), sentence(p.Help))
		case p.NoEffect+p.RejectReason+p.ReplacedBy != "":
			ineffective += row(code(p.Key), objectsOf(p), whyIneffective(p))
		default:
			sections[namespaceOf(p.Key)] += propertyRow(p)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(sections)) {
		title := name
		if name == "" {
			title = "General"
		}
		out += "\n## " + title + "\n" + tableHead("Key", "Description", "Values", "Default", "Objects") + sections[name]
	}
	out += "\n## Read-only properties\n\nOnly Holdfast sets these.\n" + tableHead("Key", "Objects", "Description")
	return out + readOnly + "\n## Renamed, unused and unsupported properties\n" +
		tableHead("Key", "Objects", "Status") + ineffective
}

// namespaceOf returns the section of a key: its first level, or the first two for DRBD's many options.
func namespaceOf(key string) string {
	switch levels := strings.Split(key, "/"); {
	case len(levels) == 1:
		return ""
	case len(levels) > 2 && levels[0] == "DrbdOptions":
		return levels[0] + "/" + levels[1]
	default:
		return levels[0]
	}
}

func propertyRow(p prop.Property) string {
	help := sentence(p.Help)
	if p.Unit != "" {
		help += " Unit: " + p.Unit + "."
	}
	if p.Secret {
		help += " The value is never shown."
	}
	return row(code(p.Key), help, p.Constraint.Description(), p.Default, objectsOf(p))
}

func whyIneffective(p prop.Property) string {
	switch {
	case p.ReplacedBy != "":
		return "Renamed to " + code(p.ReplacedBy) + "."
	case p.OnlyAcceptedValue != "":
		return "Only " + code(p.OnlyAcceptedValue) + " is accepted. " + sentence(p.RejectReason)
	case p.RejectReason != "":
		return "Rejected. " + sentence(p.RejectReason)
	}
	return sentence(p.NoEffect)
}

func objectsOf(p prop.Property) string {
	var names []string
	for _, class := range p.Classes() {
		_, name, _ := strings.Cut(class.DisplayName(), " ")
		names = append(names, name)
	}
	return strings.Join(slices.Compact(names), ", ")
}
