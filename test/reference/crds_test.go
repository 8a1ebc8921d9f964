package reference

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

type crd struct {
	Spec struct {
		Group, Scope string
		Names        struct{ Kind string }
		Versions     []struct {
			Name   string
			Schema struct{ OpenAPIV3Schema crdSchema }
		}
	}
}

type crdSchema struct {
	Type, Description           string
	Default                     any
	Enum                        []any
	Required                    []string
	Properties                  map[string]crdSchema
	Items, AdditionalProperties *crdSchema
}

func crdTables(t *testing.T) (out string) {
	t.Helper()
	paths, err := filepath.Glob(root + "/k8s/deploy/crds/*_*.yaml")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no CRDs were found: %v", err)
	}
	for _, path := range paths {
		var c crd
		if err := yaml.Unmarshal([]byte(readText(t, path)), &c); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		for _, v := range c.Spec.Versions {
			s := v.Schema.OpenAPIV3Schema
			out += fmt.Sprintf("\n## %s\n\n%s\n\nAPI version: `%s/%s`. Scope: %s.\n", c.Spec.Names.Kind, s.Description,
				c.Spec.Group, v.Name, c.Spec.Scope) + tableHead("Field", "Type", "Description")
			for _, part := range []string{"spec", "status"} {
				out += s.Properties[part].rows(part)
			}
		}
	}
	return out
}

// isKubernetesType reports whether a field has a standard type, whose fields Kubernetes documents.
func isKubernetesType(field string) bool {
	return slices.Contains([]string{"affinity", "conditions", "nodeAffinity", "tolerations"}, field)
}

// rows returns one row for each field below a path.
func (s crdSchema) rows(path string) (out string) {
	if s.Items != nil {
		return s.Items.rows(path + "[]")
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		field := s.Properties[name]
		out += row(code(path+"."+name), field.typeName(), field.describe(slices.Contains(s.Required, name)))
		if !isKubernetesType(name) {
			out += field.rows(path + "." + name)
		}
	}
	return out
}

func (s crdSchema) typeName() string {
	switch {
	case s.Items != nil:
		return "list of " + s.Items.typeName()
	case s.AdditionalProperties != nil:
		return "map of " + s.AdditionalProperties.typeName()
	case s.Type == "":
		return "any"
	}
	return s.Type
}

func (s crdSchema) describe(required bool) string {
	text := s.Description
	if required {
		text += " Required."
	}
	if len(s.Enum) > 0 {
		text += " One of " + code(strings.Fields(strings.Trim(fmt.Sprint(s.Enum), "[]"))...) + "."
	}
	if s.Default != nil {
		text += " Default: " + code(fmt.Sprint(s.Default)) + "."
	}
	return text
}
